/* The MessagePack of frames. The reader is our own, because it must bound its time and memory before a sender is authorized. */
import { plainBytes, asciiText, utf8Decode, type ByteWriter } from '@skerry/base';
import { Packr } from 'msgpackr';
import { ProtocolError } from './protocol-error.ts';

/** The values in a frame: the subset of MessagePack without maps and extension types. */
export type Wire = null | boolean | number | string | Uint8Array | readonly Wire[];

/**
 * The limit on nested arrays in a frame. The deepest message, a status, has 7 levels: frame, message, response, status,
 * partitions, partition and voters.
 */
export const wireDepthMax = 10;

/**
 * Replaces a string that is not valid UTF-8. It is a lone surrogate, so it differs from every decoded string and fails
 * every check for well-formed text.
 */
export const invalidText = '\ud800';

const clientIdLength = 32;

const packr = new Packr({ useRecords: false, encodeUndefinedAsNil: true });

/** The size of the buffer that small encoded values share. */
const sharedBytes = 8 * 1_024;
/** A value of at least this size gets its own buffer. */
const largeBytes = 64 * 1_024;

/**
 * Encodes `value` as MessagePack. The result is a view of memory that is never reused. `bytes` is an optional size
 * estimate, which avoids copying a large value each time the buffer has to grow.
 */
export function packWire(value: Wire, bytes = 0): Uint8Array {
  if (bytes >= largeBytes) packr.useBuffer(memory(bytes + sharedBytes));
  const packed = packr.pack(value) as Uint8Array;
  // Switch back to a small buffer. Otherwise msgpackr would allocate all later buffers at this size.
  if (packed.length >= largeBytes) packr.useBuffer(memory(sharedBytes));
  return packed;
}

/** Appends the bytes of {@link packWire}. The values that most messages consist of are written directly. */
export function writeWire(writer: ByteWriter, value: Wire): void {
  if (value === null) writer.u8(0xc0);
  else if (typeof value === 'boolean') writer.u8(value ? 0xc3 : 0xc2);
  else if (typeof value === 'number' && value >>> 0 === value) {
    if (value < 0x80) writer.u8(value);
    else writeSized(writer, 0xcc, value);
  } else if (value instanceof Uint8Array) writeSized(writer, 0xc4, value.length).raw(value);
  else if (typeof value !== 'string' || !writeAscii(writer, value)) writer.raw(packWire(value));
}

export function writeArrayHead(writer: ByteWriter, count: number): ByteWriter {
  if (count < 0x10) return writer.u8(0x90 | count);
  return count < 0x1_0000 ? writer.u8(0xdc).u16(count) : writer.u8(0xdd).u32(count);
}

/** Writes a type byte and a size. `head` is the type byte for a 1-byte size. The next two are for 2 and 4 bytes. */
function writeSized(writer: ByteWriter, head: number, size: number): ByteWriter {
  if (size < 0x100) return writer.u8(head).u8(size);
  return size < 0x1_0000 ? writer.u8(head + 1).u16(size) : writer.u8(head + 2).u32(size);
}

/** Writes a short ASCII string. Returns false, and writes nothing, if the text is long or not ASCII. */
function writeAscii(writer: ByteWriter, text: string): boolean {
  if (text.length >= 0x100) return false;
  if (text.length < 0x20) writer.u8(0xa0 | text.length);
  else writer.u8(0xd9).u8(text.length);
  if (writer.ascii(text)) return true;
  writer.unwrite(text.length < 0x20 ? 1 : 2);
  return false;
}

/** Allocates a buffer for msgpackr, which requires a Buffer on platforms that have that class. */
function memory(bytes: number): Uint8Array {
  const { Buffer } = globalThis as { readonly Buffer?: { allocUnsafeSlow(bytes: number): Uint8Array } };
  return Buffer === undefined ? new Uint8Array(bytes) : Buffer.allocUnsafeSlow(bytes);
}

function malformed(detail: string): ProtocolError {
  return new ProtocolError('MALFORMED_FRAME', detail);
}

/**
 * Decodes MessagePack values. Byte strings in the result are views of the input.
 *
 * Decoding does not use msgpackr, because the input is untrusted. That library allocates whatever length an array
 * declares, recurses without a limit, builds extension types, and silently replaces invalid UTF-8. This reader's time
 * and memory are bounded by the size of the input, and it throws MALFORMED_FRAME for anything invalid.
 */
export class WireReader {
  readonly #bytes: Uint8Array;
  #view: DataView | null = null;
  /**
   * Caches the last string that had the length of a client ID. Most requests in a frame have the same ID, and reusing
   * one string means that it is hashed only once.
   */
  #lastId = '';
  at = 0;
  /**
   * The number of arrays and byte strings that may still be built. One takes a byte or two in a frame, and about a hundred in memory.
   * Below zero, the reader only skips values, and its results are incomplete.
   */
  objectsLeft: number = Number.POSITIVE_INFINITY;

  constructor(bytes: Uint8Array) {
    // Convert a Buffer, so that callers always get plain Uint8Array views.
    this.#bytes = bytes.constructor === Uint8Array ? bytes : plainBytes(bytes);
  }

  /** Throws unless everything was read. */
  end(): void {
    const left = this.#bytes.length - this.at;
    if (left !== 0) throw malformed(`${left} unexpected bytes after the end of the frame`);
  }

  /**
   * Reads an array header and returns the length. If the next value is not an array, returns -1 and consumes nothing.
   */
  arrayHead(): number {
    const head = this.#uint(1);
    if (head >= 0x90 && head < 0xa0) return head & 0x0f;
    if (head === 0xdc || head === 0xdd) return this.#uint(head === 0xdc ? 2 : 4);
    this.at--;
    return -1;
  }

  /** `depth`: how many arrays enclose the value. */
  value(depth: number): Wire {
    const head = this.#uint(1);
    if (head < 0x80) return head;
    if (head >= 0xe0) return head - 0x100;
    if (head < 0x90) throw malformed('MessagePack maps are not supported');
    if (head < 0xa0) return this.#array(head & 0x0f, depth);
    if (head < 0xc0) return this.#text(head & 0x1f);
    switch (head) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4:
        return this.#take(this.#uint(1));
      case 0xc5:
        return this.#take(this.#uint(2));
      case 0xc6:
        return this.#take(this.#uint(4));
      case 0xca:
        return this.#dataView(4).getFloat32(this.at - 4);
      case 0xcb:
        return this.#dataView(8).getFloat64(this.at - 8);
      case 0xcc:
        return this.#uint(1);
      case 0xcd:
        return this.#uint(2);
      case 0xce:
        return this.#uint(4);
      case 0xcf:
        return safe(this.#dataView(8).getBigUint64(this.at - 8));
      case 0xd0:
        return this.#dataView(1).getInt8(this.at - 1);
      case 0xd1:
        return this.#dataView(2).getInt16(this.at - 2);
      case 0xd2:
        return this.#dataView(4).getInt32(this.at - 4);
      case 0xd3:
        return safe(this.#dataView(8).getBigInt64(this.at - 8));
      case 0xd9:
        return this.#text(this.#uint(1));
      case 0xda:
        return this.#text(this.#uint(2));
      case 0xdb:
        return this.#text(this.#uint(4));
      case 0xdc:
        return this.#array(this.#uint(2), depth);
      case 0xdd:
        return this.#array(this.#uint(4), depth);
      default:
        throw malformed(`unsupported MessagePack type byte ${head}`);
    }
  }

  #array(count: number, depth: number): Wire[] | null {
    if (depth >= wireDepthMax) throw malformed(`arrays are nested more than ${wireDepthMax} deep`);
    // Do not preallocate the declared count. Each element takes at least one byte, so the input's size bounds the list.
    const list: Wire[] | null = --this.objectsLeft < 0 ? null : [];
    for (let i = 0; i < count; i++) {
      const element = this.value(depth + 1);
      if (this.objectsLeft >= 0) list?.push(element);
    }
    return list;
  }

  #text(length: number): string {
    const start = this.at;
    if (length > this.#bytes.length - start)
      throw malformed(`expected ${length} bytes, but only ${this.#bytes.length - start} remain`);
    this.at = start + length;
    if (length === clientIdLength && this.#isLastId(start)) return this.#lastId;
    const ascii = asciiText(this.#bytes, start, this.at);
    if (ascii?.length === clientIdLength) this.#lastId = ascii;
    return ascii ?? utf8Decode(this.#bytes.subarray(start, this.at)) ?? invalidText;
  }

  #isLastId(start: number): boolean {
    if (this.#lastId === '') return false;
    for (let i = clientIdLength - 1; i >= 0; i--)
      if (this.#bytes[start + i] !== this.#lastId.charCodeAt(i)) return false;
    return true;
  }

  #take(length: number): Uint8Array | null {
    const start = this.at;
    if (length > this.#bytes.length - start)
      throw malformed(`expected ${length} bytes, but only ${this.#bytes.length - start} remain`);
    this.at = start + length;
    return --this.objectsLeft < 0 ? null : this.#bytes.subarray(start, this.at);
  }

  #uint(size: 1 | 2 | 4): number {
    const bytes = this.#bytes;
    let value = 0;
    const end = this.at + size;
    if (end > bytes.length) throw malformed('the frame is truncated');
    for (let i = this.at; i < end; i++) value = value * 256 + (bytes[i] as number);
    this.at = end;
    return value;
  }

  /** Advances by `length` bytes, and returns a DataView of the whole input. */
  #dataView(length: number): DataView {
    if (length > this.#bytes.length - this.at) throw malformed('the frame is truncated');
    this.at += length;
    this.#view ??= new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.byteLength);
    return this.#view;
  }
}

function safe(value: bigint): number {
  const number = Number(value);
  if (!Number.isSafeInteger(number)) throw malformed('an integer exceeds 2^53');
  return number;
}
