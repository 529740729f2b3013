import { compareText, isName, isWellFormed, utf8Decode, utf8Encode, utf8Length } from '@skerry/base';
import { systemPrefix, timeUnitProblem } from '@skerry/api';
import { patternProblem } from './key-patterns.ts';
import { parseStage, stagesProblem } from './stages.ts';

/*
 * Protections and freezes (I31). Each rule is a register among the access rules, so the same watch keeps it current on every node.
 * A client lists the rules with a `list` of `changeRulesPrefix`, and changes one with a consistent `set` or `delete` of its key.
 */

/** The fields that all kinds of rule share. */
export interface RuleScope {
  /** Unique among the rules of one kind. */
  readonly name: string;
  /** The patterns of the covered keys. `*` matches within one segment, and `**` matches anything. */
  readonly keys: readonly string[];
  /** The patterns of the keys that the rule does not cover, although they match `keys`. */
  readonly except: readonly string[];
  /** Explains the rule in the errors that it causes. */
  readonly message: string | null;
}

/** The covered keys change only by the promotion of a rollout. */
export interface Protection extends RuleScope {
  readonly kind: 'protection';
  /** How long the rollout must have lasted, counted from the version of its start. */
  readonly minRolloutMs: number;
  /** The stages with which the rollout must begin, such as `['1', '25%']`. Absent if it may have any. */
  readonly stages?: readonly string[];
  /** The shortest bake time that the rollout may have. Absent if it may have any. */
  readonly minBakeMs?: number;
}

/** The covered keys do not change, and no rollout of them starts or is promoted. Times are milliseconds since the Unix epoch. */
export interface Freeze extends RuleScope {
  readonly kind: 'freeze';
  /** Null if the freeze begins when it is set. */
  readonly fromMs: number | null;
  /** The first moment at which the keys can change again. */
  readonly untilMs: number;
}

/** The covered keys change only by global calls (I37). */
export interface GlobalProtection extends RuleScope {
  readonly kind: 'global';
}

/** A protection by rollouts, a global protection or a freeze. */
export type ChangeRule = Protection | GlobalProtection | Freeze;

/** The name of each kind of rule in a sentence. */
export const changeRuleNouns: Readonly<Record<ChangeRule['kind'], string>> = {
  protection: 'protection',
  global: 'global protection',
  freeze: 'freeze',
};

/** Identifies a rule. */
export type ChangeRuleName = Pick<ChangeRule, 'kind' | 'name'>;

/** A rule whose fields with defaults may be absent. By default, a protection begins with one instance and bakes for a minute. */
export type ChangeRuleInput =
  | (Pick<Protection, 'kind' | 'name' | 'keys'> & Partial<Protection>)
  | (Pick<GlobalProtection, 'kind' | 'name' | 'keys'> & Partial<GlobalProtection>)
  | (Pick<Freeze, 'kind' | 'name' | 'keys' | 'untilMs'> & Partial<Freeze>);

export const changeRuleLimits = { rulesMax: 1_000, patternsMax: 32, messageBytesMax: 512 } as const;

/** The latest time that a `Date` can hold. */
const timeMsMax = 8_640_000_000_000_000;

export const changeRulesPrefix: string = `${systemPrefix}access/change-rule/`;

export function changeRuleKey({ kind, name }: ChangeRuleName): string {
  return `${changeRulesPrefix}${kind}/${name}`;
}

export function isChangeRuleKey(key: string): boolean {
  return key.charCodeAt(0) === 0 && key.startsWith(changeRulesPrefix);
}

/** Null unless the key has the form that {@link changeRuleKey} gives it. */
export function parseChangeRuleKey(key: string): ChangeRuleName | null {
  const [, kind, name = ''] = /^(protection|global|freeze)\/(.*)$/s.exec(key.slice(changeRulesPrefix.length)) ?? [];
  return isChangeRuleKey(key) && isName(name) ? { kind: kind as ChangeRule['kind'], name } : null;
}

/** A protection is always in force. */
export function isInForce(rule: ChangeRule, nowMs: number): boolean {
  return rule.kind !== 'freeze' || ((rule.fromMs ?? 0) <= nowMs && nowMs < rule.untilMs);
}

/** Only a freeze ends by itself. */
export function hasEnded(rule: ChangeRule, nowMs: number): boolean {
  return rule.kind === 'freeze' && rule.untilMs <= nowMs;
}

/** Sorts freezes first, then global protections, then the other protections, and the rules of one kind by name. */
export function compareChangeRules(a: ChangeRuleName, b: ChangeRuleName): number {
  return compareText(a.kind, b.kind) || compareText(a.name, b.name);
}

/**
 * The rule that a caller sets with this input. Without stages and a bake time, a rollout could reach all instances at once, so a caller
 * must ask for that with `stages: []` and `minBakeMs: 0`. A stored rule omits those values.
 */
export function newChangeRule(input: ChangeRuleInput): ChangeRule {
  if (input.kind !== 'protection') return changeRuleOf(input);
  const { stages = ['1'], minBakeMs = 60_000 } = input;
  return changeRuleOf({ ...input, stages, minBakeMs });
}

/** The input with which {@link newChangeRule} gives this rule. */
export function changeRuleInputOf(rule: ChangeRule): ChangeRuleInput {
  return rule.kind === 'protection' ? { stages: [], minBakeMs: 0, ...rule } : rule;
}

/** Gives a stored rule all its fields, and drops unknown ones. */
export function changeRuleOf(input: ChangeRuleInput): ChangeRule {
  const { name, keys, except = [], message = null } = input;
  const scope = { name, keys, except, message };
  if (input.kind === 'freeze')
    return { kind: input.kind, ...scope, fromMs: input.fromMs ?? null, untilMs: input.untilMs };
  if (input.kind === 'global') return { kind: input.kind, ...scope };
  const { stages = [], minBakeMs = 0 } = input;
  return {
    kind: input.kind,
    ...scope,
    minRolloutMs: input.minRolloutMs ?? 0,
    ...(!(Array.isArray(stages) && stages.length === 0) && { stages }),
    ...(minBakeMs !== 0 && { minBakeMs }),
  };
}

/** Returns why the kind or name is not valid, or null. */
export function changeRuleNameProblem({ kind, name }: ChangeRuleName): string | null {
  if (!Object.keys(changeRuleNouns).includes(kind))
    return 'the kind of a rule must be "protection", "global" or "freeze"';
  return typeof name === 'string' && isName(name)
    ? null
    : `the name of a ${changeRuleNouns[kind]} must be 1 to 64 characters from A-Z a-z 0-9 . _ - and start and end with a letter or digit`;
}

/** Returns why a caller cannot set the rule, or null. With a time in seconds, a freeze would begin or end in 1970. */
export function changeRuleProblem(input: ChangeRuleInput): string | null {
  const problem = storedRuleProblem(input);
  if (problem !== null || input.kind === 'protection') return problem;
  if (input.kind === 'global') {
    const field = ['minRolloutMs', 'stages', 'minBakeMs'].find((one) => Reflect.get(input, one) !== undefined);
    return field === undefined
      ? null
      : `${field}: does not apply to a global protection, whose keys no rollout can change`;
  }
  for (const field of ['fromMs', 'untilMs'] as const) {
    const unitProblem = timeUnitProblem(input[field] ?? 0);
    if (unitProblem !== null) return `${field}: ${unitProblem}`;
  }
  return null;
}

/** Returns why a node would refuse the rule, or null. It accepts fields of any type, because records and programs can hold anything. */
export function storedRuleProblem(input: ChangeRuleInput): string | null {
  const rule = changeRuleOf(input);
  return (
    changeRuleNameProblem(rule) ??
    patternsProblem('keys', rule.keys) ??
    patternsProblem('except', rule.except) ??
    (rule.keys.length === 0 ? 'keys: must have at least one pattern' : null) ??
    messageProblem(rule.message) ??
    timesProblem(rule) ??
    (rule.kind === 'protection' && rule.stages !== undefined ? fixedStagesProblem(rule.stages) : null)
  );
}

function patternsProblem(field: string, patterns: unknown): string | null {
  const { patternsMax } = changeRuleLimits;
  if (!Array.isArray(patterns) || !patterns.every((one) => typeof one === 'string'))
    return `${field}: must be a list of key patterns`;
  if (patterns.length > patternsMax)
    return `${field}: can have at most ${patternsMax} patterns, not ${patterns.length}`;
  for (const pattern of patterns) {
    const problem = pattern === '' ? 'is empty' : patternProblem(pattern);
    if (problem !== null) return `${field}: the pattern ${JSON.stringify(pattern.slice(0, 80))} ${problem}`;
  }
  return null;
}

function messageProblem(message: unknown): string | null {
  const { messageBytesMax } = changeRuleLimits;
  if (message === null) return null;
  const isValid = typeof message === 'string' && isWellFormed(message) && utf8Length(message) <= messageBytesMax;
  return isValid ? null : `message: must be text of at most ${messageBytesMax} bytes`;
}

function fixedStagesProblem(texts: unknown): string | null {
  const parsed = Array.isArray(texts)
    ? Array.from(texts, (text) => (typeof text === 'string' ? parseStage(text) : null))
    : [null];
  const problem = parsed.every((stage) => stage !== null)
    ? stagesProblem(parsed)
    : 'must be a list of strings, each a positive count, a percentage up to 100%, or region:NAME';
  return problem === null ? null : `stages: ${problem}`;
}

function timesProblem(rule: ChangeRule): string | null {
  const problemOf = (field: string, ms: number): string | null =>
    Number.isInteger(ms) && ms >= 0 && ms <= timeMsMax
      ? null
      : `${field}: must be an integer number of milliseconds from 0 to ${timeMsMax}`;
  if (rule.kind === 'global') return null;
  if (rule.kind === 'protection') {
    const { minRolloutMs, minBakeMs = 0 } = rule;
    return problemOf('minRolloutMs', minRolloutMs) ?? problemOf('minBakeMs', minBakeMs);
  }
  const fromMs = rule.fromMs ?? 0;
  return (
    problemOf('fromMs', fromMs) ??
    problemOf('untilMs', rule.untilMs) ??
    (fromMs < rule.untilMs ? null : 'a freeze must end after it begins')
  );
}

/** The key holds the kind and the name, so the record omits them. */
export function encodeChangeRule(input: ChangeRuleInput): Uint8Array {
  const { kind: _, name: __, ...record } = changeRuleOf(input);
  return utf8Encode(JSON.stringify(record));
}

/** Returns the rule that a record holds, or the reason why it holds none. It ignores unknown fields. */
export function decodeChangeRule(key: string, value: Uint8Array): ChangeRule | string {
  const name = parseChangeRuleKey(key);
  if (name === null) return 'the key of a rule must name its kind and a valid name';
  let input: ChangeRuleInput;
  try {
    input = { ...JSON.parse(utf8Decode(value) ?? ''), ...name } as ChangeRuleInput;
  } catch {
    return 'a rule must be a JSON object';
  }
  return storedRuleProblem(input) ?? changeRuleOf(input);
}

/** The rules among the entries of a listing. */
export function changeRulesIn(
  entries: Iterable<{ readonly key: string; readonly value: Uint8Array | null }>,
): ChangeRule[] {
  return Array.from(entries, ({ key, value }) => value && decodeChangeRule(key, value)).filter(
    (rule) => rule !== null && typeof rule !== 'string',
  );
}

/** True for the codes with which a protection or a freeze refuses a write. */
export function isRuleRefusal(code: unknown): code is 'PROTECTED' | 'FROZEN' {
  return code === 'PROTECTED' || code === 'FROZEN';
}

/**
 * True for the codes with which the receiving node refuses a write because of a schema or rule that other nodes may not know yet.
 * Such an error has no ticket only if the node knows that no earlier attempt can be applied (I8).
 */
export function isAdmitRefusal(code: unknown): boolean {
  return code === 'SCHEMA_VIOLATION' || isRuleRefusal(code);
}
