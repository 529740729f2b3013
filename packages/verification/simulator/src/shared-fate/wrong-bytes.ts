/** The value that `--divergence` writes, and the one that a replica stores in its place. No other workload uses them. */
export const rightValue = 'limit=5000';
export const wrongValue = 'limit=4000';
export const divergingPrefix = 'divergence/';

/** Until its divergence is found, a replica serves the wrong value. The checkers of other invariants see the right one. */
export function asWritten(value: string | null): string | null {
  return value === wrongValue ? rightValue : value;
}

/**
 * Like {@link asWritten}, for the key's record, and for the conflict ledger, which copies the stored value when it loses a conflict.
 * Everything else in a diverged replica must still equal the others.
 */
export function recordAsWritten(key: string, record: Uint8Array): Uint8Array {
  if (!key.startsWith(`k/${divergingPrefix}`) && !key.startsWith('o/')) return record;
  return Buffer.from(Buffer.from(record).toString('latin1').replace(wrongValue, rightValue), 'latin1');
}
