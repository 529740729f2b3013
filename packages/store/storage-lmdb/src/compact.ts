import { chmodSync, mkdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '@skerry/base';
import { StorageFailedError } from '@skerry/replica';
import {
  compactionFolderName,
  dataFileName,
  environmentStats,
  openEnvironment,
  type Environment,
} from './environment.ts';
import { syncFolder } from './identity.ts';
import { checkpointAll } from './journal/carry-over.ts';
import { openFolder, type OpenFolder } from './open-folder.ts';
import { tellingOfRoom } from './open-storage.ts';
import { freeBytes } from './space-watch.ts';

/** The approximate size of one transaction. */
const groupBytes = 16 * 1_024 * 1_024;

/** The size of the database file before and after compaction. */
export interface Compacted {
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

/**
 * Returns the free pages of a stopped node's database to the file system. LMDB reuses them but never shrinks its file, so the records
 * are copied to a new file that replaces the old one atomically. Throws as `openStorage` does.
 */
export function compactFolder(folder: string): Promise<Compacted> {
  return openFolder({ folder, create: false }, async (opened) => {
    const path = join(opened.folder, dataFileName);
    const aside = join(opened.folder, compactionFolderName);
    const bytesBefore = statSync(path).size;
    // Checkpoint first, because deletes that are only in the journal have not freed any pages yet.
    await checkpointAll(opened).catch(tellingOfRoom(opened, 'for the contents of its journal'));
    requireRoom(opened);
    mkdirSync(aside, { mode: 0o700 });
    try {
      await copyRecords(opened.environment, aside).catch(tellingOfRoom(opened, 'for a copy of its data'));
      await opened.environment.close();
      chmodSync(join(aside, dataFileName), 0o600);
      renameSync(join(aside, dataFileName), path);
      syncFolder(opened.folder);
    } finally {
      rmSync(aside, { recursive: true, force: true });
    }
    const bytesAfter = statSync(path).size;
    opened.unlock();
    return { bytesBefore, bytesAfter };
  });
}

function requireRoom({ folder, environment }: OpenFolder): void {
  const { pageBytes, pagesUsed } = environmentStats(environment);
  const needed = pageBytes * pagesUsed;
  const free = freeBytes(folder);
  if (free === null || free >= needed) return;
  throw new StorageFailedError(
    `${folder} needs ${needed} free bytes for a copy of its data, and has ${free}: free some space and try again. No data was lost`,
  );
}

/**
 * Copies the records one by one. LMDB's own compacting copy leaves one meta page at transaction 0, which the startup
 * check would report as corruption.
 */
async function copyRecords(source: Environment, folder: string): Promise<void> {
  const { mapBytes, recordCount } = environmentStats(source);
  const target = openEnvironment(folder, mapBytes);
  try {
    const records = source.getRange()[Symbol.iterator]();
    let next = records.next();
    while (next.done !== true) {
      target.transactionSync(() => {
        for (let bytes = 0; next.done !== true && bytes < groupBytes; next = records.next()) {
          const { key, value } = next.value;
          target.putSync(key, value, { append: true });
          bytes += key.length + value.length;
        }
      });
    }
    const copied = environmentStats(target).recordCount;
    assert(copied === recordCount, 'the compacted copy has all records', { copied, recordCount });
  } finally {
    await target.close();
  }
}
