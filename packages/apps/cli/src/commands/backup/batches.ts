import { partitionOf } from '@skerry/protocol';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { createTogether } from '../types/conditional-writes.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import type { ApplyOptions } from '../types/apply-record.ts';
import type { BackupKey } from './read.ts';

/**
 * The limits of one batch, which is one transaction with a comparison per key. They are below half of a transaction's
 * limits.
 */
const keysMax = 200;
const bytesMax = 256 * 1_024;

/**
 * Groups the registers of each partition into batches, which are written as one transaction. Every other type is a
 * batch of one. If `partitionCount` is null, nothing is batched, because transactions of this size would delay other
 * writers.
 */
export async function* batchesOf(
  keys: AsyncIterable<BackupKey>,
  partitionCount: number | null,
): AsyncGenerator<readonly BackupKey[], void, undefined> {
  const open = new Map<number, { readonly keys: BackupKey[]; bytes: number }>();
  for await (const key of keys) {
    if (partitionCount === null || key.stored.type !== 'register') {
      yield [key];
      continue;
    }
    const partition = partitionOf(key.key, partitionCount);
    const batch = open.get(partition) ?? { keys: [], bytes: 0 };
    open.set(partition, batch);
    batch.keys.push(key);
    batch.bytes += key.bytes;
    if (batch.keys.length < keysMax && batch.bytes < bytesMax) continue;
    open.delete(partition);
    yield batch.keys;
  }
  for (const batch of open.values()) yield batch.keys;
}

/**
 * Creates all keys in one transaction. Returns false if one exists: nothing was written, and each key must be handled
 * separately.
 */
export async function writeTogether(
  invocation: ClientInvocation,
  keys: readonly BackupKey[],
  call: ApplyOptions,
): Promise<boolean> {
  const values = keys.flatMap(({ key, stored, expiresAtMs }) =>
    stored.type === 'register' ? [{ key, value: stored.value, flags: stored.flags, expiresAtMs }] : [],
  );
  try {
    return (await createTogether(invocation, values, call)).valid;
  } catch (error) {
    // One key can fail the whole transaction, for example if it now has another type.
    if (isTypedError(error) && error.definite) return false;
    throw error;
  }
}
