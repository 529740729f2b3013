import { Buffer } from 'node:buffer';
import { randomInt } from 'node:crypto';
import { asciiText } from '@skerry/base';
import { stateKindLength, type KeyTable } from '@skerry/replica';

/** A buffer of batch data. `buffer` and `byteOffset` are those of `bytes`, cached for creating views. */
export interface Memory {
  readonly bytes: Uint8Array;
  readonly buffer: ArrayBufferLike;
  readonly byteOffset: number;
}

/** The location of a value in memory. The UTF-8 bytes of its key immediately precede it. */
export interface Place {
  readonly memory: Memory;
  readonly keyBytes: number;
  readonly at: number;
  /** The value's length, or a negative number if the key is deleted. */
  readonly length: number;
}

/** Each entry consists of four integers: the fields of a {@link Place}, in declaration order. */
const entryLength = 4;
const capacityFirst = 64;

/**
 * An open-addressing hash table from key to {@link Place} that allocates no object or string per key. It holds tens of
 * thousands of keys for a few seconds each. With a `Map`, the garbage collector would copy each of them twice, and
 * lookups would cause cache misses.
 */
export class PlaceTable implements KeyTable<Place> {
  /**
   * Each slot is a pair: the key's hash and its 1-based entry number (0 if free). At most half of the slots are used.
   */
  #slots: Int32Array = new Int32Array(4 * capacityFirst);
  #entries: Int32Array = new Int32Array(entryLength * capacityFirst);
  /** For each entry, the character of its key that names the kind of a state record. A rare kind is then found quickly. */
  #kinds: Uint8Array = new Uint8Array(capacityFirst);
  readonly #memories: Memory[] = [];
  readonly #hashOf: (key: string) => number;
  #size = 0;

  constructor(hashOf: (key: string) => number = hashOfKey) {
    this.#hashOf = hashOf;
  }

  get size(): number {
    return this.#size;
  }

  has(key: string): boolean {
    return this.#slots[this.#slotOf(key, this.#hashOf(key)) + 1] !== 0;
  }

  get(key: string): Place | undefined {
    const number = this.#slots[this.#slotOf(key, this.#hashOf(key)) + 1] as number;
    return number === 0 ? undefined : this.#placeOf(number);
  }

  set(key: string, { memory, keyBytes, at, length }: Place): void {
    if (this.#size * entryLength === this.#entries.length) this.#grow();
    const hash = this.#hashOf(key);
    const slot = this.#slotOf(key, hash);
    if (this.#slots[slot + 1] === 0) {
      this.#slots[slot] = hash;
      this.#kinds[this.#size] = key.charCodeAt(stateKindLength - 1);
      this.#slots[slot + 1] = ++this.#size;
    }
    if (this.#memories.at(-1) !== memory) this.#memories.push(memory);
    const entry = ((this.#slots[slot + 1] as number) - 1) * entryLength;
    this.#entries[entry] = this.#memories.length - 1;
    this.#entries[entry + 1] = keyBytes;
    this.#entries[entry + 2] = at;
    this.#entries[entry + 3] = length;
  }

  delete(): never {
    throw new Error('a deleted key still has a position in the journal');
  }

  *keys(prefix = ''): Iterable<string> {
    const kind = prefix.length < stateKindLength ? null : prefix.charCodeAt(stateKindLength - 1) & 0xff;
    for (let number = this.#nextOf(kind, 0); number > 0; number = this.#nextOf(kind, number)) {
      if (this.#compareStart(number, prefix) !== 'differs') yield this.#keyOf(number);
    }
  }

  /** The number of the next entry that may be of this kind, or of any kind if it is null. Returns 0 at the end. */
  #nextOf(kind: number | null, after: number): number {
    const number = (kind === null ? after : this.#kinds.indexOf(kind, after)) + 1;
    return number <= this.#size ? number : 0;
  }

  /** Returns the key's slot or, if the key is absent, the free slot where it would be inserted. */
  #slotOf(key: string, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 2;
    for (let slot = (hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const number = slots[slot + 1] as number;
      if (number === 0 || (slots[slot] === hash && this.#isOf(number, key))) return slot;
    }
  }

  #isOf(number: number, key: string): boolean {
    const start = this.#compareStart(number, key);
    if (start === 'unknown') return this.#keyOf(number) === key;
    return start === 'same' && this.#entries[(number - 1) * entryLength + 1] === key.length;
  }

  /**
   * Compares the start of an entry's key with `text`. Returns 'unknown' on reaching a non-ASCII character in `text`.
   */
  #compareStart(number: number, text: string): 'same' | 'differs' | 'unknown' {
    const entry = (number - 1) * entryLength;
    const keyBytes = this.#entries[entry + 1] as number;
    if (keyBytes < text.length) return 'differs';
    const { bytes } = this.#memories[this.#entries[entry] as number] as Memory;
    const start = (this.#entries[entry + 2] as number) - keyBytes;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return 'unknown';
      if (unit !== bytes[start + i]) return 'differs';
    }
    return 'same';
  }

  #keyOf(number: number): string {
    const { memory, keyBytes, at } = this.#placeOf(number);
    const start = at - keyBytes;
    return (
      asciiText(memory.bytes, start, at) ?? Buffer.from(memory.buffer, memory.byteOffset + start, keyBytes).toString()
    );
  }

  #placeOf(number: number): Place {
    const entries = this.#entries;
    const entry = (number - 1) * entryLength;
    return {
      memory: this.#memories[entries[entry] as number] as Memory,
      keyBytes: entries[entry + 1] as number,
      at: entries[entry + 2] as number,
      length: entries[entry + 3] as number,
    };
  }

  #grow(): void {
    const entries = new Int32Array(2 * this.#entries.length);
    entries.set(this.#entries);
    const kinds = new Uint8Array(2 * this.#kinds.length);
    kinds.set(this.#kinds);
    const slots = new Int32Array(2 * this.#slots.length);
    const mask = slots.length - 2;
    for (let from = 0; from < this.#slots.length; from += 2) {
      const hash = this.#slots[from] as number;
      const number = this.#slots[from + 1] as number;
      if (number === 0) continue;
      let slot = (hash << 1) & mask;
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
      slots[slot] = hash;
      slots[slot + 1] = number;
    }
    this.#entries = entries;
    this.#kinds = kinds;
    this.#slots = slots;
  }
}

/** A random seed, so that clients cannot choose colliding keys. No stored or transmitted data depends on it. */
const seed = randomInt(2 ** 32) | 0;
/** Caches the last hash, because a lookup searches several tables for the same key. */
let lastKey = '';
let lastHash = hashOfText('');

function hashOfKey(key: string): number {
  if (key !== lastKey) {
    lastKey = key;
    lastHash = hashOfText(key);
  }
  return lastHash;
}

function hashOfText(text: string): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x9e37_79b1);
    hash ^= hash >>> 15;
  }
  return hash;
}
