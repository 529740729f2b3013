import { assert } from './assert.ts';
import { asciiText, utf8Decode, utf8Encode, utf8Length, writeAscii } from './text.ts';

/** Thrown by {@link ByteReader} if the input is malformed or truncated. This indicates bad data, not a bug. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';
}

export const emptyBytes: Uint8Array<ArrayBuffer> = new Uint8Array(0);

/**
 * A reusable buffer whose free space starts at `at`. It is pooled, because allocating an ArrayBuffer costs more than
 * filling it.
 */
interface Scratch {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** The buffer of `bytes`, cached because calling its getter costs as much as creating a view. */
  readonly buffer: ArrayBuffer;
  at: number;
}

function newScratch(size: number): Scratch {
  const buffer = new ArrayBuffer(size);
  return { bytes: new Uint8Array(buffer), buffer, at: 0 };
}

/**
 * The pool of scratch buffers by size class, smallest first: many small buffers for records, and a few large ones for
 * batches.
 */
const scratchSizes: readonly { readonly bytes: number; readonly countMax: number; readonly kept: Scratch[] }[] = [
  { bytes: 4_096, countMax: 64, kept: [] },
  { bytes: 64 * 1_024, countMax: 4, kept: [] },
  { bytes: 1_024 * 1_024, countMax: 1, kept: [] },
];

function scratchOf(capacityBytes: number): Scratch {
  let size = capacityBytes;
  for (const { bytes, kept } of scratchSizes) {
    if (capacityBytes > bytes) continue;
    const scratch = kept.pop();
    if (scratch !== undefined) return scratch;
    size = bytes;
    break;
  }
  return newScratch(size);
}

function keepScratch(scratch: Scratch): void {
  for (const { bytes, countMax, kept } of scratchSizes)
    if (scratch.bytes.length === bytes && kept.length < countMax) kept.push(scratch);
}

const slabBytes = 32 * 1_024;
const slabRecordBytesMax = 2 * 1_024;

/**
 * A slab allocator in which records are written in place, so that they need not be copied afterwards. Small records
 * share a buffer, which stays in memory as long as any of them does. Use one slab for records with similar lifetimes.
 */
export class Slab {
  /** The partly filled buffer, or null while a writer has borrowed it. */
  #free: Scratch | null = null;

  /** A copy of `bytes` that is never overwritten. */
  copy(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
    return new ByteWriter(bytes.length, this).raw(bytes).finish();
  }

  /** Lends a {@link ByteWriter} a buffer with room for `bytes`. */
  lend(bytes: number): Scratch {
    if (bytes > slabRecordBytesMax) return newScratch(bytes);
    const free = this.#free;
    this.#free = null;
    return free !== null && free.at + bytes <= slabBytes ? free : newScratch(slabBytes);
  }

  /** Takes a buffer back from a {@link ByteWriter}. The buffer is in use up to `scratch.at`. */
  takeBack(scratch: Scratch): void {
    if (scratch.bytes.length === slabBytes) this.#free ??= scratch;
  }
}

/**
 * Writes binary data into a buffer that grows as needed. Fixed-width integers are big-endian, so that they sort like
 * their values.
 */
export class ByteWriter {
  #scratch: Scratch | null;
  /** The slab that owns the scratch buffer, or null if the buffer belongs to the pool. */
  #slab: Slab | null;
  #bytes: Uint8Array<ArrayBuffer>;
  /** Where the next byte goes. */
  #end: number;

  /**
   * With a `slab`, the result is written in place in that slab, unless it outgrows the space reserved for
   * `capacityBytes`.
   */
  constructor(capacityBytes = 256, slab: Slab | null = null) {
    this.#scratch = slab === null ? scratchOf(capacityBytes) : slab.lend(capacityBytes);
    this.#slab = slab;
    this.#bytes = this.#scratch.bytes;
    this.#end = this.#scratch.at;
  }

  get length(): number {
    return this.#end - (this.#scratch?.at ?? 0);
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#end++] = value;
    return this;
  }

  u16(value: number): this {
    this.#reserve(2);
    this.#bytes[this.#end++] = value >>> 8;
    this.#bytes[this.#end++] = value;
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    const bytes = this.#bytes;
    const at = this.#end;
    bytes[at] = value >>> 24;
    bytes[at + 1] = value >>> 16;
    bytes[at + 2] = value >>> 8;
    bytes[at + 3] = value;
    this.#end = at + 4;
    return this;
  }

  /** 6 bytes: 0 to 2^48-1. */
  u48(value: number): this {
    return this.u16((value / 2 ** 32) | 0).u32(value | 0);
  }

  /** LEB128 of a safe non-negative integer: 1 to 8 bytes. */
  varint(value: number): this {
    if (!Number.isSafeInteger(value) || value < 0) assert(false, 'varint takes a safe non-negative integer', { value });
    let rest = value;
    while (rest >= 0x80) {
      this.u8((rest & 0x7f) | 0x80);
      rest = Math.floor(rest / 128);
    }
    return this.u8(rest);
  }

  bool(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }

  /** The bytes as they are, without a length. */
  raw(value: Uint8Array): this {
    this.#reserve(value.length);
    this.#bytes.set(value, this.#end);
    this.#end += value.length;
    return this;
  }

  /** A varint length and the bytes. */
  bytes(value: Uint8Array): this {
    return this.varint(value.length).raw(value);
  }

  /** A varint byte length and UTF-8. */
  text(value: string): this {
    // Fast path: short ASCII strings, such as most keys and names, are written without a TextEncoder.
    if (value.length < 64) {
      if (this.u8(value.length).ascii(value)) return this;
      this.unwrite(1);
    }
    this.varint(utf8Length(value));
    return this.raw(utf8Encode(value));
  }

  /** Writes ASCII text without a length prefix. Returns false, and writes nothing, if the text is not ASCII. */
  ascii(value: string): boolean {
    this.#reserve(value.length);
    const bytes = this.#bytes;
    const start = this.#end;
    if (!writeAscii(value, bytes, start)) return false;
    this.#end = start + value.length;
    return true;
  }

  /** Takes back the last `count` bytes. */
  unwrite(count: number): this {
    this.#end -= count;
    return this;
  }

  /** Returns the written bytes, in memory that is never overwritten. The writer cannot be used afterwards. */
  finish(): Uint8Array<ArrayBuffer> {
    const end = this.#end;
    const scratch = this.#close();
    if (this.#slab === null) {
      keepScratch(scratch);
      return scratch.bytes.slice(0, end);
    }
    const written = new Uint8Array(scratch.buffer, scratch.at, end - scratch.at);
    scratch.at = end;
    this.#slab.takeBack(scratch);
    return written;
  }

  /**
   * Like {@link finish}, for a caller that copies the result immediately. The result is valid only until another writer
   * is created or grows.
   */
  borrow(): Uint8Array {
    const end = this.#end;
    const scratch = this.#close();
    this.#release(scratch);
    return new Uint8Array(scratch.buffer, scratch.at, end - scratch.at);
  }

  /**
   * Finishes this writer and appends its bytes to `writer`, either {@link raw} or with a length prefix ({@link bytes}).
   */
  finishInto(writer: ByteWriter, how: 'raw' | 'bytes'): void {
    const end = this.#end;
    const scratch = this.#close();
    writer[how](scratch.bytes.subarray(scratch.at, end));
    this.#release(scratch);
  }

  #close(): Scratch {
    const scratch = this.#scratch;
    assert(scratch !== null, 'a writer finishes once');
    this.#scratch = null;
    this.#bytes = emptyBytes;
    this.#end = 0;
    return scratch;
  }

  #release(scratch: Scratch): void {
    if (this.#slab === null) keepScratch(scratch);
    else this.#slab.takeBack(scratch);
  }

  #reserve(count: number): void {
    if (this.#end + count > this.#bytes.length) this.#grow(count);
  }

  #grow(count: number): void {
    const scratch = this.#scratch;
    assert(scratch !== null, 'a finished writer cannot write');
    const { length } = this;
    const grown = scratchOf(Math.max(length + count, length * 2));
    grown.bytes.set(this.#bytes.subarray(scratch.at, this.#end));
    this.#release(scratch);
    this.#scratch = grown;
    this.#slab = null;
    this.#bytes = grown.bytes;
    this.#end = length;
  }
}

/** Reads what {@link ByteWriter} wrote. Every method throws {@link DecodeError} rather than read past the end. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  get offset(): number {
    return this.#at;
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number;
  }

  /** Consumes the next byte only if it is `byte`. */
  skipU8(byte: number): boolean {
    if (this.#bytes[this.#at] !== byte) return false;
    this.#at++;
    return true;
  }

  u16(): number {
    return this.#u16At(this.#take(2));
  }

  u32(): number {
    const at = this.#take(4);
    return this.#u16At(at) * 2 ** 16 + this.#u16At(at + 2);
  }

  u48(): number {
    const at = this.#take(6);
    return this.#u16At(at) * 2 ** 32 + this.#u16At(at + 2) * 2 ** 16 + this.#u16At(at + 4);
  }

  varint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 8; i++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (!Number.isSafeInteger(value)) break;
        return value;
      }
      scale *= 128;
    }
    throw new DecodeError('varint is too long');
  }

  bool(): boolean {
    const value = this.u8();
    if (value > 1) throw new DecodeError(`not a boolean: ${value}`);
    return value === 1;
  }

  /** A view of the next `count` bytes; it shares memory with the input. */
  raw(count: number): Uint8Array {
    const at = this.#take(count);
    return this.#bytes.subarray(at, at + count);
  }

  /** A view of what was read from `offset` on. */
  since(offset: number): Uint8Array {
    return this.#bytes.subarray(offset, this.#at);
  }

  /** Reads a length-prefixed byte string. The result is a view, so copy it before the input is reused. */
  bytes(): Uint8Array {
    return this.raw(this.varint());
  }

  /** Steps over `count` bytes. */
  skip(count: number): this {
    this.#take(count);
    return this;
  }

  text(): string {
    const length = this.varint();
    const at = this.#take(length);
    const short = asciiText(this.#bytes, at, at + length);
    if (short !== null) return short;
    const text = utf8Decode(this.#bytes.subarray(at, at + length));
    if (text === null) throw new DecodeError('text is not UTF-8');
    return text;
  }

  /** Consumes the next string only if it equals `known`, which must be ASCII and shorter than 128 characters. */
  skipText(known: string): boolean {
    const start = this.#at + 1;
    if (this.#bytes.length - start < known.length || this.#bytes[this.#at] !== known.length) return false;
    for (let i = 0; i < known.length; i++) if (this.#bytes[start + i] !== known.charCodeAt(i)) return false;
    this.#at = start + known.length;
    return true;
  }

  /**
   * Reads an element count, and checks that the input can hold that many elements of `elementBytesMin` bytes. This
   * bounds what the caller allocates.
   */
  count(elementBytesMin = 1): number {
    const count = this.varint();
    if (count * elementBytesMin > this.remaining) throw new DecodeError(`count ${count} exceeds the input`);
    return count;
  }

  /** Throws unless everything was read. */
  end(): void {
    if (this.remaining !== 0) throw new DecodeError(`${this.remaining} bytes left over`);
  }

  /** Reads the bytes directly, because creating a DataView per reader costs more than reading most records. */
  #u16At(at: number): number {
    return ((this.#bytes[at] as number) << 8) | (this.#bytes[at + 1] as number);
  }

  #take(count: number): number {
    const at = this.#at;
    if (count > this.#bytes.length - at) throw new DecodeError(`need ${count} bytes, have ${this.#bytes.length - at}`);
    this.#at = at + count;
    return at;
  }
}

/**
 * Returns a plain Uint8Array over the same memory. Sockets return Node Buffers, for which creating a view costs twice
 * as much, and whose `slice` does not copy.
 */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Lexicographic order of bytes: negative, zero or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** Lower-case hex. */
export function toHex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += byte.toString(16).padStart(2, '0');
  return text;
}

/** Parses lowercase or uppercase hex. Returns null if `text` is not valid hex. */
export function fromHex(text: string): Uint8Array<ArrayBuffer> | null {
  if (text.length % 2 !== 0 || !/^[0-9a-fA-F]*$/.test(text)) return null;
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i++) bytes[i] = Number.parseInt(text.slice(2 * i, 2 * i + 2), 16);
  return bytes;
}
