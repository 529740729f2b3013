import type { ChangeRule, Freeze, Protection } from '@skerry/delivery-records';
import type { KeyInterval } from '@skerry/protocol';
import type { Answer } from '@skerry/replica';

export type ErrorAnswer = Extract<Answer, { kind: 'error' }>;

/** A rule, with the key or range that it covers. */
export interface Covered<Rule> {
  readonly rule: Rule;
  readonly interval: KeyInterval;
}

/** Why a protection refuses a write. `why` completes the error's text. */
export interface Objection {
  readonly reason:
    | 'direct'
    | 'not-a-promotion'
    | 'too-early'
    | 'failed'
    | 'evidence'
    | 'stages'
    | 'skipped-stage'
    | 'not-global';
  readonly why: string;
  readonly remainingMs?: number;
}

/** A key in a candidate can be as long as its record. */
const keyLengthMax = 1_024;
const emergency = 'In an emergency, use --bypass REASON, or the option bypass of the client library or the HTTP API';

export function frozen(covered: Covered<Freeze>): ErrorAnswer {
  const { untilMs } = covered.rule;
  const detail = `${subjectOf(covered.interval)} frozen until ${new Date(untilMs).toISOString()} by ${ruleText(covered.rule)}. ${emergency}`;
  return { kind: 'error', code: 'FROZEN', detail, details: { ...detailsOf(covered), untilMs } };
}

export function protectedBy(
  covered: Covered<Exclude<ChangeRule, Freeze>>,
  { why, ...details }: Objection,
): ErrorAnswer {
  const detail = `${subjectOf(covered.interval)} protected by ${ruleText(covered.rule)}, ${why}. ${emergency}`;
  return { kind: 'error', code: 'PROTECTED', detail, details: { ...detailsOf(covered), ...details } };
}

export function directWrite({ minRolloutMs }: Protection): Objection {
  const lasting = minRolloutMs === 0 ? '' : ` of at least ${secondsText(minRolloutMs)}`;
  return { reason: 'direct', why: `so it changes only through a rollout${lasting}; use skerry apply` };
}

export const notGlobal: Objection = {
  reason: 'not-global',
  why: "so it changes only by a global set, delete or swap; give one of those regions: 'global', ?regions=global over HTTP, or --wait-regions global",
};

export function secondsText(ms: number): string {
  return `${Math.ceil(ms / 1_000)} s`;
}

function subjectOf({ key, end }: KeyInterval): string {
  const quoted = JSON.stringify(key.slice(0, keyLengthMax));
  return end === undefined ? `${quoted} is` : `the range that starts at ${quoted} can contain a key that is`;
}

function ruleText({ name, message }: ChangeRule): string {
  return `the rule "${name}"${message === null ? '' : ` (${JSON.stringify(message)})`}`;
}

function detailsOf({ rule, interval }: Covered<ChangeRule>): NonNullable<ErrorAnswer['details']> {
  return {
    rule: rule.name,
    ...(interval.end === undefined && { key: interval.key.slice(0, keyLengthMax) }),
    ...(rule.message !== null && { message: rule.message }),
  };
}
