import protobuf from 'protobufjs/minimal.js';

export type Writer = protobuf.Writer;

/** A `bytes` field of a response. A string stands for its UTF-8 encoding. */
export type Bytes = Uint8Array | string;

export const noBytes: Buffer = Buffer.alloc(0);

/** Messages inside one another. A nested transaction takes two levels. */
export const nestingMax = 100;
/** The elements of all lists in one request. An element of two bytes on the wire is a whole object in memory. */
export const elementsMax = 20_000;

/** Reads the fields of a Protocol Buffers request. Each method throws if the bytes are malformed or exceed a bound. */
export class MessageReader {
  readonly #reader: protobuf.Reader;
  #depth = 0;
  #elements = 0;

  /** Reads `buffer` from `start` to `end`. `bytes` fields share its memory. */
  constructor(buffer: Buffer, start: number, end: number) {
    this.#reader = new protobuf.BufferReader(buffer);
    this.#reader.pos = start;
    this.#reader.len = end;
  }

  hasMore(): boolean {
    return this.#reader.pos < this.#reader.len;
  }

  tag(): number {
    return this.#reader.tag();
  }

  /** Skips a field that these definitions lack. */
  skip(tag: number): void {
    if (tag >>> 3 === 0) throw new Error('a field has the number 0');
    this.#reader.skipType(tag & 7, this.#depth, tag >>> 3);
  }

  bool(): boolean {
    return this.#reader.bool();
  }

  enum(): number {
    return this.#reader.int32();
  }

  int(): number {
    const reader = this.#reader;
    const start = reader.pos;
    const low = reader.uint32();
    // Four bytes hold 28 bits.
    if (reader.pos - start <= 4) return low;
    reader.pos = start;
    return Number(this.id());
  }

  /** protobufjs would round the value whenever it cannot load its optional package `long`. */
  id(): bigint {
    const reader = this.#reader;
    let value = 0n;
    for (let shift = 0n; shift < 70n && reader.pos < reader.len; shift += 7n) {
      const byte = reader.buf[reader.pos++] as number;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, value);
    }
    throw new Error('an integer is truncated or too long');
  }

  string(): string {
    return this.bytes().toString();
  }

  bytes(): Buffer {
    return this.#reader.bytes() as Buffer;
  }

  message<T>(decode: (input: MessageReader) => T): T {
    if (++this.#depth > nestingMax) throw new Error(`messages are nested more than ${nestingMax} deep`);
    const outerEnd = this.#enter();
    const message = decode(this);
    this.#reader.len = outerEnd;
    this.#depth--;
    return message;
  }

  /** Appends a packed list of enum values. */
  enums(list: number[]): void {
    const outerEnd = this.#enter();
    while (this.hasMore()) list.push(this.element(this.enum()));
    this.#reader.len = outerEnd;
  }

  /** Counts an element of a list. */
  element<T>(value: T): T {
    if (++this.#elements > elementsMax) throw new Error(`its lists have more than ${elementsMax} elements`);
    return value;
  }

  /** Limits reading to a length-delimited field, and returns the previous limit. */
  #enter(): number {
    const reader = this.#reader;
    const outerEnd = reader.len;
    const length = reader.size();
    if (length > outerEnd - reader.pos) throw new Error('a field is longer than its message');
    reader.len = reader.pos + length;
    return outerEnd;
  }
}

/** Writes the value of a field, by its kind. */
export const write = {
  bool: (output: Writer, value: boolean): Writer => output.bool(value),
  enum: (output: Writer, value: number): Writer => output.int32(value),
  int: (output: Writer, value: number): Writer => (value >>> 0 === value ? output.uint32(value) : output.int64(value)),
  id: (output: Writer, value: bigint): Writer =>
    output.int64({ low: Number(BigInt.asIntN(32, value)), high: Number(value >> 32n), unsigned: false }),
  string: (output: Writer, value: string): Writer => output.string(value),
  bytes: (output: Writer, value: Bytes): Writer =>
    typeof value === 'string' ? output.string(value) : output.bytes(value),
};

export function newWriter(): Writer {
  return new protobuf.BufferWriter();
}
