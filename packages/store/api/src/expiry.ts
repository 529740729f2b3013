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

/**
 * The deadline with which a discarded change is restored into a value that merges. `current` is null if the key is missing.
 * The key's own content is not the discarded write's, so the restore never makes it expire earlier.
 */
export function restoredDeadline(
  loserExpiresAtMs: number | undefined,
  current: { readonly expiresAtMs?: number } | null,
): number | undefined {
  if (current === null) return loserExpiresAtMs;
  return current.expiresAtMs === undefined ? undefined : Math.max(current.expiresAtMs, loserExpiresAtMs ?? 0);
}
