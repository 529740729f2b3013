import { Buffer } from 'node:buffer';
import { randomInt } from 'node:crypto';
import { asciiText } from '@skerry/base';
import type { KeyTable } from '@skerry/replica';

/** The content of a batch, with what a view of it is made of. */
export interface Memory {
  readonly bytes: Uint8Array;
  readonly buffer: ArrayBufferLike;
  readonly byteOffset: number;
}

/** Where a value lies. The UTF-8 of its key stands right before it. */
export interface Place {
  readonly memory: Memory;
  readonly keyBytes: number;
  readonly at: number;
  /** Negative: the key is deleted. */
  readonly length: number;
}

/** Numbers for each key in the list of entries: those of a {@link Place}, in its order. */
const entryLength = 4;
const capacityFirst = 64;

/**
 * Places by key, with open addressing, and without an object or a text for any key. Tens of thousands of them live for seconds: in a
 * `Map` the collector would copy each twice, and a search would follow pointers into memory that no cache has.
 */
export class PlaceTable implements KeyTable<Place> {
  /** Pairs: the hash of a key, and the number of its entry from 1; 0: free. At most half are taken. */
  #slots: Int32Array = new Int32Array(4 * capacityFirst);
  #entries: Int32Array = new Int32Array(entryLength * capacityFirst);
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
    for (let number = 1; number <= this.#size; number++) {
      if (this.#compareStart(number, prefix) !== 'differs') yield this.#keyOf(number);
    }
  }

  /** That of the key, or the free one that it would get. */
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

  /** Whether the key begins with `text`, as far as that is ASCII. */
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
    this.#slots = slots;
  }
}

/** Drawn, so that nobody can choose keys that all want one slot. Nothing that is stored or told depends on it. */
const seed = randomInt(2 ** 32) | 0;
/** A key is looked for in one table after the other. */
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
