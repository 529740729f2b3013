import { assert } from '@skerry/base';
import { entryBytes } from './entry-bytes.ts';
import { EntryDeque } from './entry-deque.ts';
import { PersistQueue } from './persist-queue.ts';
import { logIndex, type Entry, type LogIndex, type LogReader, type SnapshotMeta, type Term } from './types.ts';

export interface RaftLogOptions {
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly entriesCachedBytesMax: number;
}

/**
 * This node's view of the Raft log. It combines the durable entries (read through the caller's `LogReader`), the
 * entries that are being persisted, and the entries that have not been emitted for persisting yet.
 *
 * `handed` is the last index emitted in a `Persist`, and `delivered` is the last index emitted as committed.
 * Invariants:
 * 1. base <= applied <= delivered <= commit <= lastIndex
 * 2. durable <= handed <= lastIndex
 * 3. Every entry beyond `durable` is in the cache, and the reader is used only for entries before the cache.
 */
export class RaftLog {
  /**
   * The outstanding disk writes. The log owns them because a truncation reduces what their completion makes durable.
   */
  readonly persists: PersistQueue = new PersistQueue();
  readonly #reader: LogReader;
  readonly #cachedBytesMax: number;
  /** The tail of the log: all entries that are not yet durable, preceded by recent durable ones. */
  readonly #cache: EntryDeque;
  /** The index just before the first available entry. `#baseTerm` is the term at that index. */
  #base: LogIndex;
  #baseTerm: Term;
  #handed: LogIndex;
  #durable: LogIndex;
  #commit: LogIndex;
  #delivered: LogIndex;
  #applied: LogIndex;
  /** The batches that were emitted as committed but not yet reported as applied, as a map from last index to bytes. */
  readonly #applying = new Map<LogIndex, number>();
  #applyingBytes = 0;
  /** A snapshot that was received from the leader and has not been emitted in a `Persist` yet. */
  #snapshotNext: SnapshotMeta | null = null;
  /** True while a received snapshot is not yet durable. Committed entries that follow it are held back until then. */
  #snapshotInstalling = false;

  constructor(reader: LogReader, options: RaftLogOptions) {
    this.#reader = reader;
    this.#cachedBytesMax = options.entriesCachedBytesMax;
    this.#base = logIndex(reader.firstIndex() - 1);
    const baseTerm = this.#base === 0 ? (0 as Term) : reader.term(this.#base);
    assert(baseTerm !== undefined, 'the log reader does not know the term of its snapshot', { base: this.#base });
    this.#baseTerm = baseTerm;
    const last = logIndex(Math.max(reader.lastIndex(), this.#base));
    this.#cache = new EntryDeque(logIndex(last + 1));
    this.#handed = last;
    this.#durable = last;
    this.#applied = options.applied;
    this.#delivered = options.applied;
    this.#commit = logIndex(Math.max(options.commit, options.applied));
    assert(this.#base <= this.#applied && this.#commit <= last, 'restored log does not reach from applied to commit', {
      base: this.#base,
      applied: this.#applied,
      commit: this.#commit,
      last,
    });
  }

  get firstIndex(): LogIndex {
    return (this.#base + 1) as LogIndex;
  }

  get lastIndex(): LogIndex {
    return (this.#cache.end - 1) as LogIndex;
  }

  get lastTerm(): Term {
    return this.termAt(this.lastIndex);
  }

  get commit(): LogIndex {
    return this.#commit;
  }

  /** The last index that was emitted in `Output.committed`. */
  get delivered(): LogIndex {
    return this.#delivered;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  get durable(): LogIndex {
    return this.#durable;
  }

  get snapshotInstalling(): boolean {
    return this.#snapshotInstalling;
  }

  /** True if entries or a snapshot have yet to be emitted in a `Persist`. */
  get persistDue(): boolean {
    return this.#handed < this.lastIndex || this.#snapshotNext !== null;
  }

  /** Returns the term at `index`, or undefined if that entry was compacted or is beyond the end of the log. */
  term(index: LogIndex): Term | undefined {
    if (index >= this.#cache.first && index < this.#cache.end) return this.#cache.at(index).term;
    if (index === this.#base) return this.#baseTerm;
    if (index < this.#base || index >= this.#cache.end) return undefined;
    return this.#reader.term(index);
  }

  /** The term at an index that must be available. */
  termAt(index: LogIndex): Term {
    const found = this.term(index);
    assert(found !== undefined, 'no term for a log index', { index, base: this.#base, end: this.#cache.end });
    return found;
  }

  /** Section 5.4.1: is a log that ends in (index, term) at least as up-to-date as this one? */
  isUpToDate(index: LogIndex, term: Term): boolean {
    const lastTerm = this.lastTerm;
    return term > lastTerm || (term === lastTerm && index >= this.lastIndex);
  }

  /**
   * Returns the last index between `from` and `index` whose term is at most `term`, or null if there is none. Terms
   * never decrease along a log, so a binary search finds it. After a rejected append, both the leader and the follower
   * use it to skip a whole term at a time (end of section 5.3).
   */
  lastIndexAtTerm(term: Term, from: LogIndex, index: LogIndex): LogIndex | null {
    let low = from - 1;
    let high: number = index;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.termAt(middle as LogIndex) <= term) low = middle;
      else high = middle - 1;
    }
    return low < from ? null : (low as LogIndex);
  }

  /** Appends an entry that this node proposed as leader. */
  append(entry: Entry): void {
    this.#cache.push(entry);
  }

  /**
   * Appends entries from the leader, which must follow a position where both logs match. Entries that are already
   * present are kept. The first conflicting entry and all that follow it are replaced (section 5.3).
   */
  appendFromLeader(entries: readonly Entry[]): void {
    let i = 0;
    while (i < entries.length) {
      const entry = entries[i] as Entry;
      if (this.term(entry.index) !== entry.term) break;
      i++;
    }
    if (i === entries.length) return;
    const from = (entries[i] as Entry).index;
    if (from <= this.lastIndex) this.#truncateFrom(from);
    for (; i < entries.length; i++) this.#cache.push(entries[i] as Entry);
  }

  /** Returns the entries from `from` up to `toExclusive`, limited to `bytesMax`. It always returns at least one. */
  entries(from: LogIndex, toExclusive: LogIndex, bytesMax: number): Entry[] {
    assert(from > this.#base && from < toExclusive && toExclusive <= this.#cache.end, 'entries are not available', {
      from,
      toExclusive,
      base: this.#base,
      end: this.#cache.end,
    });
    const cachedFrom = this.#cache.first;
    if (from < cachedFrom) {
      const read = this.#reader.entries(from, Math.min(toExclusive, cachedFrom) as LogIndex, bytesMax);
      assert(read[0]?.index === from, 'the log reader lost an entry', { from, got: read[0]?.index });
      if (from + read.length < cachedFrom) return read;
      return this.#addCached(read, toExclusive, bytesMax);
    }
    const found = [this.#cache.at(from)];
    return this.#addCached(found, toExclusive, bytesMax);
  }

  /** Extends `found`, which is not empty, from the cache. */
  #addCached(found: Entry[], toExclusive: LogIndex, bytesMax: number): Entry[] {
    let bytes = 0;
    for (const entry of found) bytes += entryBytes(entry);
    for (
      let index = ((found.at(-1) as Entry).index + 1) as LogIndex;
      index < toExclusive;
      index = (index + 1) as LogIndex
    ) {
      const entry = this.#cache.at(index);
      bytes += entryBytes(entry);
      if (bytes > bytesMax) break;
      found.push(entry);
    }
    return found;
  }

  /** Advances the commit index, which never decreases. Returns true if it changed. */
  commitTo(index: LogIndex): boolean {
    if (index <= this.#commit) return false;
    assert(index <= this.lastIndex, 'committed beyond the log: was it truncated or lost?', {
      index,
      last: this.lastIndex,
    });
    this.#commit = index;
    return true;
  }

  /** True if committed entries can be emitted now. */
  deliverable(bytesMax: number): boolean {
    return (
      this.#delivered < this.#commit &&
      !this.#snapshotInstalling &&
      (this.#applyingBytes === 0 || this.#applyingBytes < bytesMax)
    );
  }

  /** Returns the next batch of committed entries and marks it as delivered. A configuration entry ends the batch. */
  deliver(bytesMax: number): Entry[] {
    if (!this.deliverable(bytesMax)) return [];
    const batch = this.entries(logIndex(this.#delivered + 1), logIndex(this.#commit + 1), bytesMax);
    const config = batch.findIndex((entry) => entry.kind === 'config');
    if (config !== -1) batch.length = config + 1;
    let bytes = 0;
    for (const entry of batch) bytes += entryBytes(entry);
    this.#delivered = (batch.at(-1) as Entry).index;
    this.#applying.set(this.#delivered, bytes);
    this.#applyingBytes += bytes;
    return batch;
  }

  /** True if a configuration change is committed but has not taken effect yet. */
  configUndelivered(): boolean {
    let from = logIndex(this.#delivered + 1);
    while (from <= this.#commit) {
      const batch = this.entries(from, logIndex(this.#commit + 1), 1 << 20);
      if (batch.some((entry) => entry.kind === 'config')) return true;
      from = logIndex(from + batch.length);
    }
    return false;
  }

  appliedTo(index: LogIndex): void {
    assert(index <= this.#delivered, 'applied an entry that was never emitted', { index, delivered: this.#delivered });
    if (index <= this.#applied) return;
    this.#applied = index;
    for (const [last, bytes] of this.#applying) {
      if (last > index) break;
      this.#applying.delete(last);
      this.#applyingBytes -= bytes;
    }
  }

  /** Records that the caller has compacted the stored log up to `index`. */
  compactTo(index: LogIndex): void {
    assert(index <= this.#applied, 'compacted beyond applied', { index, applied: this.#applied });
    if (index <= this.#base) return;
    this.#baseTerm = this.termAt(index);
    this.#base = index;
    while (this.#cache.count > 0 && this.#cache.first <= index) this.#cache.shift();
  }

  /** Discards the whole log and restarts it from `snapshot`. */
  resetTo(snapshot: SnapshotMeta): void {
    assert(snapshot.index > this.#commit, 'snapshot is behind commit', { index: snapshot.index, commit: this.#commit });
    this.persists.replacedFrom(logIndex(1));
    this.#cache.reset(logIndex(snapshot.index + 1));
    this.#base = snapshot.index;
    this.#baseTerm = snapshot.term;
    this.#handed = snapshot.index;
    this.#durable = 0 as LogIndex;
    this.#commit = snapshot.index;
    this.#delivered = snapshot.index;
    this.#applying.clear();
    this.#applyingBytes = 0;
    this.#snapshotNext = snapshot;
    this.#snapshotInstalling = true;
  }

  /** Returns the entries and the snapshot to persist next, and marks them as emitted. */
  handOut(): { entries: Entry[]; snapshot: SnapshotMeta | null } {
    const snapshot = this.#snapshotNext;
    this.#snapshotNext = null;
    const entries =
      this.#handed < this.lastIndex ? this.entries(logIndex(this.#handed + 1), this.#cache.end, Infinity) : [];
    this.#handed = this.lastIndex;
    return { entries, snapshot };
  }

  /** Records that the log is durable up to `index`. `snapshot` is true if the completed write installed a snapshot. */
  durableTo(index: LogIndex, snapshot: boolean): void {
    if (snapshot && index > 0) {
      this.#snapshotInstalling = false;
      this.#applied = this.#delivered;
    }
    if (index > this.#durable) this.#durable = index;
    while (this.#cache.count > 0 && this.#cache.bytes > this.#cachedBytesMax && this.#cache.first <= this.#durable)
      this.#cache.shift();
  }

  /** Returns the caller's latest snapshot, or null if there is none or the log has been compacted beyond it. */
  snapshot(): SnapshotMeta | null {
    const meta = this.#reader.snapshot();
    return meta === null || meta.index < this.#base ? null : meta;
  }

  #truncateFrom(index: LogIndex): void {
    assert(index > this.#commit, 'a committed entry would be replaced', { index, commit: this.#commit });
    this.persists.replacedFrom(index);
    this.#cache.truncateFrom(index);
    if (this.#handed >= index) this.#handed = (index - 1) as LogIndex;
    if (this.#durable >= index) this.#durable = (index - 1) as LogIndex;
  }
}
