import { asciiText, utf8Decode, utf8Encode, writeAscii } from '@skerry/base';
import { storageKeyBytesMax, type StorageWrite } from '../ports/storage.ts';

/** Records are appended to segments of this size. A larger record gets a segment of its own. */
const offsetBits = 16;
const segmentBytes = 1 << offsetBits;
const slotsMin = 64;
/** An eviction rebuilds the index, so each one frees at least this fraction of the budget. */
const evictedFractionMin = 1 / 4;

/** A record is its state, the lengths of its key (2 bytes) and value (4 bytes), the key as UTF-8, and the value. */
const headBytes = 7;
const superseded = 0;
const clean = 1;
const dirty = 2;

interface Segment {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The buffer of `bytes`, whose getter costs as much as a view. */
  readonly buffer: ArrayBuffer;
  end: number;
}

/** The index of a segment in the high bits and an offset in the low ones. Later records have higher positions. */
type Position = number;

/**
 * A write-back cache of records that lives outside the JavaScript heap: a hash index over an append-only log. A lookup touches two
 * places in memory, and the garbage collector has nothing to trace. Values are never overwritten, so a view of one stays valid.
 *
 * The oldest segments are evicted once the table exceeds its budget, but never before their records are durable.
 */
export class RecordTable {
  /** The number of records that the next save writes, and the total size of their keys and values. */
  dirtyCount = 0;
  dirtyBytes = 0;
  readonly #bytesMax: number;
  readonly #seed: number;
  #segments: Segment[] = [];
  #bytes = 0;
  /** Pairs of a key's hash and its record's position plus 1; 0 marks a free slot. At most half are taken. */
  #slots: Int32Array = new Int32Array(2 * slotsMin);
  #slotsTaken = 0;
  /** The first record that was dirty since the last save. */
  #unsavedFrom: Position | null = null;
  /** The same for each save that is not durable yet, oldest first. */
  #saves: { readonly batch: number; from: Position }[] = [];
  /** {@link takeVolatileKeys} has returned the keys before this position. */
  #listedTo: Position = 0;
  /** The key of the last lookup, because a command uses one key several times in a row. */
  #lastKey: string | null = null;
  readonly #scratch: Uint8Array = new Uint8Array(storageKeyBytesMax);
  #keyBytes: Uint8Array = this.#scratch;
  #keyLength = 0;
  #hash = 0;
  #slot = 0;

  /** An unpredictable `seed` keeps clients from choosing keys that collide. It affects no result. */
  constructor(bytesMax: number, seed: number) {
    this.#bytesMax = bytesMax;
    this.#seed = seed;
  }

  get(key: string): Uint8Array | undefined {
    const position = this.#find(key);
    if (position < 0) return undefined;
    const segment = this.#segmentAt(position);
    const at = offsetOf(position);
    return segment.bytes[at] === superseded ? undefined : valueAt(segment, at);
  }

  /** Copies a new value into the table. */
  write(key: string, value: Uint8Array): void {
    this.remove(key);
    const position = this.#append(value, dirty);
    this.#unsavedFrom ??= position;
    this.dirtyCount++;
    this.dirtyBytes += this.#keyLength + value.length;
  }

  /** Returns a copy of the current value of a key that the table lacks, and keeps it if there is room. */
  cache(key: string, value: Uint8Array): Uint8Array {
    if (this.#bytes > this.#bytesMax && !this.#evict()) return value.slice();
    this.#find(key);
    const position = this.#append(value, clean);
    return valueAt(this.#segmentAt(position), offsetOf(position));
  }

  remove(key: string): void {
    const position = this.#find(key);
    if (position < 0) return;
    const { bytes, view } = this.#segmentAt(position);
    const at = offsetOf(position);
    if (bytes[at] === dirty) {
      this.dirtyCount--;
      this.dirtyBytes -= recordBytes(view, at) - headBytes;
    }
    bytes[at] = superseded;
  }

  /** Returns the dirty records, which stay in the table until {@link onDurable} is called for `batch`. */
  save(batch: number): StorageWrite[] {
    const from = this.#unsavedFrom;
    const writes: StorageWrite[] = [];
    // A save counts even if all its records are superseded, because its end lets the owner forget their keys.
    if (from !== null) {
      this.#visit(from, (segment, at) => {
        if (segment.bytes[at] !== dirty) return;
        segment.bytes[at] = clean;
        writes.push({ key: keyAt(segment, at), value: valueAt(segment, at) });
      });
      this.#saves.push({ batch, from });
    }
    this.#unsavedFrom = null;
    this.dirtyCount = 0;
    this.dirtyBytes = 0;
    return writes;
  }

  /** Returns true if this completes a save. {@link takeVolatileKeys} then starts over. */
  onDurable(batch: number): boolean {
    if ((this.#saves[0]?.batch ?? Infinity) > batch) return false;
    this.#saves = this.#saves.filter((save) => save.batch > batch);
    this.#listedTo = 0;
    if (this.#bytes > this.#bytesMax) this.#evict();
    return true;
  }

  /** The keys whose values may not be durable, without those that earlier calls returned. */
  takeVolatileKeys(): string[] {
    const keys: string[] = [];
    this.#listedTo = this.#visit(Math.max(this.#listedTo, this.#volatileFrom), (segment, at) => {
      if (segment.bytes[at] !== superseded) keys.push(keyAt(segment, at));
    });
    return keys;
  }

  get #volatileFrom(): Position {
    return this.#saves[0]?.from ?? this.#unsavedFrom ?? this.#end;
  }

  get #end(): Position {
    const last = this.#segments.length - 1;
    return last < 0 ? 0 : (last << offsetBits) + Math.min(segmentBytes, (this.#segments[last] as Segment).end);
  }

  #segmentAt(position: Position): Segment {
    return this.#segments[position >>> offsetBits] as Segment;
  }

  /** Visits the records from a position on, and returns the position after the last. */
  #visit(from: Position, visit: (segment: Segment, at: number) => void): Position {
    let at = offsetOf(from);
    for (const segment of this.#segments.slice(from >>> offsetBits)) {
      for (; at < segment.end; at += recordBytes(segment.view, at)) visit(segment, at);
      at = 0;
    }
    return this.#end;
  }

  /** Returns the position of the key's latest record, or -1. Leaves the key and its slot for {@link #append}. */
  #find(key: string): Position {
    if (key !== this.#lastKey) {
      const isAscii = key.length <= storageKeyBytesMax && writeAscii(key, this.#scratch, 0);
      const bytes = isAscii ? this.#scratch : utf8Encode(key);
      const length = isAscii ? key.length : bytes.length;
      let hash = this.#seed;
      for (let i = 0; i < length; i++) {
        hash = Math.imul(hash ^ (bytes[i] as number), 0x9e37_79b1);
        hash ^= hash >>> 15;
      }
      this.#lastKey = key;
      this.#keyBytes = bytes;
      this.#keyLength = length;
      this.#hash = hash;
      this.#slot = this.#probe();
    }
    return (this.#slots[this.#slot + 1] as number) - 1;
  }

  /** The slot of the last key, or the free slot that it would get. */
  #probe(): number {
    const slots = this.#slots;
    const mask = slots.length - 2;
    for (let slot = (this.#hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const position = (slots[slot + 1] as number) - 1;
      if (position < 0 || (slots[slot] === this.#hash && this.#hasLastKey(position))) return slot;
    }
  }

  #hasLastKey(position: Position): boolean {
    const { bytes, view } = this.#segmentAt(position);
    const at = offsetOf(position);
    const key = this.#keyBytes;
    const length = this.#keyLength;
    if (view.getUint16(at + 1) !== length) return false;
    for (let i = 0; i < length; i++) if (bytes[at + headBytes + i] !== key[i]) return false;
    return true;
  }

  /** Appends a record for the last key. */
  #append(value: Uint8Array, state: number): Position {
    const key = this.#keyBytes;
    const length = this.#keyLength;
    const segment = this.#segmentWithRoom(headBytes + length + value.length);
    const { bytes, view, end: at } = segment;
    bytes[at] = state;
    view.setUint16(at + 1, length);
    view.setUint32(at + 3, value.length);
    for (let i = 0; i < length; i++) bytes[at + headBytes + i] = key[i] as number;
    bytes.set(value, at + headBytes + length);
    segment.end = at + headBytes + length + value.length;
    const position = ((this.#segments.length - 1) << offsetBits) + at;
    if (this.#slots[this.#slot + 1] === 0) this.#slotsTaken++;
    this.#slots[this.#slot] = this.#hash;
    this.#slots[this.#slot + 1] = position + 1;
    if (4 * this.#slotsTaken > this.#slots.length) this.#rebuild(2 * this.#slots.length, 0);
    return position;
  }

  #segmentWithRoom(bytes: number): Segment {
    const last = this.#segments.at(-1);
    if (last !== undefined && last.end + bytes <= segmentBytes) return last;
    if (this.#bytes > this.#bytesMax) this.#evict();
    const buffer = new ArrayBuffer(Math.max(segmentBytes, bytes));
    const segment = { bytes: new Uint8Array(buffer), view: new DataView(buffer), buffer, end: 0 };
    this.#segments.push(segment);
    this.#bytes += buffer.byteLength;
    return segment;
  }

  /** Returns false if too little is durable for an eviction. */
  #evict(): boolean {
    const durableCount = this.#volatileFrom >>> offsetBits;
    const bytesMin = this.#bytesMax * evictedFractionMin;
    const wantedBytes = this.#bytes - this.#bytesMax + bytesMin;
    let count = 0;
    let bytes = 0;
    while (count < durableCount && bytes < wantedBytes) bytes += (this.#segments[count++] as Segment).bytes.length;
    if (bytes < bytesMin) return false;
    const shift = count << offsetBits;
    this.#segments = this.#segments.slice(count);
    this.#bytes -= bytes;
    if (this.#unsavedFrom !== null) this.#unsavedFrom -= shift;
    for (const save of this.#saves) save.from -= shift;
    this.#listedTo = Math.max(0, this.#listedTo - shift);
    this.#rebuild(this.#slots.length, shift);
    return true;
  }

  /** Drops the index entries of positions below `shift`, and lowers the others by it. */
  #rebuild(length: number, shift: Position): void {
    const old = this.#slots;
    const slots = new Int32Array(length);
    const mask = length - 2;
    this.#slotsTaken = 0;
    for (let from = 0; from < old.length; from += 2) {
      const entry = (old[from + 1] as number) - shift;
      if (entry <= 0) continue;
      const hash = old[from] as number;
      let slot = (hash << 1) & mask;
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
      slots[slot] = hash;
      slots[slot + 1] = entry;
      this.#slotsTaken++;
    }
    this.#slots = slots;
    this.#slot = this.#probe();
  }
}

function offsetOf(position: Position): number {
  return position & (segmentBytes - 1);
}

function recordBytes(view: DataView, at: number): number {
  return headBytes + view.getUint16(at + 1) + view.getUint32(at + 3);
}

function keyAt({ bytes, view }: Segment, at: number): string {
  const start = at + headBytes;
  const end = start + view.getUint16(at + 1);
  return asciiText(bytes, start, end) ?? (utf8Decode(bytes.subarray(start, end)) as string);
}

function valueAt({ buffer, view }: Segment, at: number): Uint8Array {
  return new Uint8Array(buffer, at + headBytes + view.getUint16(at + 1), view.getUint32(at + 3));
}
