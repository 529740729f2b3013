import { assert, ByteReader, ByteWriter, crc32, Slab, type PartitionId } from '@skerry/base';
import {
  decodeEntry,
  decodeHardState,
  encodeEntry,
  encodeHardState,
  logIndex,
  term,
  type Entry,
  type HardState,
  type LogIndex,
  type LogReader,
  type SnapshotMeta,
  type Term,
} from '@skerry/raft';
import { raftKeys, type RaftKeys } from '../store/keys.ts';
import { StorageCorruptError } from '../ports/storage.ts';
import type { StagedStore } from '../store/staged-store.ts';

/** Each record begins with its hash-chain value, big-endian. */
const chainBytes = 4;
/** Small records are encoded directly into this shared memory, which saves a copy. */
const slab = new Slab();

/** The start of the log: the last compacted entry. */
interface Base {
  readonly index: number;
  readonly term: number;
  /** The hash-chain value of that entry. */
  readonly chain: number;
}

/**
 * The Raft log in storage. Each record has a CRC-32 that continues the previous record's, so a record that is corrupt,
 * missing or left over from an overwritten entry breaks the chain. The log is never truncated at a break, because the
 * later entries may be committed, and only the node's peers still have them.
 */
export class StoredLog implements LogReader {
  readonly #store: StagedStore;
  readonly #keys: RaftKeys;
  readonly #newestSnapshot: () => SnapshotMeta | null;
  readonly #crc32: typeof crc32;
  #base: Base;
  /** The hash-chain value, size in bytes and term of each entry from `base.index + 1` on. */
  #chains: number[] = [];
  #sizes: number[] = [];
  #terms: number[] = [];
  /** The array elements before this offset belong to compacted entries, and are removed periodically. */
  #head = 0;
  #bytes = 0;
  /** The commit index of the stored hard state. */
  storedCommit: number;

  /** Verifies the whole log. `initial` is where the log of a new node starts. */
  constructor(
    store: StagedStore,
    partition: PartitionId,
    {
      initial,
      newestSnapshot,
    }: { initial: { index: number; term: number }; newestSnapshot: () => SnapshotMeta | null },
  ) {
    this.#store = store;
    this.#crc32 = store.durableSource.crc32 ?? crc32;
    this.#keys = raftKeys(partition);
    this.#newestSnapshot = newestSnapshot;
    const record = store.get(this.#keys.log);
    this.#base = record === undefined ? { ...initial, chain: 0 } : decodeBase(record);
    this.#verify();
    this.storedCommit = this.hardState()?.commit ?? 0;
  }

  hardState(): HardState | null {
    const record = this.#store.get(this.#keys.hardState);
    return record === undefined ? null : decodeHardState(new ByteReader(record));
  }

  putHardState(state: HardState): void {
    const writer = new ByteWriter(64);
    encodeHardState(writer, state);
    this.storedCommit = state.commit;
    this.#store.put(this.#keys.hardState, writer.finish());
  }

  firstIndex(): LogIndex {
    return logIndex(this.#base.index + 1);
  }

  lastIndex(): LogIndex {
    return logIndex(this.#base.index + this.#terms.length - this.#head);
  }

  get bytes(): number {
    return this.#bytes;
  }

  term(index: LogIndex): Term | undefined {
    if (index === this.#base.index) return term(this.#base.term);
    const found = this.#terms[this.#offset(index)];
    return index < this.#base.index || found === undefined ? undefined : term(found);
  }

  entries(from: LogIndex, toExclusive: LogIndex, bytesMax: number): Entry[] {
    assert(from >= this.firstIndex(), 'requested a compacted entry', { from, first: this.firstIndex() });
    const found: Entry[] = [];
    let bytes = 0;
    for (let index = from as number; index < toExclusive && index <= this.lastIndex(); index++) {
      const entry = this.#read(index);
      bytes += entry.data.length;
      if (found.length > 0 && bytes > bytesMax) break;
      found.push(entry);
    }
    return found;
  }

  /** Returns the entry, which must exist. */
  entry(index: LogIndex): Entry {
    assert(index >= this.firstIndex() && index <= this.lastIndex(), 'requested an entry that is not in the log', {
      index,
    });
    return this.#read(index);
  }

  snapshot(): SnapshotMeta | null {
    return this.#newestSnapshot();
  }

  /** Appends entries, replacing any existing entries from the first one's index on. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(
      first.index > this.#base.index && first.index <= this.lastIndex() + 1,
      'appended entries must be contiguous with the log',
      {
        index: first.index,
        last: this.lastIndex(),
      },
    );
    const last = this.lastIndex();
    const keptLength = this.#offset(first.index);
    for (let offset = keptLength; offset < this.#sizes.length; offset++) this.#bytes -= this.#sizes[offset] as number;
    this.#chains.length = keptLength;
    this.#sizes.length = keptLength;
    this.#terms.length = keptLength;
    let chain = keptLength === this.#head ? this.#base.chain : (this.#chains[keptLength - 1] as number);
    for (const entry of entries) {
      const writer = new ByteWriter(entry.data.length + 32, slab).u32(0);
      encodeEntry(writer, entry);
      const record = writer.finish();
      const body = record.subarray(chainBytes);
      chain = this.#crc32(body, chain);
      for (let i = 0; i < chainBytes; i++) record[i] = chain >>> (8 * (chainBytes - 1 - i));
      this.#store.put(this.#keys.entry(entry.index), record);
      this.#push(entry.term, chain, body.length);
    }
    for (let index = this.lastIndex() + 1; index <= last; index++) this.#store.delete(this.#keys.entry(index));
  }

  /**
   * The index of the last entry that exceeds the retention limits, or 0 while the excess is too small to be worth
   * compacting.
   */
  compactionTarget({
    logKeepEntries,
    logKeepBytes,
  }: {
    readonly logKeepEntries: number;
    readonly logKeepBytes: number;
  }): number {
    const count = this.lastIndex() - this.firstIndex() + 1;
    if (count <= logKeepEntries * 1.25 && this.bytes <= logKeepBytes * 1.25) return 0;
    const countWithinBytes = this.bytes > logKeepBytes ? Math.floor((count * logKeepBytes) / this.bytes) : count;
    return this.lastIndex() - Math.min(logKeepEntries, countWithinBytes);
  }

  /** Drops entries up to and including `index`. */
  compact(index: LogIndex): void {
    if (index <= this.#base.index) return;
    assert(index <= this.lastIndex(), 'compaction beyond the log', { index, last: this.lastIndex() });
    const offset = this.#offset(index);
    const base = { index, term: this.#terms[offset] as number, chain: this.#chains[offset] as number };
    for (let dropped = this.#base.index + 1; dropped <= index; dropped++) this.#store.delete(this.#keys.entry(dropped));
    for (let i = this.#head; i <= offset; i++) this.#bytes -= this.#sizes[i] as number;
    this.#head = offset + 1;
    this.#setBase(base);
    if (this.#head < 4_096 || this.#head < this.#terms.length / 2) return;
    for (const list of [this.#terms, this.#chains, this.#sizes]) list.splice(0, this.#head);
    this.#head = 0;
  }

  /** Empties the log, which then starts after an installed snapshot. */
  reset(meta: SnapshotMeta): void {
    this.#startAt(meta);
  }

  #startAt({ index, term: startTerm }: { readonly index: number; readonly term: number }): void {
    for (let dropped = this.#base.index + 1; dropped <= this.lastIndex(); dropped++)
      this.#store.delete(this.#keys.entry(dropped));
    this.#terms = [];
    this.#chains = [];
    this.#sizes = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#setBase({ index, term: startTerm, chain: 0 });
  }

  /**
   * Deletes the log when this node is removed from the Raft group. It keeps the term and vote, so that the node still
   * votes only once per term if it rejoins.
   */
  deleteKeepingVote(state: Pick<HardState, 'term' | 'vote'>): void {
    this.#startAt({ index: 0, term: 0 });
    this.putHardState({ term: state.term, vote: state.vote, commit: logIndex(0) });
  }

  #setBase(base: Base): void {
    this.#base = base;
    this.#store.put(this.#keys.log, new ByteWriter(24).varint(base.index).varint(base.term).u32(base.chain).finish());
  }

  #offset(index: number): number {
    return this.#head + index - this.#base.index - 1;
  }

  #push(entryTerm: number, chain: number, size: number): void {
    this.#terms.push(entryTerm);
    this.#chains.push(chain);
    this.#sizes.push(size);
    this.#bytes += size;
  }

  #read(index: number): Entry {
    const record = this.#store.get(this.#keys.entry(index));
    if (record === undefined) throw this.#corruptionError(index, 'is missing');
    return decodeLogRecord(record);
  }

  #verify(): void {
    let index = this.#base.index;
    let chain = this.#base.chain;
    for (const { key, value } of this.#store.scan({ from: this.#keys.entry(index + 1), to: this.#keys.entriesTo })) {
      index++;
      if (key !== this.#keys.entry(index)) throw this.#corruptionError(index, 'is missing');
      const reader = new ByteReader(value);
      const stored = reader.u32();
      const body = reader.raw(reader.remaining);
      chain = this.#crc32(body, chain);
      if (stored !== chain) throw this.#corruptionError(index, 'breaks the hash chain');
      this.#push(decodeEntry(new ByteReader(body)).term, chain, body.length);
    }
  }

  #corruptionError(index: number, what: string): StorageCorruptError {
    return new StorageCorruptError(`log entry ${index} ${what}`, this.#keys.entry(index));
  }
}

/**
 * True if this node deleted the group's log with `deleteKeepingVote`, and so must not bootstrap the group again. `deleteKeepingVote` stores a
 * base index of 0, whereas a bootstrapped log has a base index of at least 1 (`logStart` in `open-group.ts`).
 */
export function wasLogDeleted(store: Pick<StagedStore, 'get'>, partition: PartitionId): boolean {
  const record = store.get(raftKeys(partition).log);
  return record !== undefined && decodeBase(record).index === 0;
}

/** Decodes a copy, because storage reuses its memory. */
export function decodeLogRecord(record: Uint8Array): Entry {
  return decodeEntry(new ByteReader(record.slice(chainBytes)));
}

function decodeBase(bytes: Uint8Array): Base {
  const reader = new ByteReader(bytes);
  return { index: reader.varint(), term: reader.varint(), chain: reader.u32() };
}
