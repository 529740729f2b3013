import { checkOptions } from '@skerry/base';
import {
  changeRuleKey,
  changeRuleNameProblem,
  changeRuleNouns,
  changeRuleProblem,
  changeRulesIn,
  changeRulesPrefix,
  encodeChangeRule,
  newChangeRule,
  weakeningProblem,
  type ChangeRule,
  type ChangeRuleInput,
  type ChangeRuleName,
} from '@skerry/delivery-records';
import { checkKinds, wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import type { CallOptions, ConsistencyOptions, Page, WriteResponse } from '../types.ts';
import { responseOf } from '../values.ts';
import type { CallRunner } from './call-runner.ts';
import { listKeys } from './pages.ts';

/** The result of `db.setChangeRule()` and `db.deleteChangeRule()`. With `regions`, `replicatedTo` names the regions that have the change. */
export type ChangeRuleResponse = WriteResponse;

/** Options for `db.setChangeRule()`. */
export interface SetChangeRuleOptions extends CallOptions {
  /** Replaces a rule although the new one allows changes that it refused. */
  readonly allowWeaker?: boolean | undefined;
}

const fieldsOfKind = { protection: ['minRolloutMs', 'stages', 'minBakeMs'], global: [], freeze: ['fromMs', 'untilMs'] };

/** Implements `Client.changeRules`. */
export async function listChangeRules(calls: CallRunner, given: ConsistencyOptions): Promise<ChangeRule[]> {
  const options = calls.timeouts.start(given);
  const rules: ChangeRule[] = [];
  for (let after: string | null = ''; after !== null;) {
    const query = { ...options, after, as: 'bytes' } as const;
    const page: Page<Uint8Array> = await listKeys(calls, changeRulesPrefix, query);
    if (page.timeout) throw new SkerryError({ code: 'TIMEOUT', detail: 'while listing the protections and freezes' });
    rules.push(...changeRulesIn(page.entries.map(({ key, value = null }) => ({ key, value }))));
    after = page.next;
  }
  return rules;
}

/** Implements `Client.setChangeRule`. */
export async function setChangeRule(
  calls: CallRunner,
  rule: ChangeRuleInput,
  { allowWeaker, wallMs, ...given }: SetChangeRuleOptions & { readonly wallMs: number },
): Promise<ChangeRuleResponse> {
  requireValid(rule, changeRuleProblem);
  checkOptions(`A ${changeRuleNouns[rule.kind]}`, rule, [
    'kind',
    'name',
    'keys',
    'except',
    'message',
    ...fieldsOfKind[rule.kind],
  ]);
  checkKinds(given);
  const [key, after, options] = [changeRuleKey(rule), newChangeRule(rule), calls.timeouts.start(given)];
  if (allowWeaker !== true) {
    const rules = await listChangeRules(calls, { ...options, regions: 1 });
    const before = rules.find((one) => changeRuleKey(one) === key) ?? null;
    const detail = weakeningProblem({ before, after }, wallMs, 'allowWeaker: true');
    if (detail !== null) throw new SkerryError({ code: 'BAD_REQUEST', detail });
  }
  return write(calls, { kind: 'set', key, value: encodeChangeRule(after), consistent: true }, options);
}

/** Implements `Client.deleteChangeRule`. */
export async function deleteChangeRule(
  calls: CallRunner,
  rule: ChangeRuleName,
  options: CallOptions,
): Promise<ChangeRuleResponse> {
  requireValid(rule, changeRuleNameProblem);
  return write(calls, { kind: 'delete', key: changeRuleKey(rule), consistent: true }, options);
}

function requireValid<Rule>(rule: Rule, problemOf: (rule: Rule) => string | null): void {
  if (typeof rule !== 'object' || rule === null) throw wrongKind('rule', 'an object with a kind and a name', rule);
  const detail = problemOf(rule);
  if (detail !== null) throw new SkerryError({ code: 'BAD_REQUEST', detail });
}

function write(
  calls: CallRunner,
  operation: Parameters<CallRunner['call']>[0],
  options: CallOptions,
): Promise<ChangeRuleResponse> {
  checkKinds(options);
  return calls.call(operation, options, (answer) => responseOf<never>({ ...answer, value: null }, null));
}
