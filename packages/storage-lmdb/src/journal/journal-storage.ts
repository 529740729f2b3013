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
import { GroupCommit, type GroupCommitLimits } from '../group-commit.ts';
import type { StorageIdentity } from '../identity.ts';
import type { FolderStorage, StorageStats } from '../lmdb-storage.ts';
import { crc32 } from '../record.ts';
import type { ScrubProgress } from '../scrub.ts';
import { decodeJournalBatch, encodeJournalBatch, type JournalBatch } from './batch.ts';
import { OutOfSpaceError } from './disk.ts';
import { inOrder } from './in-order.ts';
import type { Journal, OpenJournal } from './journal.ts';
import { Overlay, type FullFile } from './overlay.ts';
import type { JournalState } from './state.ts';

/** The storage behind the journal. It must copy the values that are submitted, because their memory is reused. */
export interface Tree extends FolderStorage {
  /** After all that was submitted before. */
  writeJournalState(state: JournalState): Promise<void>;
}

export interface JournalStorageOptions extends OpenJournal {
  readonly tree: Tree;
  readonly limits: GroupCommitLimits;
  /** The disk has no room for the journal, or has it again. */
  readonly onFull: (full: boolean) => void;
  /** A checkpoint has failed for good. */
  readonly onFailed: (failure: StorageFailedError) => void;
}

/** The state of the journal lies among the tree's records. */
const ownRecordCount = 1;
/** Larger commits take longer, and all that is in them waits. */
const groupBytesMax = 1_024 * 1_024;
/**
 * A full file stays behind until another one is full, too: what is overwritten or deleted meanwhile, such as most of what the
 * replica notes for itself, never gets to the tree.
 */
const fullKept = 1;
/** So many may wait for the tree, all of them in memory; what is submitted then waits, too. */
const fullMax = 4;
/** What the event loop prepares for the tree in one turn: a millisecond or two, and some 5 ms where all of it is compressed. */
const sliceRecordsMax = 512;
const sliceBytesMax = 512 * 1_024;
/** So many are handed to the tree's thread before it is waited for. The journal shares the disk, and clients wait for that. */
const slicesAtOnce = 4;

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
  /** Null: no checkpoint is under way. */
  #carrying: Promise<void> | null = null;
  #treeFailure: StorageFailedError | null = null;
  #closing = false;
  #closed: Promise<void> | null = null;

  /** No closure here may name `found`: it would keep those files in memory for good. */
  constructor({ found, ...options }: JournalStorageOptions) {
    this.identity = options.tree.identity;
    this.folder = options.tree.folder;
    this.#tree = options.tree;
    this.#journal = options.journal;
    this.#onFailed = options.onFailed;
    this.#overlay = new Overlay(options.journal.fileBytes);
    for (const { file, batches } of found)
      for (const content of batches) this.#overlay.add(decodeJournalBatch(content), file);
    this.#reader = this.#overlay.over(options.tree);
    this.#commits = new GroupCommit({
      commit: (group) => this.#commit(group),
      isOutOfSpace: (error) => error instanceof OutOfSpaceError,
      mayFit: () => !this.#isBehind,
      // Where the tree is behind, it says itself whether that is for want of space.
      onStalled: (stalled) => options.onFull(stalled && !this.#isBehind),
      limits: { ...options.limits, groupBytesMax: Math.min(groupBytesMax, options.limits.groupBytesMax) },
    });
    this.#carry();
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

  /** Records are those of the tree. */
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

  /** What the tree lacks stays in the journal: nothing here waits for space. */
  async #close(): Promise<void> {
    this.#closing = true;
    await this.#commits.close();
    await this.#journal.close();
    await this.#tree.close();
    await this.#carrying;
  }

  get #isBehind(): boolean {
    return this.#overlay.fullCount >= fullMax && this.#treeFailure === null && !this.#closing;
  }

  async #commit(group: readonly JournalBatch[]): Promise<void> {
    if (this.#treeFailure !== null) throw this.#treeFailure;
    if (group.every(({ bytes }) => bytes === 0)) return;
    const file = await this.#journal.append(group.map(({ content }) => content));
    for (const batch of group) this.#overlay.add(batch, file);
    this.#carry();
  }

  #carry(): void {
    if (this.#closing || this.#overlay.fullCount <= fullKept) return;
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
    while (this.#overlay.fullCount > fullKept) {
      const full = this.#overlay.oldestFull() as FullFile;
      let count = 0;
      for await (const writes of slicesOf(full)) {
        if (this.#closing) return;
        // The tree takes them in order, and after a failure none: waiting for a later one tells of all before it.
        const written = this.#tree.submit(writes);
        await (++count % slicesAtOnce === 0 ? written : Promise.race([written, nextTurn()]));
      }
      await this.#tree.writeJournalState({ ...this.#journal.state, first: full.file + 1 });
      this.#overlay.dropOldest();
      this.#commits.retryNow();
      await this.#journal.free(full.file);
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
