import type { CallOptions } from '@skerry/client';
import { hasEnded, isInForce, RuleMatcher, utcText, type ChangeRule } from '@skerry/delivery-records';
import { DeliveryError } from './errors.ts';
import type { Plan, PlanEntry, PlanRule } from './plan-types.ts';
import { callOptionsOf, type Store } from './store.ts';

/*
 * The protections and freezes of a plan (I31). The nodes enforce them. These checks let an apply choose a rollout, and refuse before it
 * has aborted or written anything.
 */

export interface RuleDecisions {
  readonly drift?: 'keep' | 'overwrite' | undefined;
  /** The reason for changing protected or frozen keys regardless. This needs the action `bypass`, and is audited. */
  readonly bypass?: string | undefined;
  /** Decides which freezes are in force, in milliseconds since the Unix epoch. The default is `Date.now`. */
  readonly wallClock?: () => number;
}

/** Reads the rules that the token may see, without the freezes that have ended. */
export async function readRules(
  db: Pick<Store, 'changeRules'>,
  { wallClock = Date.now, ...options }: CallOptions & Pick<RuleDecisions, 'wallClock'>,
): Promise<ChangeRule[]> {
  const { regions: _, ...call } = callOptionsOf(options);
  const rules = (await db.changeRules?.(call)) ?? [];
  return rules.filter((rule) => !hasEnded(rule, wallClock()));
}

/** The rules that cover any of these keys. */
export function rulesOn(rules: readonly ChangeRule[], keys: readonly string[]): PlanRule[] {
  if (rules.length === 0 || keys.length === 0) return [];
  const matcher = new RuleMatcher(rules);
  const covered = keys.map((key) => ({ key, by: matcher.covering(key) }));
  return matcher.rules
    .map((rule) => ({ rule, keys: covered.filter(({ by }) => by.includes(rule)).map(({ key }) => key) }))
    .filter((found) => found.keys.length > 0);
}

/** The rules of the keys that an apply with these decisions writes. */
function rulesOnWrites({ rules = [], entries }: Plan, { drift }: RuleDecisions): PlanRule[] {
  if (rules.length === 0) return [];
  const isKept = ({ action }: PlanEntry): boolean => action === 'drift' && drift !== 'overwrite';
  const kept = new Set(entries.filter(isKept).map(({ key }) => key));
  return rules
    .map(({ rule, keys }) => ({ rule, keys: keys.filter((key) => !kept.has(key)) }))
    .filter(({ keys }) => keys.length > 0);
}

/** The rules that an apply with these decisions must obey. With a bypass, there are none. */
export function bindingRules(plan: Plan, decisions: RuleDecisions): PlanRule[] {
  return decisions.bypass === undefined ? rulesOnWrites(plan, decisions) : [];
}

/** A protection that allows the changes of a plan only as a rollout, or null if there is none or it is bypassed. */
export function findProtection(plan: Plan, decisions: RuleDecisions): PlanRule | null {
  return bindingRules(plan, decisions).find(({ rule }) => rule.kind === 'protection') ?? null;
}

/** The freeze that is in force and ends last, or null. */
export function findFreeze(rules: readonly PlanRule[], nowMs: number): PlanRule | null {
  const endOf = ({ rule }: PlanRule): number => (rule.kind === 'freeze' && isInForce(rule, nowMs) ? rule.untilMs : 0);
  return rules.filter((found) => endOf(found) > 0).sort((a, b) => endOf(b) - endOf(a))[0] ?? null;
}

/** The longest time that a protection requires of a rollout. */
export function minRolloutMsOf(rules: readonly PlanRule[]): number {
  return Math.max(0, ...rules.map(({ rule }) => (rule.kind === 'protection' ? rule.minRolloutMs : 0)));
}

/** A bypass needs a right on every key of its write, and is audited, so a plan that no rule covers goes without it. */
export function bypassFor(plan: Plan, decisions: RuleDecisions): string | undefined {
  return rulesOnWrites(plan, decisions).length === 0 ? undefined : decisions.bypass;
}

/** Refuses a plan that the nodes would accept neither as a direct write nor as a rollout. */
export function requireChangeable(plan: Plan, decisions: RuleDecisions): void {
  const { wallClock = Date.now } = decisions;
  const rules = bindingRules(plan, decisions);
  const global = rules.find(({ rule }) => rule.kind === 'global');
  const freeze = findFreeze(rules, wallClock());
  if (freeze !== null)
    throw new DeliveryError('FROZEN', `${coverText(freeze)}. Apply it after that, or pass --bypass REASON`);
  if (global !== undefined)
    throw new DeliveryError(
      'PROTECTED',
      `${coverText(global)}, which allows only global calls. Write each key with skerry kv set --wait-regions global, or pass --bypass REASON`,
    );
}

/** Refuses a plan that the nodes would not accept as a direct write. */
export function requireDirectWrite(plan: Plan, decisions: RuleDecisions): void {
  requireChangeable(plan, decisions);
  const protection = findProtection(plan, decisions);
  if (protection !== null)
    throw new DeliveryError(
      'PROTECTED',
      `${coverText(protection)}, which allows only rollouts. To write without a rollout, pass --bypass REASON`,
    );
}

/** For example `prod/app.yaml is frozen by the rule "holidays" (no changes) until 2027-01-04T00:00:00Z`. */
export function coverText({ rule, keys: [first, ...others] }: PlanRule): string {
  const more = `and ${others.length} more ${others.length === 1 ? 'key' : 'keys'}`;
  const subject = others.length === 0 ? `${first} is` : `${first} ${more} are`;
  const by = `by the rule "${rule.name}"${rule.message === null ? '' : ` (${rule.message})`}`;
  return rule.kind === 'freeze'
    ? `${subject} frozen ${by} until ${utcText(rule.untilMs)}`
    : `${subject} protected ${by}`;
}

export { utcText } from '@skerry/delivery-records';
