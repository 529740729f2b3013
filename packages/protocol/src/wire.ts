import { plainBytes, asciiText, utf8Decode, type ByteWriter } from '@skerry/base';
import { Packr } from 'msgpackr';
import { ProtocolError } from './protocol-error.ts';

/** What a frame is made of: the part of MessagePack that needs no extension and no map. */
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

/** Small values share memory of this size. */
const sharedBytes = 8 * 1_024;
/** From here on a value gets memory of its own. */
const largeBytes = 64 * 1_024;

/**
 * MessagePack of `value`; the result is a view of memory that is not reused. `bytes`: about how many it takes, where that is known. A large
 * value is then written once, instead of again each time the memory for it was too small.
 */
export function packWire(value: Wire, bytes = 0): Uint8Array {
  if (bytes >= largeBytes) packr.useBuffer(memory(bytes + sharedBytes));
  const packed = packr.pack(value) as Uint8Array;
  // msgpackr would make all further memory as large.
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

/** `head` is the type byte for a size of one byte; those for two and four bytes follow it. */
function writeSized(writer: ByteWriter, head: number, size: number): ByteWriter {
  if (size < 0x100) return writer.u8(head).u8(size);
  return size < 0x1_0000 ? writer.u8(head + 1).u16(size) : writer.u8(head + 2).u32(size);
}

/** False: the text is long or not ASCII, and nothing was written. */
function writeAscii(writer: ByteWriter, text: string): boolean {
  if (text.length >= 0x100) return false;
  if (text.length < 0x20) writer.u8(0xa0 | text.length);
  else writer.u8(0xd9).u8(text.length);
  if (writer.ascii(text)) return true;
  writer.unwrite(text.length < 0x20 ? 1 : 2);
  return false;
}

/** As msgpackr wants it: a Buffer where there are any. */
function memory(bytes: number): Uint8Array {
  const { Buffer } = globalThis as { readonly Buffer?: { allocUnsafeSlow(bytes: number): Uint8Array } };
  return Buffer === undefined ? new Uint8Array(bytes) : Buffer.allocUnsafeSlow(bytes);
}

/**
 * Reads one MessagePack value that fills `bytes`; byte strings are views of them. Written by hand, unlike the other
 * direction, because the bytes come from strangers: msgpackr allocates whatever length an array claims, recurses without
 * a limit, builds extension types and reads bad UTF-8 as other text. This reads in time and memory that `bytes` bound,
 * and throws MALFORMED_FRAME for everything else.
 */
export function unpackWire(bytes: Uint8Array): Wire {
  const reader = new WireReader(bytes);
  const value = reader.value(0);
  reader.end();
  return value;
}

function malformed(detail: string): ProtocolError {
  return new ProtocolError('MALFORMED_FRAME', detail);
}

export class WireReader {
  readonly #bytes: Uint8Array;
  #view: DataView | null = null;
  /** The last text of the length of a client id: most requests of a frame share it, and one string for all is hashed once. */
  #lastId = '';
  at = 0;

  constructor(bytes: Uint8Array) {
    // Callers get plain views, also of a Buffer.
    this.#bytes = bytes.constructor === Uint8Array ? bytes : plainBytes(bytes);
  }

  /** Throws unless everything was read. */
  end(): void {
    const left = this.#bytes.length - this.at;
    if (left !== 0) throw malformed(`${left} unexpected bytes after the end of the frame`);
  }

  /** Steps into an array and returns its length. -1: the next value is no array, and is left unread. */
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

  #array(count: number, depth: number): Wire[] {
    if (depth >= wireDepthMax) throw malformed(`arrays are nested more than ${wireDepthMax} deep`);
    // Grown element by element: each takes a byte at least, so the input bounds it, not the count that it claims.
    const list: Wire[] = [];
    for (let i = 0; i < count; i++) list.push(this.value(depth + 1));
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

  #take(length: number): Uint8Array {
    const start = this.at;
    if (length > this.#bytes.length - start)
      throw malformed(`expected ${length} bytes, but only ${this.#bytes.length - start} remain`);
    this.at = start + length;
    return this.#bytes.subarray(start, this.at);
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

  /** A view of everything, after stepping over `length` bytes. */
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
