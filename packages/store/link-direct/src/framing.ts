import { DecodeError } from '@skerry/base';

/** Each frame in a message is prefixed with its length, as a 32-bit big-endian integer. */
export const frameHeaderBytes = 4;

/** Encodes the frames, in order, as one message. `byteCount` is the sum of their lengths. */
export function encodeMessage(frames: readonly Uint8Array[], byteCount: number): Buffer {
  const message = Buffer.allocUnsafe(byteCount + frames.length * frameHeaderBytes);
  let at = 0;
  for (const frame of frames) {
    at = message.writeUInt32BE(frame.length, at);
    message.set(frame, at);
    at += frame.length;
  }
  return message;
}

/**
 * Throws {@link DecodeError} unless `message` consists of complete frames. This runs before any frame is delivered, so
 * that a malformed message delivers none.
 */
export function checkMessage(message: Buffer): void {
  if (message.length === 0) throw new DecodeError('the message has no frames');
  let at = 0;
  while (at < message.length) {
    if (message.length - at < frameHeaderBytes) throw new DecodeError('the length of a frame is truncated');
    at += frameHeaderBytes + message.readUInt32BE(at);
  }
  if (at !== message.length) throw new DecodeError('a frame is truncated');
}

/** Yields the frames of a validated message as views. They are produced lazily, so many empty frames cost no memory. */
export function* framesOf(message: Buffer): Generator<Uint8Array> {
  for (let at = 0; at < message.length;) {
    const length = message.readUInt32BE(at);
    at += frameHeaderBytes;
    // Yield a plain Uint8Array, because receivers expect slice() to copy, and a Buffer's slice() returns a view.
    yield new Uint8Array(message.buffer, message.byteOffset + at, length);
    at += length;
  }
}
