/* Just enough HTTP/2 and protobuf for two calls. Ten thousand sessions of `node:http2` would take more CPU than the nodes do. */

export const frameType = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
export const flag = { endStream: 1, ack: 1, endHeaders: 4 } as const;
const frameHeaderBytes = 9;
const messageHeaderBytes = 5;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export function encodeFrame({ type, flags, stream, payload }: Frame): Buffer {
  const header = Buffer.of(0, 0, 0, type, flags, 0, 0, 0, stream);
  header.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([header, payload]);
}

/** The connection preface, with flow-control windows of 1 GiB, which never need an update. */
export const preface: Buffer = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  encodeFrame({ type: frameType.settings, flags: 0, stream: 0, payload: Buffer.of(0, 4, 0x40, 0, 0, 0) }),
  encodeFrame({ type: frameType.windowUpdate, flags: 0, stream: 0, payload: Buffer.of(0x40, 0, 0, 0) }),
]);

/** The headers and the first message of a call. */
export function encodeCall(
  path: string,
  message: Buffer,
  { stream, isUnary }: { stream: number; isUnary: boolean },
): Buffer {
  const headers = { ':method': 'POST', ':scheme': 'http', ':authority': 'localhost', ':path': path };
  const literals = Object.entries({ ...headers, 'content-type': 'application/grpc', te: 'trailers' }).flatMap(
    ([name, value]) => [Buffer.of(0, name.length), Buffer.from(name), Buffer.of(value.length), Buffer.from(value)],
  );
  const payload = Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]);
  return Buffer.concat([
    encodeFrame({ type: frameType.headers, flags: flag.endHeaders, stream, payload: Buffer.concat(literals) }),
    encodeFrame({ type: frameType.data, flags: isUnary ? flag.endStream : 0, stream, payload }),
  ]);
}

/** Returns a function that takes the bytes of a connection. */
export function frameReader(onFrame: (frame: Frame) => void): (chunk: Buffer) => void {
  return splitter(
    frameHeaderBytes,
    (header) => header.readUIntBE(0, 3),
    (header, payload) =>
      onFrame({ type: header.readUInt8(3), flags: header.readUInt8(4), stream: header.readUInt32BE(5), payload }),
  );
}

/** Returns a function that takes the data of a stream. */
export function messageReader(onMessage: (message: Fields) => void): (chunk: Buffer) => void {
  return splitter(
    messageHeaderBytes,
    (header) => header.readUInt32BE(1),
    (_, message) => onMessage(new Fields(message)),
  );
}

function splitter(
  headerBytes: number,
  lengthOf: (header: Buffer) => number,
  onItem: (header: Buffer, body: Buffer) => void,
): (chunk: Buffer) => void {
  let rest: Buffer | null = null;
  return (chunk) => {
    let bytes = rest === null ? chunk : Buffer.concat([rest, chunk]);
    while (bytes.length >= headerBytes && bytes.length >= headerBytes + lengthOf(bytes)) {
      const end = headerBytes + lengthOf(bytes);
      onItem(bytes, bytes.subarray(headerBytes, end));
      bytes = bytes.subarray(end);
    }
    rest = bytes.length === 0 ? null : bytes;
  };
}

/** Encodes a protobuf field with a number below 16. */
export function field(number: number, value: number | Buffer): Buffer {
  if (typeof value === 'number') return Buffer.of(number << 3, ...varint(value));
  return Buffer.concat([Buffer.of((number << 3) | 2, ...varint(value.length)), value]);
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [0x80 | (value % 0x80), ...varint(Math.floor(value / 0x80))];
}

/** A protobuf message that has only integers, bytes and nested messages. */
export class Fields {
  readonly #values: (number | Buffer)[][] = [];

  constructor(bytes: Buffer) {
    let at = 0;
    const readVarint = (): number => {
      const byte = bytes.readUInt8(at++);
      return byte < 0x80 ? byte : byte - 0x80 + 0x80 * readVarint();
    };
    while (at < bytes.length) {
      const [tag, value] = [readVarint(), readVarint()];
      (this.#values[tag >> 3] ??= []).push((tag & 7) === 0 ? value : bytes.subarray(at, (at += value)));
    }
  }

  integer(number: number): number {
    return (this.#values[number]?.[0] ?? 0) as number;
  }

  repeated(number: number): readonly Buffer[] {
    return (this.#values[number] ?? []) as Buffer[];
  }

  bytes(number: number): Buffer {
    return this.repeated(number)[0] ?? Buffer.alloc(0);
  }

  message(number: number): Fields {
    return new Fields(this.bytes(number));
  }
}
