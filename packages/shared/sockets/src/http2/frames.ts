// The frames of HTTP/2, RFC 9113.

export const preface: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export const frameType = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const flag = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

export const errorCode = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

export const frameHeaderBytes = 9;
/** The protocol's default. Every peer accepts frames of this size, and this server accepts no larger ones. */
export const payloadBytesMax = 16_384;
export const initialWindowBytes = 65_535;
export const windowBytesMax: number = 2 ** 31 - 1;

const fixedSizes = new Map<number, number>([
  [frameType.priority, 5],
  [frameType.reset, 4],
  [frameType.ping, 8],
  [frameType.windowUpdate, 4],
]);

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
  readonly payload: Buffer;
}

/** A violation of the protocol that ends the connection. */
export class Http2Error extends Error {
  override readonly name = 'Http2Error';
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

export function encodeFrames(frames: readonly Frame[]): Buffer {
  let size = 0;
  for (const { payload } of frames) size += frameHeaderBytes + payload.length;
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const { type, flags, streamId, payload } of frames) {
    putUint32(bytes, at, payload.length * 256 + type);
    bytes[at + 4] = flags;
    putUint32(bytes, at + 5, streamId);
    bytes.set(payload, at + frameHeaderBytes);
    at += frameHeaderBytes + payload.length;
  }
  return bytes;
}

/* Buffer's own methods validate their arguments, which in code that V8 has not optimized yet takes longer than the access. */

function putUint32(bytes: Buffer, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function uint32At(bytes: Buffer, at: number): number {
  const high = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
  return high * 0x1_0000 + (((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number));
}

/** The frame at this offset, or null if it is incomplete. Its payload shares the memory of `bytes`. */
export function decodeFrame(bytes: Buffer, at: number): Frame | null {
  const start = at + frameHeaderBytes;
  if (start > bytes.length) return null;
  const first = uint32At(bytes, at);
  const length = first >>> 8;
  if (length > payloadBytesMax) throw new Http2Error(errorCode.frameSize, `a frame has ${length} bytes`);
  if (start + length > bytes.length) return null;
  return {
    type: first & 0xff,
    flags: bytes[at + 4] as number,
    streamId: uint32At(bytes, at + 5) & windowBytesMax,
    payload: bytes.subarray(start, start + length),
  };
}

/** The payload of a DATA or HEADERS frame, without its padding and priority. */
export function contentOf({ type, flags, payload }: Frame): Buffer {
  const isPadded = (flags & flag.padded) !== 0;
  const start = (isPadded ? 1 : 0) + (type === frameType.headers && (flags & flag.priority) !== 0 ? 5 : 0);
  if (start === 0) return payload;
  const end = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
  if (end < start) throw violation('a frame is shorter than its padding');
  return payload.subarray(start, end);
}

/** Throws if a frame's size or stream does not suit its type. */
export function checkFrame({ type, flags, streamId, payload }: Frame): void {
  const isOfConnection = type === frameType.settings || type === frameType.ping || type === frameType.goAway;
  const isOfEither = type === frameType.windowUpdate || type > frameType.continuation;
  if (!isOfEither && isOfConnection !== (streamId === 0))
    throw violation(`a frame of type ${type} is on stream ${streamId}`);
  const size = type === frameType.settings && (flags & flag.ack) !== 0 ? 0 : fixedSizes.get(type);
  if (size !== undefined && payload.length !== size)
    throw new Http2Error(errorCode.frameSize, `a frame of type ${type} has ${payload.length} bytes`);
  if (type === frameType.priority || (type === frameType.headers && (flags & flag.priority) !== 0)) {
    const at = type === frameType.headers && (flags & flag.padded) !== 0 ? 1 : 0;
    if (payload.length >= at + 4 && (payload.readUInt32BE(at) & windowBytesMax) === streamId)
      throw violation(`stream ${streamId} depends on itself`);
  }
}

export function violation(message: string): Http2Error {
  return new Http2Error(errorCode.protocol, message);
}

export function uint32s(...numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * numbers.length);
  for (const [index, number] of numbers.entries()) bytes.writeUInt32BE(number, 4 * index);
  return bytes;
}
