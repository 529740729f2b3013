import { partitionOf } from '@skerry/protocol';
import type { Database } from '../database.ts';
import { isTypedError } from '../exit-code.ts';
import type { ApplyOptions } from '../files/apply-record.ts';
import type { BackupKey } from './read.ts';

/** In one transaction, with a comparison for each: less than half of what one may have. */
const keysMax = 200;
const bytesMax = 256 * 1_024;

/**
 * Texts and bytes of one partition together, since a transaction writes them at once. Every other value is alone, and so are all with
 * `partitionCount` null: where others write, too, transactions of this size keep them waiting.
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

/** False: one of them is there, nothing was written, and each key has to be looked at alone. */
export async function writeTogether(db: Database, keys: readonly BackupKey[], call: ApplyOptions): Promise<boolean> {
  const values = keys.flatMap(({ key, stored }) =>
    stored.type === 'register' ? [{ key, value: stored.value, flags: stored.flags }] : [],
  );
  try {
    return (await db.createTogether(values, call)).valid;
  } catch (error) {
    // One that has another type by now, say, refuses all.
    if (isTypedError(error) && error.definite) return false;
    throw error;
  }
}
