import { applyOperation, dotToText, type CausalContext } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import type { StorageReader } from '../ports/storage.ts';
import { deduplicationKey } from '../state/offline/duplicate-writes.ts';
import { decoded, encoded } from '../state/encoding/record.ts';
import type { RecordedKey } from '../state/backups/recording.ts';
import { readHeader } from '../state/stored-header.ts';
import { userRange } from '../state/stored.ts';
import { locksOfTxn } from '../state/transactions/cross-partition-txn.ts';
import { encodeAttributedValue, keptAttributes } from '../state/history/attributes.ts';
import { decodeKeyRecord, encodeKeyRecord, type KeyRecord } from '../state/values/key-record.ts';
import { sameRegister } from '../state/values/value-comparison.ts';
import { deletingLease, type StoredPartition } from './stored-values.ts';
import { knowledgeLayout, savedWriteLayout } from './saved-state.ts';

/** The writes of one partition that its state does not show yet. */
export interface UnsettledWrites {
  /** The node's durable pending writes. Those of one key are in order. */
  readonly pending: readonly { readonly key: string; readonly write: Uint8Array }[];
  /** The keys of this region's cross-partition transactions that are prepared here, and may have been applied elsewhere. */
  readonly preparedKeys: readonly string[];
}

export function unsettledWrites({ pending, state }: Replica): UnsettledWrites {
  const writes = pending.keysWithPrefix('').flatMap((key) => {
    const held = pending.ofKey(key).filter(({ durable }) => durable);
    const names = new Map(held.map((one) => [dotToText(one.write.op.dot), deduplicationKey(one)]));
    return state.duplicates.distinctOperations(held, state.read(key)?.value ?? null).map((op) => {
      const dot = dotToText(op.dot);
      return { key, write: encoded(savedWriteLayout, { key, name: names.get(dot) ?? dot, op }) };
    });
  });
  const preparedKeys = Array.from(state.crossPartition.prepared.values(), ({ preparation }) => preparation.txn)
    .filter(({ then }) => then[0]?.kind !== 'letIn')
    .flatMap((txn) => locksOfTxn(txn).writes);
  return { pending: writes, preparedKeys };
}

/** The partition's encoded `Knowledge`, or null if the view has no state of it. */
export function storedKnowledge(view: StorageReader, { keys }: StoredPartition): Uint8Array | null {
  const header = readHeader(view, keys);
  return header && encoded(knowledgeLayout, header);
}

/** Yields the committed state of each key under `prefix`, including tombstones, in the form that anti-entropy exchanges. */
export function* storedStates(
  view: StorageReader,
  { keys, owns }: StoredPartition,
  prefix: string,
): Generator<{ readonly key: string; readonly state: Uint8Array }, void, undefined> {
  for (const { key: storageKey, value: bytes } of view.scan(userRange(keys, prefix))) {
    const key = storageKey.slice(keys.userFrom.length);
    if (!owns(key)) continue;
    const record = decodeKeyRecord(bytes);
    const attributes = deletingLease(view, keys, { key, record }) === null ? undefined : ({ isLeased: true } as const);
    yield { key, state: encodeAttributedValue({ value: record.value, attributes }) };
  }
}

/**
 * The partition as local reads see it: with the pending writes that the view has not settled. `failedKeys` lists the keys with a
 * pending write that throws when it is applied. That write may be the reason for the backup, so it must not prevent it (I35).
 */
export function withPendingWrites(
  view: StorageReader,
  partition: StoredPartition,
  pending: UnsettledWrites['pending'],
): { readonly partition: StoredPartition; readonly failedKeys: readonly string[] } {
  const context = readHeader(view, partition.keys)?.context;
  const records = new Map<string, KeyRecord>();
  const failedKeys = new Set<string>();
  for (const { key, write } of pending) {
    if (context === undefined || !partition.owns(key)) continue;
    const stored = view.get(partition.keys.user(key));
    const before = records.get(key) ?? (stored === undefined ? null : decodeKeyRecord(stored));
    try {
      const after = recordAfter(before, write, context);
      if (after !== null) records.set(key, after);
    } catch {
      failedKeys.add(key);
    }
  }
  const newer = Array.from(records, ([key, record]): RecordedKey => [key, encodeKeyRecord(record)]);
  return { partition: { ...partition, newer }, failedKeys: [...failedKeys] };
}

function recordAfter(before: KeyRecord | null, write: Uint8Array, context: CausalContext): KeyRecord | null {
  const { op } = decoded(savedWriteLayout, write);
  if (context.has(op.dot)) return before;
  const value = applyOperation(before?.value ?? null, op, context).state;
  const lease = before !== null && sameRegister(before.value, value) ? before.lease : null;
  return { value, lease, given: null, attributes: keptAttributes(value, before) };
}
