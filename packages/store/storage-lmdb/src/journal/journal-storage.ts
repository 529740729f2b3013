import { randomInt } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  StorageFailedError,
  type StorageRange,
  type StorageReader,
  type StorageRecord,
  type StorageView,
  type StorageWrite,
} from '@skerry/replica';
import type { FolderWatch } from '../folder-watch.ts';
import { GroupCommit, type GroupCommitLimits } from '../group-commit.ts';
import type { StorageIdentity } from '../identity.ts';
import type { FolderStorage, StorageStats } from '../lmdb-storage.ts';
import { crc32 } from '../record.ts';
import type { ScrubProgress } from '../scrub.ts';
import type { Space } from '../space.ts';
import { decodeJournalBatch, encodeJournalBatch, type JournalBatch } from './batch.ts';
import { OutOfSpaceError } from './disk.ts';
import { inOrder } from './in-order.ts';
import type { Journal, OpenJournal } from './journal.ts';
import { Overlay, type FullFile } from './overlay.ts';
import type { JournalState } from './state.ts';

/**
 * The B+ tree storage (LMDB) behind the journal. It must copy the values that are submitted, because their memory is
 * reused.
 */
export interface Tree extends FolderStorage {
  /** Writes the journal state after all previously submitted batches. */
  writeJournalState(state: JournalState): Promise<void>;
}

export interface JournalStorageOptions extends OpenJournal {
  readonly tree: Tree;
  readonly limits: GroupCommitLimits;
  /** Called with true when the disk has no space for the journal, and with false when it has space again. */
  readonly onFull: (full: boolean) => void;
  /** Called with true when submits wait, for space or for a checkpoint, and with false when they continue. */
  readonly onWaiting?: (isWaiting: boolean) => void;
  /** Default: none, for a tree whose space is not limited. */
  readonly space?: Space;
  /** Holds back acknowledgments while the files may be lost. Default: none, for a journal that is not in a directory. */
  readonly watch?: FolderWatch;
  /** Called before each write to the journal. */
  readonly onWrite?: () => void;
  /** Called when a checkpoint fails permanently. */
  readonly onFailed: (failure: StorageFailedError) => void;
}

/** The journal state is one of the tree's records, and is excluded from the record count. */
const ownRecordCount = 1;
/** Limits the size of a commit, because every batch in it waits for the whole write. */
const groupBytesMax = 1_024 * 1_024;
/**
 * A full file is checkpointed only when the next one is also full. Records that are overwritten or deleted in the
 * meantime, such as most of the core's bookkeeping, then never reach the tree.
 */
const fullKept = 1;
/** The limit on full files that wait in memory for a checkpoint. At the limit, new submits wait too. */
const fullMax = 4;
/** The same limit on a full disk, where further files would take the space that the checkpoint needs. */
const fullMaxOnReserve = 2;
/** Limits the checkpoint work per event-loop iteration to 1 or 2 ms, or about 5 ms if every value is compressed. */
const sliceRecordsMax = 512;
const sliceBytesMax = 512 * 1_024;
/**
 * The checkpoint waits after submitting this many slices to the tree, so that it does not take the disk away from the
 * journal, for which clients are waiting.
 */
const slicesAtOnce = 4;
/** A fast writer could use up the reserve between two polls, so the space is also measured after this many bytes. */
const measureEveryBytes = 256 * 1_024;
/** A disk with more room is measured only after the spare space divided by this. */
const spareShare = 256;
/**
 * An early checkpoint writes a whole new file. It follows this many bytes at the next poll, and fewer bytes only after
 * some polls, because renewals keep writing a little.
 */
const earlyCheckpointBytes = 32 * 1_024;
const earlyCheckpointPolls = 4;

/**
 * Implements `Storage` with a journal (write-ahead log) in front of the LMDB tree. A batch is durable once it is in the
 * journal, which takes one write and one sync. An in-memory overlay serves the records that the tree lacks. As journal
 * files fill up, a checkpoint writes the oldest file's records to the tree, except those that later files overwrite,
 * and then deletes the file.
 *
 * Only full files are checkpointed, so each of their records is followed by a synced record. If the newest record is
 * corrupted and mistaken for a torn write, the tree therefore contains no part of it, and no partial earlier batch.
 */
export class JournalStorage implements FolderStorage {
  readonly identity: StorageIdentity;
  readonly folder: string;
  readonly crc32: typeof crc32 = crc32;
  readonly hashSeed: number = randomInt(2 ** 32) | 0;
  readonly #tree: Tree;
  readonly #journal: Journal;
  readonly #overlay: Overlay;
  readonly #reader: StorageReader;
  readonly #commits: GroupCommit<JournalBatch>;
  readonly #onFailed: JournalStorageOptions['onFailed'];
  readonly #onWrite: JournalStorageOptions['onWrite'];
  readonly #watch: FolderWatch | undefined;
  /** The running checkpoint, or null if there is none. */
  #carrying: Promise<void> | null = null;
  readonly #space: Space | undefined;
  #unmeasuredBytes = 0;
  /** The polls that have found the disk full and unsaved writes in the journal, since the last early checkpoint. */
  #fullPolls = 0;
  /** The progress of ending the current file for an early checkpoint. */
  #earlyEnd: 'none' | 'preparing' | 'due' = 'none';
  #treeFailure: StorageFailedError | null = null;
  #closing = false;
  #closed: Promise<void> | null = null;

  /**
   * No closure in this constructor may capture `found`, because that would keep the files' contents in memory forever.
   */
  constructor({ found, ...options }: JournalStorageOptions) {
    this.identity = options.tree.identity;
    this.folder = options.tree.folder;
    this.#tree = options.tree;
    this.#journal = options.journal;
    this.#onFailed = options.onFailed;
    this.#watch = options.watch;
    this.#overlay = new Overlay(options.journal.fileBytes);
    for (const { file, batches } of found)
      for (const content of batches) this.#overlay.add(decodeJournalBatch(content), file);
    this.#reader = this.#overlay.over(options.tree);
    this.#commits = new GroupCommit({
      commit: (group) => this.#commit(group),
      isOutOfSpace: (error) => {
        // A running checkpoint is about to free a file. If it cannot, the tree itself reports the full disk.
        if (error instanceof OutOfSpaceError) options.onFull(this.#carrying === null);
        return error instanceof OutOfSpaceError;
      },
      mayFit: () => !this.#isBehind,
      onStalled: (stalled) => {
        if (!stalled) options.onFull(false);
        options.onWaiting?.(stalled);
      },
      limits: { ...options.limits, groupBytesMax: Math.min(groupBytesMax, options.limits.groupBytesMax) },
    });
    this.#onWrite = options.onWrite;
    this.#space = options.space;
    if (this.#space !== undefined) {
      this.#space.journalUse = () => ({
        surplusBytes: this.#journal.bytes - 2 * this.#journal.fileBytes,
        pendingBytes: this.#overlay.bytes,
      });
      this.#space.measure();
    }
    this.#carry();
  }

  get reserveBytes(): number | undefined {
    return this.#space?.reserveBytes;
  }

  get spareBytes(): number | undefined {
    return this.#space?.spareBytes;
  }

  get isReserveLow(): boolean {
    return this.#space?.isReserveLow === true;
  }

  /**
   * Call it periodically. A delete frees pages only at its checkpoint, and a node with a full disk writes too little to
   * reach one. This method therefore ends the current file early.
   */
  reclaimSpace(): void {
    this.#carry();
    const { bytes } = this.#overlay;
    if (this.#space?.isFull !== true || bytes === 0) return;
    if (++this.#fullPolls >= earlyCheckpointPolls || bytes >= earlyCheckpointBytes) this.#endFileEarly();
  }

  #endFileEarly(): void {
    if (this.#carrying !== null || this.#earlyEnd !== 'none') return;
    this.#fullPolls = 0;
    this.#earlyEnd = 'preparing';
    void this.#journal.prepareNext().then((isPrepared) => {
      this.#earlyEnd = isPrepared ? 'due' : 'none';
      // The empty batch starts the next file even on an idle node. A failure reaches the next real submit.
      if (isPrepared) this.submit([]).catch(() => {});
    });
  }

  get(key: string): Uint8Array | undefined {
    return this.#reader.get(key);
  }

  scan(range: StorageRange): Iterable<StorageRecord> {
    return this.#reader.scan(range);
  }

  view(): StorageView {
    const view = this.#tree.view();
    const reader = this.#overlay.viewOver(view);
    return { get: (key) => reader.get(key), scan: (range) => reader.scan(range), close: () => view.close() };
  }

  submit(batch: readonly StorageWrite[]): Promise<void> {
    return this.#commits.submit(encodeJournalBatch(batch));
  }

  pendingForMs(): number {
    return this.#commits.pendingForMs();
  }

  /** The record count includes only the records that have been checkpointed into the tree. */
  async stats(): Promise<StorageStats> {
    const tree = await this.#tree.stats();
    const journalBytes = this.#overlay.bytes;
    return {
      ...tree,
      recordCount: tree.recordCount - ownRecordCount,
      bytesUsed: tree.bytesUsed + journalBytes,
      fileBytes: tree.fileBytes + this.#journal.bytes,
      journalBytes,
      ...this.#commits.stats(),
    };
  }

  scrub(options: { readonly budgetMs: number }): ScrubProgress {
    return this.#tree.scrub(options);
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /** Closing does not checkpoint, so it never waits for disk space. Records that the tree lacks stay in the journal. */
  async #close(): Promise<void> {
    this.#closing = true;
    await this.#commits.close();
    this.#watch?.close();
    await this.#journal.close();
    await this.#tree.close();
    await this.#carrying;
  }

  get #isBehind(): boolean {
    const countMax = this.#space?.isFull === true ? fullMaxOnReserve : fullMax;
    return this.#overlay.fullCount >= countMax && this.#treeFailure === null && !this.#closing;
  }

  async #commit(group: readonly JournalBatch[]): Promise<void> {
    if (this.#treeFailure !== null) throw this.#treeFailure;
    const endsFile = this.#earlyEnd === 'due';
    if (!endsFile && group.every(({ bytes }) => bytes === 0)) return;
    this.#onWrite?.();
    const contents = group.map(({ content }) => content);
    const savesSpace = this.#space?.isTight === true;
    // A further file could take the space that the running checkpoint needs, and only that checkpoint frees a file.
    const mayAddFile = !savesSpace || this.#carrying === null || this.#closing;
    const file = await this.#journal.append(contents, { endsFile, savesSpace, mayAddFile });
    if (endsFile) this.#earlyEnd = 'none';
    if (this.#watch?.isConfirmed === false) await this.#watch.confirm();
    for (const batch of group) {
      this.#overlay.add(batch, file);
      this.#unmeasuredBytes += batch.bytes;
    }
    if (this.#unmeasuredBytes >= Math.max(measureEveryBytes, (this.#space?.spareBytes ?? 0) / spareShare))
      this.#measure();
    this.#carry();
  }

  #measure(): void {
    this.#unmeasuredBytes = 0;
    if (this.#closing) return;
    this.#space?.measure();
    if (this.#space?.needsCheckpoint === true && !this.#isCheckpointDue) this.#endFileEarly();
  }

  get #isCheckpointDue(): boolean {
    return this.#overlay.fullCount > (this.#space?.isTight === true ? 0 : fullKept);
  }

  #carry(): void {
    if (this.#closing || !this.#isCheckpointDue) return;
    this.#carrying ??= this.#carryFull()
      .catch((error: unknown) => {
        if (this.#closing) return;
        this.#treeFailure = new StorageFailedError(`a checkpoint failed: ${(error as Error).message}`, {
          cause: error,
        });
        this.#onFailed(this.#treeFailure);
      })
      .then(() => {
        this.#carrying = null;
        this.#commits.retryNow();
      });
  }

  /**
   * Checkpoints the oldest full files. If it is interrupted, the tree has a mix of older and newer values. The newer
   * values come from journal files that still exist, so replaying those files over the tree gives the correct state.
   */
  async #carryFull(): Promise<void> {
    while (this.#isCheckpointDue) {
      const full = this.#overlay.oldestFull() as FullFile;
      let count = 0;
      for await (const writes of slicesOf(full)) {
        if (this.#closing) return;
        // The tree commits in order and stops at the first failure, so awaiting one slice covers all earlier ones.
        const written = this.#tree.submit(writes);
        await (++count % slicesAtOnce === 0 ? written : Promise.race([written, nextTurn()]));
      }
      await this.#tree.writeJournalState({ ...this.#journal.state, first: full.file + 1 });
      this.#overlay.dropOldest();
      this.#commits.retryNow();
      await this.#journal.free(full.file);
      this.#measure();
    }
  }
}

async function* slicesOf(full: FullFile): AsyncIterable<readonly StorageWrite[]> {
  const keys = await inOrder(full.keys());
  let writes: StorageWrite[] = [];
  let bytes = 0;
  for (let next = keys.next(); next.done !== true; next = keys.next()) {
    const write = full.write(next.value);
    writes.push(write);
    bytes += write.value?.length ?? 0;
    if (writes.length < sliceRecordsMax && bytes < sliceBytesMax) continue;
    yield writes;
    writes = [];
    bytes = 0;
  }
  yield writes;
}
