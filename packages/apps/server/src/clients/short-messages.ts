import type { Duplex } from 'node:stream';
import { writeNow } from '@skerry/sockets';
import type { WebSocket } from 'ws';
import type { ClientSocket } from '@skerry/node';

/** The first byte of a frame that holds an unfragmented binary message (RFC 6455, section 5.2). */
const finalBinary = 0x82;
/**
 * A payload length below this value fits in the frame's second byte. This value means that the length is in the next
 * two bytes.
 */
const twoByteLength = 126;

/**
 * Frames short messages for the sockets of one node. `ws` frames a message for each socket, and writes header and
 * payload as two buffers. When one change goes to thousands of sockets, that is the largest cost after the system call.
 */
export class ShortMessageFramer {
  #data: Uint8Array | null = null;
  #frame: Buffer = Buffer.alloc(0);

  /**
   * Adds `sendShort` to `webSocket`. Compression must be off, because `ws` would then queue frames and short messages
   * would overtake them.
   */
  extend(webSocket: WebSocket, socket: Duplex): ClientSocket {
    return Object.assign(webSocket, { sendShort: (data: Uint8Array) => writeNow(socket, this.#frameOf(data)) });
  }

  #frameOf(data: Uint8Array): Buffer {
    if (data === this.#data) return this.#frame;
    const start = data.length < twoByteLength ? 2 : 4;
    const frame = Buffer.allocUnsafe(start + data.length);
    frame[0] = finalBinary;
    frame[1] = Math.min(data.length, twoByteLength);
    if (start === 4) frame.writeUInt16BE(data.length, 2);
    frame.set(data, start);
    this.#data = data;
    return (this.#frame = frame);
  }
}
