import { statSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { open, type RootDatabase } from 'lmdb';
import type { EncodedBatch } from './record.ts';

/** The LMDB environment of a data directory. Keys and values are bytes, and LMDB orders keys bytewise. */
export type Environment = RootDatabase<Uint8Array, Uint8Array>;

export const dataFileName = 'data.mdb';
/** LMDB keeps a kernel lock on this file in every process that has the database open. */
export const lmdbLockFileName = 'data.mdb-lock';
/** Holds the copy that a compaction writes, until that replaces the data file. */
export const compactionFolderName = 'data.mdb-compaction';

/** Views that can be open at once; LMDB refuses more (MDB_READERS_FULL). */
const viewsMax = 1_024;

/**
 * Opens the LMDB environment. Three options matter when faults occur:
 * - `overlappingSync` is off. Otherwise a write whose sync failed with EIO would stay readable.
 * - `safeRestore` is on. Otherwise a power failure could lose acknowledged batches or cause SIGBUS.
 * - `useWritemap` is off. Otherwise a full disk would cause SIGBUS.
 */
export function openEnvironment(folder: string, mapBytes: number): Environment {
  const path = join(folder, dataFileName);
  // lmdb-js documents these options, but its type declarations lack them.
  const undeclared = { safeRestore: true, noReadAhead: exceedsMemory(path) };
  return open<Uint8Array, Uint8Array>({
    path,
    noSubdir: true,
    maxDbs: 1,
    maxReaders: viewsMax,
    mapSize: mapBytes,
    remapChunks: false,
    overlappingSync: false,
    ...undeclared,
    useWritemap: false,
    // LMDB's LZ4 would decompress a record before its checksum is verified. Skerry uses compression.ts instead.
    compression: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    // Each group commit is one explicit batch. The implicit batches that lmdb-js creates per event-loop iteration have
    // an internal promise that cannot be caught, so every failed commit would cause an unhandled rejection.
    eventTurnBatching: false,
  });
}

/**
 * Decides whether to disable readahead. On a page fault, the kernel reads up to a few hundred nearby pages. That warms
 * the cache for a file that fits in memory, but for a larger file it evicts the pages of hot keys.
 */
function exceedsMemory(path: string): boolean {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > memoryBytes;
}

/** Error numbers of LMDB and of the system, as lmdb-js reports them in `code`. */
export const errorNumber = { eio: 5, enospc: 28, edquot: 122, mapFull: -30_792 } as const;

/** Returns the numeric code of an lmdb-js error, or null if it has none. */
export function errorNumberOf(error: unknown): number | null {
  const code = (error as { readonly code?: unknown } | null)?.code;
  return typeof code === 'number' ? code : null;
}

/**
 * Whether LMDB is still usable after a write failed for lack of disk space. If its message names no data page, the meta page may
 * have failed. LMDB then rejects all further transactions (MDB_PANIC), and the next one never completes in lmdb-js.
 */
export function survivesFullDisk(error: unknown): boolean {
  // LMDB reports a partial write as a bare EIO.
  return (error as Error).message.includes('Attempting to write page at') || errorNumberOf(error) === errorNumber.eio;
}

/**
 * Writes the batches in one transaction and resolves after the sync. On failure, the error carries LMDB's numeric code.
 */
export async function commitGroup(environment: Environment, group: readonly EncodedBatch[]): Promise<void> {
  if (group.every((batch) => batch.keys.length === 0)) return;
  try {
    await environment.batch(() => {
      for (const batch of group) enqueue(environment, batch);
    });
  } catch (error) {
    // lmdb-js rejects each write with a generic error. Shortly afterwards, it rejects the shared promise `commitError`
    // with the real cause. Without this await, that would be an unhandled rejection.
    await (error as { readonly commitError?: Promise<never> }).commitError;
    throw error;
  }
}

function enqueue(environment: Environment, { keys, values }: EncodedBatch): void {
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i] as Uint8Array;
    const value = values[i] as Uint8Array | null;
    if (value === null) void environment.remove(key);
    else void environment.put(key, value);
  }
}

export interface EnvironmentStats {
  readonly pageBytes: number;
  readonly recordCount: number;
  /** Pages in use by the tree, without those that are free for reuse. */
  readonly pagesUsed: number;
  readonly lastPage: number;
  readonly lastTransaction: number;
  readonly mapBytes: number;
}

export function environmentStats(environment: Environment): EnvironmentStats {
  const stats = environment.getStats() as {
    readonly pageSize: number;
    readonly entryCount: number;
    readonly treeBranchPageCount: number;
    readonly treeLeafPageCount: number;
    readonly overflowPages: number;
    readonly lastPageNumber: number;
    readonly lastTxnId: number;
    readonly mapSize: number;
  };
  return {
    pageBytes: stats.pageSize,
    recordCount: stats.entryCount,
    pagesUsed: stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages,
    lastPage: stats.lastPageNumber,
    lastTransaction: stats.lastTxnId,
    mapBytes: stats.mapSize,
  };
}
