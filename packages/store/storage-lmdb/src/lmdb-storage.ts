import { stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type {
  Storage,
  StorageCorruptError,
  StorageEvents,
  StorageRange,
  StorageRecord,
  StorageView,
  StorageWrite,
} from '@skerry/replica';
import {
  commitGroup,
  dataFileName,
  environmentStats,
  errorNumber,
  errorNumberOf,
  survivesFullDisk,
} from './environment.ts';
import { GroupCommit, type GroupCommitLimits, type GroupSize } from './group-commit.ts';
import { formatVersion, type StorageIdentity } from './identity.ts';
import { encodeJournalState, type JournalState } from './journal/state.ts';
import { LmdbReader } from './lmdb-reader.ts';
import type { OpenFolder } from './open-folder.ts';
import { encodeBatch, encodeCompressing, type EncodedBatch } from './record.ts';
import { Scrubber, type ScrubProgress } from './scrub.ts';
import { freeBytes, SpaceWatch } from './space-watch.ts';

export interface StorageStats {
  readonly recordCount: number;
  /** The bytes in use. The files are larger, because they also contain free space that will be reused. */
  readonly bytesUsed: number;
  readonly fileBytes: number;
  /**
   * The space on the disk or under the database's size limit, whichever is less. Null if the file system does not
   * report it.
   */
  readonly space: { readonly freeBytes: number; readonly capacityBytes: number } | null;
  /** The size of the memory map. It uses address space, not physical memory. */
  readonly mapBytes: number;
  /** The size of the journal data that has not been checkpointed. That data is also held in memory. */
  readonly journalBytes: number;
  readonly syncCount: number;
  readonly lastSyncMs: number;
  readonly bytesWritten: number;
  readonly batchesWaiting: number;
}

/** The storage in an open data directory. */
export interface FolderStorage extends Storage {
  readonly identity: StorageIdentity;
  readonly folder: string;
  /**
   * Returns how long the oldest submit has waited for its sync, or 0 if none waits. It grows when the disk hangs or is
   * full.
   */
  pendingForMs(): number;
  stats(): Promise<StorageStats>;
  /**
   * Verifies records for up to about `budgetMs`, resuming where the previous call stopped. It is called repeatedly in
   * the background. As on any read, a corrupt record is reported to the storage events and throws an error.
   */
  scrub(options: { readonly budgetMs: number }): ScrubProgress;
}

export interface LmdbStorageParts extends OpenFolder {
  readonly events: StorageEvents;
  readonly reserveBytes: number;
  readonly spacePollMs: number;
  readonly groupCommitLimits: GroupCommitLimits;
}

/** The identity record is stored among the replica's records, and is excluded from the record count. */
const ownRecordCount = 1;

/**
 * A conservative estimate of the disk space that a group needs: twice its size, a leaf page and part of a branch page
 * per record, and an allowance for the free list. A group is committed only if that much is free, because LMDB does not
 * survive every write to a full disk (see {@link survivesFullDisk}).
 */
const spacePerByte = 2;
const spacePerRecord = 6 * 1_024;
const spacePerGroup = 256 * 1_024;

/** Implements `Storage` directly on LMDB. `JournalStorage` uses it as the tree behind the journal. */
export class LmdbStorage implements FolderStorage {
  readonly identity: StorageIdentity;
  readonly folder: string;
  readonly #parts: LmdbStorageParts;
  readonly #reader: LmdbReader;
  readonly #commits: GroupCommit<EncodedBatch>;
  readonly #spaceWatch: SpaceWatch;
  readonly #scrubber: Scrubber;
  /** The close function of each open view. All views must be closed before LMDB is. */
  readonly #openViews: Set<() => void> = new Set();
  /** True while a group commit is waiting for disk space. */
  #stalled = false;
  /** True if the free space, on the disk or below `mapBytesMax`, is less than the reserve. */
  #nearlyFull = false;
  #reportedFull = false;
  #closed: Promise<void> | null = null;

  constructor(parts: LmdbStorageParts) {
    this.#parts = parts;
    this.identity = parts.identity;
    this.folder = parts.folder;
    this.#reader = new LmdbReader(parts.environment, this.#onCorrupt, null);
    this.#scrubber = new Scrubber(this.#reader, parts.scrubFrom);
    this.#commits = new GroupCommit({
      commit: (group) => commitGroup(parts.environment, group),
      isOutOfSpace: (error, size) => this.#isOutOfSpace(error, size),
      mayFit: (size) => this.#mayFit(size),
      onStalled: (stalled) => {
        this.#stalled = stalled;
        this.#reportFull();
      },
      limits: parts.groupCommitLimits,
    });
    this.#spaceWatch = new SpaceWatch({
      folder: parts.folder,
      pollMs: parts.spacePollMs,
      onFree: (free) => this.#onFree(free),
    });
    const free = freeBytes(parts.folder);
    if (free !== null) this.#onFree(free);
  }

  get(key: string): Uint8Array | undefined {
    return this.#reader.get(key);
  }

  scan(range: StorageRange): Iterable<StorageRecord> {
    return this.#reader.scan(range);
  }

  view(): StorageView {
    // Views of the same snapshot share a reference-counted transaction, so each view must release it exactly once.
    const transaction = this.#parts.environment.useReadTransaction();
    const close = (): void => {
      if (this.#openViews.delete(close)) transaction.done();
    };
    this.#openViews.add(close);
    const reader = new LmdbReader(this.#parts.environment, this.#onCorrupt, transaction);
    return { get: (key) => reader.get(key), scan: (range) => reader.scan(range), close };
  }

  /** Compresses values only if the directory's format allows it. Version 0.1 does not open that format. */
  submit(batch: readonly StorageWrite[]): Promise<void> {
    const encode = this.identity.formatVersion === formatVersion ? encodeCompressing : encodeBatch;
    return this.#commits.submit(encode(batch));
  }

  /** Writes the journal state after all previously submitted batches. */
  writeJournalState(state: JournalState): Promise<void> {
    return this.#commits.submit(encodeJournalState(state));
  }

  pendingForMs(): number {
    return this.#commits.pendingForMs();
  }

  async stats(): Promise<StorageStats> {
    const { pageBytes, pagesUsed, recordCount, mapBytes } = environmentStats(this.#parts.environment);
    const { size } = await stat(join(this.folder, dataFileName));
    const disk = await statfs(this.folder).catch(() => null);
    const { mapBytesMax } = this.#parts;
    return {
      space: disk && {
        freeBytes: Math.max(0, Math.min(disk.bavail * disk.bsize, mapBytesMax - pagesUsed * pageBytes)),
        capacityBytes: Math.min(disk.blocks * disk.bsize, mapBytesMax),
      },
      recordCount: recordCount - ownRecordCount,
      bytesUsed: pagesUsed * pageBytes,
      fileBytes: size,
      mapBytes,
      journalBytes: 0,
      ...this.#commits.stats(),
    };
  }

  scrub(options: { readonly budgetMs: number }): ScrubProgress {
    return this.#scrubber.scrub(options.budgetMs);
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#spaceWatch.close();
    await this.#commits.close();
    for (const closeView of this.#openViews) closeView();
    await this.#parts.environment.close();
    this.#parts.unlock();
  }

  readonly #onCorrupt = (problem: StorageCorruptError): void => {
    this.#parts.events.onCorrupt(problem);
  };

  /**
   * Whether a commit failed for lack of space and can be retried. LMDB reports a partial write as EIO, which is typical
   * of the write that fills the disk, so EIO counts when the disk is full. This is safe even if the sync failed:
   * nothing refers to the transaction's pages yet, and the retry rewrites all of them.
   */
  #isOutOfSpace(error: unknown, size: GroupSize): boolean {
    const number = errorNumberOf(error);
    if (number === errorNumber.mapFull) return true;
    // If LMDB did not survive the error, this process must exit before it uses its possibly corrupted memory. After a
    // restart, it checks for free space first.
    const isFull =
      number === errorNumber.enospc ||
      number === errorNumber.edquot ||
      (number === errorNumber.eio && !this.#mayFit(size));
    return isFull && survivesFullDisk(error);
  }

  #mayFit({ bytes, records }: GroupSize): boolean {
    // Local file systems serve this call from memory, even while the disk hangs.
    const free = freeBytes(this.folder);
    return free === null || free >= spacePerGroup + bytes * spacePerByte + records * spacePerRecord;
  }

  #onFree(free: number): void {
    const { pageBytes, pagesUsed } = environmentStats(this.#parts.environment);
    const left = Math.min(free, this.#parts.mapBytesMax - pagesUsed * pageBytes);
    const { reserveBytes } = this.#parts;
    // Hysteresis: the condition clears only at 125% of the reserve, so that single writes do not make it flap.
    this.#nearlyFull = left < (this.#nearlyFull ? reserveBytes * 1.25 : reserveBytes);
    if (this.#stalled && !this.#nearlyFull) this.#commits.retryNow();
    this.#reportFull();
  }

  #reportFull(): void {
    const full = this.#stalled || this.#nearlyFull;
    if (full === this.#reportedFull) return;
    this.#reportedFull = full;
    this.#parts.events.onFull(full);
  }
}
