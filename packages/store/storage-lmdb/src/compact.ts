import { Buffer } from 'node:buffer';
import { chmodSync, mkdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { assert } from '@skerry/base';
import {
  compactionFolderName,
  dataFileName,
  environmentStats,
  errorNumber,
  errorNumberOf,
  openEnvironment,
  type Environment,
} from './environment.ts';
import { StorageOpenError } from './errors.ts';
import { syncFolder } from './identity.ts';
import { carryOverJournal } from './journal/carry-over.ts';
import { OutOfSpaceError } from './journal/disk.ts';
import { openFolder, type OpenFolder } from './open-folder.ts';
import { checkValue, type EncodedBatch } from './record.ts';
import { freeBytes } from './disk-space.ts';

/** The most disk space that one transaction may take. */
const groupBytesMax = 32 * 1_024 * 1_024;
/** Space that stays free for branch pages, the list of free pages and the new journal. */
const spareBytes = 256 * 1_024;

/** The size of the database file before and after compaction. */
export interface Compacted {
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

interface StoredRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Returns the free pages of a stopped node's database to the file system. LMDB reuses them but never shrinks its file, so the records
 * and the journal's writes are copied to a new file that replaces the old one atomically. The old file is never written, so a full disk
 * needs space only for the live data. Throws as `openStorage` does, or with the code `DISK_FULL`.
 */
export function compactFolder(folder: string): Promise<Compacted> {
  return openFolder({ folder, create: false }, async (opened) => {
    const path = join(opened.folder, dataFileName);
    const bytesBefore = statSync(path).size;
    await carryOverJournal(opened, (writes, beforeCommit) => replaceDatabase(opened, writes, beforeCommit));
    const bytesAfter = statSync(path).size;
    opened.unlock();
    return { bytesBefore, bytesAfter };
  }).catch((error: unknown) => {
    if (!isOutOfSpace(error, folder)) throw error;
    throw new StorageOpenError(
      'DISK_FULL',
      `${resolve(folder)} does not have enough disk space for a copy of its live data (skerry_storage_used_bytes): ` +
        `${freeBytes(folder) ?? 'too few'} bytes are free. Free some space, or compact a copy of the directory on a larger disk. No data was lost`,
    );
  });
}

async function replaceDatabase(
  { folder, environment }: OpenFolder,
  writes: EncodedBatch,
  beforeCommit: () => Promise<void>,
): Promise<void> {
  const aside = join(folder, compactionFolderName);
  // LMDB maps its lock file, which raises SIGBUS on a full disk.
  if (roomIn(folder) <= 0) throw new OutOfSpaceError('no space for a new database');
  mkdirSync(aside, { mode: 0o700 });
  try {
    const target = openEnvironment(aside, environmentStats(environment).mapBytes);
    try {
      appendAll(target, merged(checkedRecords(environment), writes), aside);
    } finally {
      await target.close();
    }
    await environment.close();
    chmodSync(join(aside, dataFileName), 0o600);
    await beforeCommit();
    renameSync(join(aside, dataFileName), join(folder, dataFileName));
    syncFolder(folder);
  } finally {
    rmSync(aside, { recursive: true, force: true });
  }
}

function* checkedRecords(environment: Environment): Generator<StoredRecord> {
  const { recordCount } = environmentStats(environment);
  let read = 0;
  for (const record of environment.getRange()) {
    checkValue(record.key, record.value);
    read++;
    yield record;
  }
  assert(read === recordCount, 'the compaction has read all records', { read, recordCount });
}

/** Applies `writes`, which are in key order too, to the records. */
function* merged(records: Iterator<StoredRecord>, { keys, values }: EncodedBatch): Generator<StoredRecord> {
  let next = records.next();
  for (const [index, key] of keys.entries()) {
    for (; next.done !== true && Buffer.compare(next.value.key, key) <= 0; next = records.next())
      if (!key.equals(next.value.key)) yield next.value;
    const value = values[index] ?? null;
    if (value !== null) yield { key, value };
  }
  for (; next.done !== true; next = records.next()) yield next.value;
}

/**
 * Copies the records one by one. LMDB's own compacting copy leaves one meta page at transaction 0, which the startup check would report
 * as corruption. Each transaction takes only what certainly fits, because LMDB does not survive every write to a full disk.
 */
function appendAll(target: Environment, records: Iterator<StoredRecord>, folder: string): void {
  let appended = 0;
  let next = records.next();
  while (next.done !== true) {
    let room = roomIn(folder);
    if (spaceFor(next.value) > room) throw new OutOfSpaceError('no space for the next record');
    const roomMin = room - groupBytesMax;
    target.transactionSync(() => {
      for (; next.done !== true && room > roomMin && spaceFor(next.value) <= room; next = records.next()) {
        target.putSync(next.value.key, next.value.value, { append: true });
        room -= spaceFor(next.value);
        appended++;
      }
    });
  }
  const { recordCount } = environmentStats(target);
  assert(appended === recordCount, 'the compacted copy has all records', { appended, recordCount });
}

/** A small record may leave half a page unused, and a large one less than a page. */
function spaceFor({ key, value }: StoredRecord): number {
  const bytes = key.length + value.length + 32;
  return bytes + Math.min(bytes, 64 * 1_024);
}

function roomIn(folder: string): number {
  return (freeBytes(folder) ?? Number.MAX_SAFE_INTEGER) - spareBytes;
}

/** LMDB reports a partial write as EIO, which happens if another program fills the disk meanwhile. */
function isOutOfSpace(error: unknown, folder: string): boolean {
  const { code } = error as NodeJS.ErrnoException;
  const number = errorNumberOf(error);
  if (error instanceof OutOfSpaceError || code === 'ENOSPC' || code === 'EDQUOT') return true;
  return (
    number === errorNumber.enospc ||
    number === errorNumber.edquot ||
    (number === errorNumber.eio && roomIn(folder) <= 0)
  );
}
