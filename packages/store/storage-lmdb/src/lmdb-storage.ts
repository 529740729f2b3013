import { stat } from 'node:fs/promises';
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
import { diskSpace, freeBytes } from './disk-space.ts';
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
import { KnownKeys } from './known-keys.ts';
import { LmdbReader } from './lmdb-reader.ts';
import type { OpenFolder } from './open-folder.ts';
import { encodeBatch, encodeCompressing, type EncodedBatch } from './record.ts';
import { Scrubber, type ScrubProgress } from './scrub.ts';
import { fitsOnDisk, Space } from './space.ts';
import { SpaceWatch } from './space-watch.ts';

export interface StorageStats {
  readonly recordCount: number;
  /** The bytes in use. The files are larger, because they also contain free space that will be reused. */
  readonly bytesUsed: number;
  readonly fileBytes: number;
  /**
   * The space on the disk and in free pages, or under the database's size limit, whichever is less. Null if the file system does not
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

/** The identity record is stored among the core's records, and is excluded from the record count. */
const ownRecordCount = 1;

/** Implements `Storage` directly on LMDB. `JournalStorage` uses it as the tree behind the journal. */
export class LmdbStorage implements FolderStorage {
  readonly identity: StorageIdentity;
  readonly folder: string;
  readonly space: Space;
  /** Called after each periodic measurement of the space. */
  onSpacePolled: () => void = () => {};
  readonly #parts: LmdbStorageParts;
  readonly #reader: LmdbReader;
  readonly #commits: GroupCommit<EncodedBatch>;
  readonly #spaceWatch: SpaceWatch;
  readonly #scrubber: Scrubber;
  /** The close function of each open view. All views must be closed before LMDB is. */
  readonly #openViews: Set<() => void> = new Set();
  /** True while a group commit is waiting for disk space. */
  #stalled = false;
  #reported = { full: false, isStalled: false };
  #closed: Promise<void> | null = null;

  constructor(parts: LmdbStorageParts) {
    this.#parts = parts;
    this.identity = parts.identity;
    this.folder = parts.folder;
    const knownKeys = new KnownKeys(parts.verified, () => environmentStats(parts.environment).recordCount);
    this.#reader = new LmdbReader(parts.environment, this.#onCorrupt, { knownKeys });
    this.#scrubber = new Scrubber(this.#reader, knownKeys, parts.verified.unreadFrom);
    this.space = new Space({ ...parts, onMeasured: () => this.#onMeasured() });
    this.#commits = new GroupCommit({
      commit: async (group) => {
        this.onWrite();
        await this.space.during(group, () => knownKeys.during(group, () => commitGroup(parts.environment, group)));
      },
      isOutOfSpace: (error, size) => this.#isOutOfSpace(error, size),
      mayFit: (size) => this.space.mayFit(size),
      onStalled: (stalled) => {
        this.#stalled = stalled;
        this.#reportFull();
      },
      limits: parts.groupCommitLimits,
    });
    this.#spaceWatch = new SpaceWatch({
      folder: parts.folder,
      pollMs: parts.spacePollMs,
      onFree: (free) => {
        this.space.measure(free);
        if (this.space.isTight || this.space.isFull || this.#stalled) this.#spaceWatch.wake();
        this.onSpacePolled();
      },
    });
    this.space.measure();
  }

  /** Keeps the polls of the free space frequent. The journal calls it for its own writes. */
  onWrite(): void {
    this.#spaceWatch.wake();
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
    const unpin = this.space.pinPages();
    const close = (): void => {
      unpin();
      if (this.#openViews.delete(close)) transaction.done();
    };
    this.#openViews.add(close);
    const reader = new LmdbReader(this.#parts.environment, this.#onCorrupt, { transaction });
    return { get: (key) => reader.get(key), scan: (range) => reader.scan(range), close };
  }

  /** Compresses values only if the directory's format allows it. */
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
    const disk = await diskSpace(this.folder);
    const { mapBytesMax } = this.#parts;
    return {
      space:
        disk === null || this.#closed !== null
          ? null
          : {
              freeBytes: this.space.availableBytes(disk.freeBytes),
              capacityBytes: Math.min(disk.capacityBytes, mapBytesMax),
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
      (number === errorNumber.eio && !fitsOnDisk(freeBytes(this.folder), size));
    return isFull && survivesFullDisk(error);
  }

  #onMeasured(): void {
    if (this.#stalled && !this.space.isFull) this.#commits.retryNow();
    this.#reportFull();
  }

  #reportFull(): void {
    const [full, isStalled] = [this.#stalled || this.space.isFull, this.#stalled];
    if (full === this.#reported.full && isStalled === this.#reported.isStalled) return;
    this.#reported = { full, isStalled };
    this.#parts.events.onFull(full, isStalled);
  }
}
