import { compareText } from '@skerry/base';
import type { StorageRange, StorageReader, StorageRecord } from '../ports/storage.ts';

/**
 * Scans a range of `base`, merged with an overlay. `overlayKeys` yields the overlay's keys in that range, in scan
 * order. For those keys, `valueOf` supplies the value, or null for a deleted key. It is called lazily, when the scan
 * reaches the key.
 */
export function* scanOver(
  base: Pick<StorageReader, 'scan'>,
  range: StorageRange,
  overlayKeys: Iterator<string, void, undefined>,
  valueOf: (key: string) => Uint8Array | null,
): Iterable<StorageRecord> {
  let next = overlayKeys.next();
  if (next.done === true) {
    yield* base.scan(range);
    return;
  }
  const { from, to, limit = Number.POSITIVE_INFINITY, reverse = false, deletedAs } = range;
  const sign = reverse ? -1 : 1;
  let count = 0;
  for (const record of base.scan({ from, to, reverse, deletedAs })) {
    while (next.done !== true && sign * compareText(next.value, record.key) < 0) {
      const key = next.value;
      next = overlayKeys.next();
      const value = valueOf(key) ?? deletedAs;
      if (value === undefined) continue;
      if (count++ >= limit) return;
      yield { key, value };
    }
    if (count >= limit) return;
    if (next.done !== true && next.value === record.key) continue;
    count++;
    yield record;
  }
  for (; next.done !== true && count < limit; next = overlayKeys.next()) {
    const value = valueOf(next.value) ?? deletedAs;
    if (value === undefined) continue;
    count++;
    yield { key: next.value, value };
  }
}
