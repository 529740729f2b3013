import type { ConflictEntry } from './answers.ts';

/**
 * The deadline that a write gives its value. It needs cluster version 0.7.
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
/** The latest deadline: the end of the year 9999. The earliest is 1. */
export const expiresAtMsMax: number = 253_402_300_799_999;

/**
 * True if a duration is almost certainly `Date.now() + x`. The client has no wall clock, so this matches any time from 2025 to
 * 2039. A deliberate duration of that length, 55 to 70 years, is a multiple of an hour.
 */
export function looksLikeTimestamp(durationMs: number): boolean {
  return durationMs >= 1_735_689_600_000 && durationMs < 2_208_988_800_000 && durationMs % 3_600_000 !== 0;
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
  if (isOwnKey && (field !== undefined || reason === 'siblingLimit'))
    return visible === null ? 'gone' : visible.expiresAtMs;
  if (hasPassed) return 'expired';
  // The value got its deadline after the discarded update was made, so the update does not have it.
  if (isOwnKey && isHidden && loserExpiresAtMs === undefined && reason !== 'otherType') return 'gone';
  if (visible === null) return loserExpiresAtMs;
  // The key's own content is not the discarded write's, so the restore never makes it expire earlier.
  return visible.expiresAtMs === undefined ? undefined : Math.max(visible.expiresAtMs, loserExpiresAtMs ?? 0);
}
