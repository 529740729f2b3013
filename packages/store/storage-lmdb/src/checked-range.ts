import type { RangeOptions, Transaction } from 'lmdb';
import { compareBytes } from '@skerry/base';
import type { Environment } from './environment.ts';
import { checkValue, recordDamage, type CheckedValue } from './record.ts';

export interface CheckedRecord extends CheckedValue {
  readonly storedKey: Uint8Array;
}

export interface StoredRange {
  /** Inclusive. */
  readonly low: Uint8Array;
  /** Exclusive. */
  readonly high: Uint8Array;
  readonly reverse: boolean;
}

export interface Snapshot {
  readonly environment: Environment;
  /** Without a transaction, each read sees the latest durable state. */
  readonly options: { readonly transaction?: Transaction };
}

/**
 * Yields the records of a range, and proves that it has no others. Throws `StorageCorruptError` otherwise.
 *
 * A damaged key in a leaf or branch page misleads LMDB's binary search, and can end a range early. But a cursor steps from record to
 * record without comparing keys. The range is therefore complete if the records from the last one before it to the first one after it
 * all match their checksums, and are in order.
 */
export function* checkedRange(snapshot: Snapshot, { low, high, reverse }: StoredRange): Generator<CheckedRecord> {
  const sign = reverse ? -1 : 1;
  const start = reverse ? high : low;
  const behind = firstKey(snapshot, { start, reverse: !reverse });
  // The identity record precedes every range.
  if (behind === null && !(reverse && isEnd(snapshot, start))) throw hidden(start);
  const startOrder = behind === null ? -1 : sign * compareBytes(behind, start);
  if (startOrder > 0) throw outOfOrder(start);

  let previous: Uint8Array | null = null;
  for (const { key, value } of snapshot.environment.getRange({ start, reverse, ...snapshot.options })) {
    const { payload, isCompressed, keyHash } = checkValue(key, value);
    const order = sign * compareBytes(key, previous ?? start);
    // If the start is a stored key, both searches must find it.
    if (order < 0 || (order === 0) !== (previous === null && startOrder === 0)) throw outOfOrder(key);
    previous = key;
    if (reverse ? compareBytes(key, low) < 0 : compareBytes(key, high) >= 0) return;
    if (!reverse || order > 0) yield { storedKey: key, payload, isCompressed, keyHash };
  }
  if (reverse || !isEnd(snapshot, previous ?? start)) throw hidden(previous ?? start);
}

function firstKey({ environment, options }: Snapshot, range: RangeOptions): Uint8Array | null {
  for (const { key, value } of environment.getRange({ ...range, ...options })) {
    checkValue(key, value);
    return key;
  }
  return null;
}

/**
 * Whether a cursor that ended after `key` was at the end of the tree, because lmdb-js also ends at a key whose length is damaged to 0.
 * A later commit may have added records, which a new cursor must then reach.
 */
function isEnd(snapshot: Snapshot, key: Uint8Array): boolean {
  const last = firstKey(snapshot, { reverse: true });
  if (last === null) return false;
  return compareBytes(last, key) <= 0 || firstKey(snapshot, { start: key, exclusiveStart: true }) !== null;
}

function outOfOrder(storedKey: Uint8Array): Error {
  return recordDamage(storedKey, 'is out of order, or a key that leads to it is damaged');
}

function hidden(storedKey: Uint8Array): Error {
  return recordDamage(storedKey, 'is next to a damaged key');
}
