import { lockRecordPrefix } from '@skerry/api';
import { registerValue, valueStamp, type Stamp, type Value } from '@skerry/crdt';
import { bytes, count, decoded, encoded, record, stamp } from '../state/encoding/record.ts';

/**
 * What a global lock keeps beside its key (I20). It is a plain value under a system key, which only global commits write. So it
 * replicates, merges and is collected like any value, and a renewal, which writes it again, does not touch the lock's own key.
 */
export interface LockRecord {
  /** The value and the version with which the holder has created the lock's key. */
  readonly value: Uint8Array;
  readonly token: Stamp;
  readonly ttlMs: number;
}

const layout = record<LockRecord>({ value: bytes, token: stamp, ttlMs: count });

export function lockRecordKey(key: string): string {
  return lockRecordPrefix + key;
}

export function encodeLockRecord(lock: LockRecord): Uint8Array {
  return encoded(layout, lock);
}

/** The record in a stored value, with the timestamp of its last renewal. Null if the lock is free. */
export function lockRecordIn(stored: Value | null): (LockRecord & { readonly renewal: Stamp }) | null {
  const value = registerValue(stored);
  return stored === null || value === null ? null : { ...decoded(layout, value), renewal: valueStamp(stored) };
}
