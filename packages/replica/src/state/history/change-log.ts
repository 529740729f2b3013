import { compareText, emptyBytes, utf8Length } from '@skerry/base';
import type { StorageRecord } from '../../ports/storage.ts';
import { hex } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { MachineParts } from '../machine-parts.ts';
import { changeOverheadBytes, ChunkWriter, decodeChunkHead, type ChunkHead, type LoggedChange } from './chunk.ts';
import type { HistoryFacts } from './facts.ts';

/** Reading one change decodes its whole chunk, so chunks are small. With its head, a full one just fits four pages of the storage. */
const chunkBytes = 16 * 1_024 - 128;
/**
 * The size that is counted for a record in addition to its value and user key: its storage key and the storage's own
 * overhead.
 */
const recordOverheadBytes = 64;

/** A chunk's name is its first revision and a number that distinguishes the chunks that begin within one revision. */
export interface StoredChunk {
  readonly name: string;
  /** Valid until the next call to the storage. */
  readonly bytes: Uint8Array;
}

/** Sorts before the names of all chunks that begin at or after `revision`, and after all others. */
export function nameFrom(revision: number): string {
  return hex(revision, 12);
}

export function firstRevisionOf(name: string): number {
  return Number.parseInt(name.slice(0, 12), 16);
}

/** The stored history of one partition: chunks of changes in the order of their revisions, and a sparse index by key. */
export class ChangeLog {
  readonly #store: StagedStore;
  readonly #facts: HistoryFacts;
  readonly #chunks: { readonly from: string; readonly to: string };
  readonly #index: { readonly from: string; readonly to: string };
  #open: ChunkWriter | null = null;
  /** The first revision of the latest chunk, and how many chunks before it began in the same revision. */
  #first = 0;
  #part = 0;
  /** The clocks of the Raft entry that is being applied. */
  time: Pick<ChunkHead, 'wallMs' | 'clusterMs'> = { wallMs: 0, clusterMs: 0 };

  constructor({ store, keys, header }: MachineParts) {
    this.#store = store;
    this.#facts = header.history;
    this.#chunks = keys.range('H');
    this.#index = keys.range('K');
    // Chunks reach the disk before the state that counts them. Replaying the Raft log writes these again, if it still has their entries.
    const ahead = { from: this.#chunks.from + nameFrom(this.#facts.revision + 1), to: this.#chunks.to };
    for (const name of Array.from(store.scan(ahead), ({ key }) => key)) store.deferDelete(name);
  }

  append(change: LoggedChange): void {
    const size = changeOverheadBytes + change.key.length + (change.previous?.value?.length ?? 0);
    if (this.#open !== null && this.#open.bytes + size > chunkBytes) this.flush();
    if (this.#open === null) {
      this.#open = new ChunkWriter();
      this.#part = change.revision === this.#first ? this.#part + 1 : 0;
      this.#first = change.revision;
    }
    this.#open.add(change);
  }

  flush(): void {
    if (this.#open === null) return;
    if (this.#facts.bytes === 0) {
      this.#facts.firstStored = this.#first;
      this.#facts.firstStoredClusterMs = this.time.clusterMs;
    }
    const { head, bytes } = this.#open.finish(this.time);
    this.#store.deferEarly(this.#chunks.from + nameFrom(this.#first) + hex(this.#part, 6), bytes);
    this.#register(head, bytes.length);
    this.#open = null;
  }

  /** Stores a rewritten chunk. */
  put(name: string, { head, bytes }: { readonly head: ChunkHead; readonly bytes: Uint8Array }): void {
    this.#store.defer(this.#chunks.from + name, bytes);
    this.#register(head, bytes.length);
  }

  delete(name: string, head: ChunkHead, length: number): void {
    this.#store.deferDelete(this.#chunks.from + name);
    for (const { key, revision } of head.indexed) this.#store.deferDelete(this.#indexName(key, revision));
    this.#facts.bytes -= storedSize(head, length);
  }

  /** The chunks whose names sort after `name`, oldest first. Do not write to the store while iterating. */
  *chunksAfter(name: string): Generator<StoredChunk, void, undefined> {
    const { from, to } = this.#chunks;
    for (const stored of this.#store.scan({ from: `${from}${name}\0`, to })) yield this.#chunkOf(stored);
  }

  /** The last chunk whose name sorts before `name`. */
  chunkBefore(name: string): StoredChunk | null {
    const { from } = this.#chunks;
    const range = { from: from + nameFrom(this.#facts.firstStored), to: from + name, limit: 1, reverse: true };
    for (const stored of range.from < range.to ? this.#store.scan(range) : []) return this.#chunkOf(stored);
    return null;
  }

  /** The wall-clock time of the latest change at or before `revision`, or 0 if none is stored. */
  timeOf(revision: number): number {
    const chunk = this.chunkBefore(nameFrom(revision + 1));
    return chunk === null ? 0 : decodeChunkHead(chunk.bytes).wallMs;
  }

  /** The key's first indexed revision after `revision`. */
  indexedAfter(key: string, revision: number): number | null {
    return this.#indexed({ from: this.#indexName(key, revision + 1), to: `${this.#index.from}${key}\u0001` });
  }

  /** The key's last indexed revision at or before `revision`. */
  indexedUpTo(key: string, revision: number): number | null {
    return this.#indexed({ from: this.#indexName(key, 0), to: this.#indexName(key, revision + 1), reverse: true });
  }

  /** The first key under `prefix` that sorts after `after` and has an index record. */
  indexedKeyAfter(prefix: string, after: string): string | null {
    const { from, to } = this.#index;
    // No indexed key contains U+0000, so none lies between `after` and its part before that character.
    const start = compareText(after, prefix) < 0 ? prefix : `${after.split('\0')[0]}\u0001`;
    for (const { key: name } of this.#store.scan({ from: from + start, to, limit: 1 })) {
      const key = name.slice(from.length, -13);
      return key.startsWith(prefix) ? key : null;
    }
    return null;
  }

  /** The keys from `first` to below `end` ('': no bound) that have an index record. Do not write to the store while iterating. */
  *indexedKeys(first: string, end: string): Generator<string, void, undefined> {
    const { from, to } = this.#index;
    const range = { from: from + indexBound(first), to: end === '' ? to : from + indexBound(end), limit: 1 };
    while (compareText(range.from, range.to) < 0) {
      const [stored] = this.#store.scan(range);
      if (stored === undefined) return;
      const key = stored.key.slice(from.length, -13);
      yield key;
      range.from = `${from}${key}\u0001`;
    }
  }

  #register(head: ChunkHead, length: number): void {
    for (const { key, revision } of head.indexed) this.#store.defer(this.#indexName(key, revision), emptyBytes);
    this.#facts.bytes += storedSize(head, length);
  }

  #indexed(range: { from: string; to: string; reverse?: boolean }): number | null {
    for (const { key } of this.#store.scan({ ...range, limit: 1 })) return Number.parseInt(key.slice(-12), 16);
    return null;
  }

  #indexName(key: string, revision: number): string {
    return `${this.#index.from}${key}\0${hex(revision, 12)}`;
  }

  #chunkOf({ key, value }: StorageRecord): StoredChunk {
    return { name: key.slice(this.#chunks.from.length), bytes: value };
  }
}

/** No indexed key contains U+0000, so a bound with that character divides the keys where this one does. */
function indexBound(bound: string): string {
  const at = bound.indexOf('\0');
  return at < 0 ? bound : `${bound.slice(0, at)}\u0001`;
}

export function storedSize({ indexed }: ChunkHead, length: number): number {
  return indexed.reduce((sum, { key }) => sum + recordOverheadBytes + utf8Length(key), recordOverheadBytes + length);
}
