import { compareText, emptyBytes, utf8Length } from '@skerry/base';
import type { StorageRecord } from '../../ports/storage.ts';
import { hex } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { hasRule } from '../legacy/replay-rules.ts';
import type { MachineParts } from '../machine-parts.ts';
import {
  changeOverheadBytes,
  ChunkWriter,
  decodeChunkHead,
  isIndexed,
  type Chunk,
  type ChunkHead,
  type LoggedChange,
} from './chunk.ts';
import type { HistoryMeta } from './meta.ts';
import { Samples } from './samples.ts';

/** Reading one change decodes its whole chunk, so chunks are small. With its head, a full one just fits four pages of the storage. */
const chunkBytesMax = 16 * 1_024 - 128;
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

/** A stored chunk after decoding, with the length of its record. */
export interface DecodedChunk {
  readonly name: string;
  readonly chunk: Chunk;
  readonly length: number;
}

/** Sorts before the names of all chunks that begin at or after `revision`, and after all others. */
export function chunkNamePrefix(revision: number): string {
  return hex(revision, 12);
}

export function chunkName(firstRevision: number, chunkNumber: number): string {
  return chunkNamePrefix(firstRevision) + hex(chunkNumber, 6);
}

export function chunkNumberOf(name: string): number {
  return Number.parseInt(name.slice(12), 16);
}

export function firstRevisionOf(name: string): number {
  return Number.parseInt(name.slice(0, 12), 16);
}

/** The stored history of one partition: chunks of changes in the order of their revisions, and a sparse index by key. */
export class ChangeLog {
  readonly samples: Samples;
  readonly #store: StagedStore;
  readonly #header: MachineParts['header'];
  readonly #meta: HistoryMeta;
  readonly #chunkRange: { readonly from: string; readonly to: string };
  readonly #indexRange: { readonly from: string; readonly to: string };
  #openChunk: ChunkWriter | null = null;
  /** The first revision of the latest chunk, and how many chunks before it began in the same revision. */
  #chunkRevision = 0;
  #chunkNumber = 0;
  /** The clocks of the Raft entry that is being applied. */
  time: Pick<ChunkHead, 'wallMs' | 'clusterMs'> = { wallMs: 0, clusterMs: 0 };

  constructor(parts: MachineParts) {
    const { store, keys, header } = parts;
    this.samples = new Samples(parts);
    this.#store = store;
    this.#header = header;
    this.#meta = header.history;
    this.#chunkRange = keys.range('H');
    this.#indexRange = keys.range('K');
    // Chunks reach the disk before the state that counts them. Replaying the Raft log writes these again, if it still has their entries.
    const ahead = { from: this.#chunkRange.from + chunkNamePrefix(this.#meta.revision + 1), to: this.#chunkRange.to };
    for (const name of Array.from(store.scan(ahead), ({ key }) => key)) store.deferDelete(name);
  }

  /** True if the log samples its changes, and is trimmed by prefix. */
  get isSampled(): boolean {
    return hasRule(this.#header.clusterVersion, 'sampledHistory');
  }

  append(change: LoggedChange): void {
    const valueBytes = change.keepsValue === true ? 0 : (change.previous?.value?.length ?? 0);
    const size = changeOverheadBytes + change.key.length + valueBytes;
    if (this.#openChunk !== null && this.#openChunk.bytes + size > chunkBytesMax) this.flush();
    if (this.#openChunk === null) {
      this.#openChunk = new ChunkWriter();
      this.#chunkNumber = change.revision === this.#chunkRevision ? this.#chunkNumber + 1 : 0;
      this.#chunkRevision = change.revision;
    }
    const offset = this.#openChunk.bytes;
    this.#openChunk.add(change);
    if (this.isSampled) this.#sample(change, offset, this.#openChunk.bytes - offset);
  }

  flush(): void {
    if (this.#openChunk === null) return;
    if (this.#meta.bytes === 0) {
      this.#meta.firstStored = this.#chunkRevision;
      this.#meta.firstStoredClusterMs = this.time.clusterMs;
    }
    const { head, bytes } = this.#openChunk.finish(this.time);
    this.#store.deferEarly(this.#chunkRange.from + chunkName(this.#chunkRevision, this.#chunkNumber), bytes);
    this.#indexChunk(head, bytes.length);
    this.#openChunk = null;
  }

  /** Replaces the changes of a chunk, which keeps its name and time. Without changes, the chunk is deleted. */
  rewrite({ name, chunk, length }: DecodedChunk, changes: readonly LoggedChange[]): void {
    this.delete(name, chunk, length);
    if (changes.length === 0) return;
    const writer = new ChunkWriter();
    for (const change of changes) writer.add(change);
    const { head, bytes } = writer.finish(chunk);
    this.#store.defer(this.#chunkRange.from + name, bytes);
    this.#indexChunk(head, bytes.length);
  }

  delete(name: string, head: ChunkHead, length: number): void {
    this.#store.deferDelete(this.#chunkRange.from + name);
    for (const { key, revision } of head.indexed) this.#store.deferDelete(this.#indexKey(key, revision));
    this.#meta.bytes -= storedSize(head, length);
  }

  /** The chunks whose names sort after `name`, oldest first. Do not write to the store while iterating. */
  *chunksAfter(name: string): Generator<StoredChunk, void, undefined> {
    const { from, to } = this.#chunkRange;
    for (const stored of this.#store.scan({ from: `${from}${name}\0`, to })) yield this.#chunkOf(stored);
  }

  /** The last chunk whose name sorts before `name`. */
  chunkBefore(name: string): StoredChunk | null {
    const { from } = this.#chunkRange;
    const range = { from: from + chunkNamePrefix(this.#meta.firstStored), to: from + name, limit: 1, reverse: true };
    for (const stored of range.from < range.to ? this.#store.scan(range) : []) return this.#chunkOf(stored);
    return null;
  }

  /** The wall-clock time of the latest change at or before `revision`, or 0 if none is stored. */
  timeOf(revision: number): number {
    const chunk = this.chunkBefore(chunkNamePrefix(revision + 1));
    return chunk === null ? 0 : decodeChunkHead(chunk.bytes).wallMs;
  }

  /** The key's first indexed revision after `revision`. */
  indexedAfter(key: string, revision: number): number | null {
    return this.#findIndexed({ from: this.#indexKey(key, revision + 1), to: `${this.#indexRange.from}${key}\u0001` });
  }

  /** The key's last indexed revision at or before `revision`. */
  indexedUpTo(key: string, revision: number): number | null {
    return this.#findIndexed({ from: this.#indexKey(key, 0), to: this.#indexKey(key, revision + 1), reverse: true });
  }

  /** The first key under `prefix` that sorts after `after` and has an index record. */
  indexedKeyAfter(prefix: string, after: string): string | null {
    const { from, to } = this.#indexRange;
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
    const { from, to } = this.#indexRange;
    const range = { from: from + indexBound(first), to: end === '' ? to : from + indexBound(end), limit: 1 };
    while (compareText(range.from, range.to) < 0) {
      const [stored] = this.#store.scan(range);
      if (stored === undefined) return;
      const key = stored.key.slice(from.length, -13);
      yield key;
      range.from = `${from}${key}\u0001`;
    }
  }

  /** The first change of a chunk also counts for the chunk's record, and an indexed one for its index record and its entry in the head. */
  #sample(change: LoggedChange, offset: number, length: number): void {
    const { key, revision } = change;
    const indexBytes = isIndexed(change) ? recordOverheadBytes + 2 * key.length : 0;
    const ownBytes = length + indexBytes + (offset === 0 ? recordOverheadBytes : 0);
    const bytes = this.samples.draw(ownBytes, revision, offset);
    if (bytes === 0) return;
    this.samples.add({ key, bytes, ownBytes, chunk: chunkName(this.#chunkRevision, this.#chunkNumber), offset });
  }

  #indexChunk(head: ChunkHead, length: number): void {
    for (const { key, revision } of head.indexed) this.#store.defer(this.#indexKey(key, revision), emptyBytes);
    this.#meta.bytes += storedSize(head, length);
  }

  #findIndexed(range: { from: string; to: string; reverse?: boolean }): number | null {
    for (const { key } of this.#store.scan({ ...range, limit: 1 })) return Number.parseInt(key.slice(-12), 16);
    return null;
  }

  #indexKey(key: string, revision: number): string {
    return `${this.#indexRange.from}${key}\0${hex(revision, 12)}`;
  }

  #chunkOf({ key, value }: StorageRecord): StoredChunk {
    return { name: key.slice(this.#chunkRange.from.length), bytes: value };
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
