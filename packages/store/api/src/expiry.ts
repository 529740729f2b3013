import { durationMsOf } from '@skerry/base';
import type { ConflictEntry } from './answers.ts';

/**
 * The deadline that a write gives its value.
 * - `in`: a duration, which the node that receives the write adds to its corrected wall clock.
 * - `at`: a time in milliseconds since the Unix epoch. If it has passed, the value is hidden at once.
 * - `never`: no deadline. Unlike an update that says nothing, it wins over concurrent deadlines.
 */
export type Expiry =
  | { readonly kind: 'in'; readonly ms: number }
  | { readonly kind: 'at'; readonly ms: number }
  | { readonly kind: 'never' };

/** The longest duration: 100 years. The shortest is 1 ms. */
export const expiresInMsMax: number = 36_525 * 86_400_000;
/** A time in 1973. A smaller number is a time in seconds or a duration, and would hide the value immediately. */
const expiresAtMsMin = 100_000_000_000;
/** The latest deadline: the end of the year 9999. */
export const expiresAtMsMax: number = 253_402_300_799_999;
/** A date and a time without separators, such as 202712240900. As milliseconds, that is in 1976, or after 2600 with seconds. */
const compactTimePattern = /^20\d\d(0[1-9]|1[0-2])[0-3]\d[0-2]\d[0-5]\d([0-5]\d)?$/;

/**
 * Why a caller cannot give this deadline, or null if it can. The node that receives a write checks this for every API.
 * The client and the command line call it too, so that they fail before they send anything.
 */
export function expiryProblem(expiry: Expiry): string | null {
  if (expiry.kind === 'never') return null;
  const { kind, ms } = expiry;
  const problem = kind === 'in' ? durationProblem(ms) : timeProblem(ms);
  return problem ?? (Number.isInteger(ms) ? null : `a deadline must be an integer of milliseconds, got ${ms}`);
}

function durationProblem(ms: number): string | null {
  if (looksLikeTimestamp(ms))
    return `expiresInMs is a duration, but ${ms} looks like a timestamp; use expiresAtMs or expireAt()`;
  if (ms > 0 && ms <= expiresInMsMax) return null;
  const removal = ms <= 0 ? 'call delete() to remove the key now, or ' : '';
  return `expiresInMs must be above 0 and at most 100 years, got ${ms}; ${removal}pass null for no deadline`;
}

/**
 * True if a duration is almost certainly `Date.now() + x`. The client has no wall clock, so this matches any time from 2025 to
 * 2039. A deliberate duration of that length, 55 to 70 years, is a multiple of an hour.
 */
function looksLikeTimestamp(durationMs: number): boolean {
  return durationMs >= 1_735_689_600_000 && durationMs < 2_208_988_800_000 && durationMs % 3_600_000 !== 0;
}

/** Why a number is probably not the milliseconds since the Unix epoch that its field takes, or null. */
export function timeUnitProblem(ms: number): string | null {
  if (compactTimePattern.test(String(ms)))
    return `${ms} looks like a date and a time; convert it to milliseconds since the Unix epoch`;
  return ms >= 1e9 && ms < expiresAtMsMin ? `${ms} looks like a time in seconds; multiply it by 1000` : null;
}

function timeProblem(ms: number): string | null {
  // A stored deadline can look like a date with seconds, and a restore must be able to write it again.
  const unitProblem = ms >= expiresAtMsMin && ms < 10 * expiresAtMsMin ? timeUnitProblem(ms) : null;
  if (unitProblem !== null) return `expiresAtMs: ${unitProblem}`;
  if (ms >= expiresAtMsMin && ms <= expiresAtMsMax) return null;
  const remedy =
    ms > 0 && ms < expiresAtMsMin
      ? 'multiply a time in seconds by 1000, or use expiresInMs for a duration'
      : 'pass null for no deadline';
  return `expiresAtMs must be a time from 1973 to 9999 in milliseconds since the Unix epoch, got ${ms}; ${remedy}`;
}

/** Parses `never`, or a duration with a unit. Returns null unless that is a valid deadline. */
export function expiryOfDurationText(text: string): Expiry | null {
  const expiry: Expiry = text === 'never' ? { kind: text } : { kind: 'in', ms: Math.ceil(durationMsOf(text) ?? 0) };
  return expiryProblem(expiry) === null ? expiry : null;
}

/**
 * Parses milliseconds since the Unix epoch, or a timestamp, for which `timestampMsOf` returns NaN if it is invalid. Returns
 * null unless that is a valid deadline. Fewer than 13 digits are a time before 2001, and far more likely seconds or a date.
 */
export function deadlineOfTimeText(text: string, timestampMsOf: (text: string) => number): number | null {
  const ms = /^[1-9]\d{12,}$/.test(text) && !compactTimePattern.test(text) ? Number(text) : timestampMsOf(text);
  return timeProblem(ms) === null ? ms : null;
}

/**
 * Changes only the deadline of the value that this region has. If the key is missing or has expired, the response has
 * the outcome `refused`, and nothing changes.
 */
export interface ExpireOperation {
  readonly kind: 'expire';
  readonly key: string;
  readonly expiry: Expiry;
  readonly consistent: boolean;
  readonly w?: number;
  readonly message?: string;
  readonly bypass?: string;
}

/** The key to which a record of the conflict ledger is restored. */
export interface RestoreTarget {
  /** False if the record is restored under another key than its own. */
  readonly isOwnKey: boolean;
  /** The key's entry in a listing with `withExpired`, or null if it has none. */
  readonly current: { readonly expiresAtMs?: number; readonly expired?: boolean } | null;
  /** True if the record's `loserExpiresAtMs` has passed. */
  readonly hasPassed: boolean;
}

/**
 * The deadline with which a discarded change is restored into a value that merges, or the reason to refuse it:
 * - `expired`: the deadline of the discarded write has passed.
 * - `gone`: the change belongs to a value that has expired or was deleted, and must not bring it back.
 */
export function restoredDeadline(
  { field, reason, loserExpiresAtMs }: Pick<ConflictEntry, 'field' | 'reason' | 'loserExpiresAtMs'>,
  { isOwnKey, current, hasPassed }: RestoreTarget,
): number | undefined | 'expired' | 'gone' {
  const isHidden = current?.expired === true;
  const visible = isHidden ? null : current;
  // A field or a sibling shares the deadline of its value. That may have changed since, and records before 0.8 lack it.
  const isPart = field !== undefined || reason === 'siblingLimit';
  if (isOwnKey && isPart) return visible === null ? 'gone' : visible.expiresAtMs;
  // Another key is the only place in which a part of an expired value can be saved.
  if (hasPassed) return isPart ? visible?.expiresAtMs : 'expired';
  // The value got its deadline after the discarded update was made, so the update does not have it.
  if (isOwnKey && isHidden && loserExpiresAtMs === undefined && reason !== 'otherType') return 'gone';
  if (visible === null) return loserExpiresAtMs;
  // The key's own content is not the discarded write's, so the restore never makes it expire earlier.
  return visible.expiresAtMs === undefined ? undefined : Math.max(visible.expiresAtMs, loserExpiresAtMs ?? 0);
}
