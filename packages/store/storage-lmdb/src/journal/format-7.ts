import { ByteReader } from '@skerry/base';
import { StorageCorruptError, type StorageWrite } from '@skerry/replica';
import { commitGroup, type Environment } from '../environment.ts';
import { LmdbReader } from '../lmdb-reader.ts';
import { encodeBatch } from '../record.ts';

/**
 * Format 7 keeps its latest changes in *runs*: records named `j/NUMBER` that take precedence over the ordinary records,
 * newest first. A run is a list of keys, each followed by one of these codes.
 */
const says = { deleted: 0, treeIsNewer: 1, value: 2 } as const;
const runs = { from: 'j/', to: 'j0' };
/** The limit on records per transaction, because each record may dirty a page. */
const recordsMax = 2_048;

/**
 * Writes the changes in the runs to their own keys, and then deletes all runs in one final transaction. After each
 * transaction, the directory therefore reads the same, both to this version and to a version that uses format 7.
 */
export async function emptyRuns(environment: Environment): Promise<void> {
  const held: Map<string, Uint8Array | null> = new Map();
  const removals: StorageWrite[] = [];
  for (const { key, value } of new LmdbReader(environment, () => {}, null).scan(runs)) {
    readRun(key, value, held);
    removals.push({ key, value: null });
  }
  const writes = [...held.keys()].sort().map((key) => ({ key, value: held.get(key) ?? null }));
  for (let at = 0; at < writes.length; at += recordsMax)
    await commitGroup(environment, [encodeBatch(writes.slice(at, at + recordsMax))]);
  await commitGroup(environment, [encodeBatch(removals)]);
}

function readRun(name: string, run: Uint8Array, held: Map<string, Uint8Array | null>): void {
  for (const reader = new ByteReader(run); reader.remaining > 0;) {
    const key = reader.text();
    const kind = reader.u8();
    if (kind === says.treeIsNewer) held.delete(key);
    else if (kind === says.deleted) held.set(key, null);
    else if (kind === says.value) held.set(key, reader.bytes());
    else
      throw new StorageCorruptError(
        `a run has the unknown entry kind ${kind} for a key`,
        `data.mdb, key ${JSON.stringify(name)}`,
      );
  }
}
