import {
  changeRuleNouns,
  changeRulesPrefix,
  decodeChangeRule,
  encodeChangeRule,
  isChangeRuleKey,
  parseChangeRuleKey,
} from '@skerry/delivery-records';
import type { ClientRequest, NodeAnswer } from '@skerry/replica';
import type { Rights } from '../../../callers/rights.ts';

/* How a request lists and changes protections and freezes. Only a listing, a set and a delete can name their records. */

type Operation = ClientRequest['operation'];
export type RuleWrite = Extract<Operation, { kind: 'set' | 'delete' }>;

/** The operation, if it sets or deletes a protection or a freeze. */
export function ruleWriteOf(operation: Operation): RuleWrite | null {
  return (operation.kind === 'set' || operation.kind === 'delete') && isChangeRuleKey(operation.key) ? operation : null;
}

export function listsRules(operation: Operation): boolean {
  return operation.kind === 'list' && operation.prefix === changeRulesPrefix;
}

/** Returns why no caller may make this write, or null. */
export function ruleWriteProblem(write: RuleWrite): string | null {
  if (parseChangeRuleKey(write.key) === null) return 'the key of a rule must name its kind and a valid name';
  if (!write.consistent) return 'changing a protection or a freeze requires a consistent write';
  if (write.kind === 'delete') return null;
  // The end of a lease would delete the rule without an audit entry.
  if (write.lease !== undefined) return 'a protection or a freeze cannot be attached to a lease';
  const rule = decodeChangeRule(write.key, write.value);
  return typeof rule === 'string' ? rule : null;
}

/** The action and the details of the write's audit entry. */
export function describeRuleWrite(write: RuleWrite): {
  readonly what: readonly ['set' | 'delete', string];
  readonly details: object;
} {
  const { kind, name } = parseChangeRuleKey(write.key) ?? {};
  const noun = `a ${kind === undefined ? 'rule' : changeRuleNouns[kind]}`;
  if (write.kind === 'delete') return { what: ['delete', noun], details: { rule: name } };
  const rule = decodeChangeRule(write.key, write.value);
  return { what: ['set', noun], details: { rule: name, ...(typeof rule !== 'string' && { settings: rule }) } };
}

/** Reduces a listing of the rules to the patterns that concern keys which the caller may read or write. */
export function filterRules(answer: NodeAnswer, rights: Rights): NodeAnswer {
  if (answer.kind !== 'list' || rights.mayOperate) return answer;
  const visible = (patterns: readonly string[]): readonly string[] =>
    rights.visiblePatterns(patterns, ['read', 'write']);
  const entries = answer.entries.flatMap((entry) => {
    const rule = entry.value && decodeChangeRule(entry.key, entry.value);
    if (rule === null || typeof rule === 'string') return [];
    const keys = visible(rule.keys);
    return keys.length === 0
      ? []
      : { ...entry, value: encodeChangeRule({ ...rule, keys, except: visible(rule.except) }) };
  });
  return { ...answer, entries };
}
