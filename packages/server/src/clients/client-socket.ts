import type { Duplex } from 'node:stream';
import { writeNow } from '@skerry/sockets';
import type { WebSocket } from 'ws';

/** What a connection needs of its WebSocket. */
export interface ClientSocket {
  readonly readyState: number;
  readonly OPEN: number;
  /** Bytes that the system has not taken yet. */
  readonly bufferedAmount: number;
  /** `taken`: the system has it. `fin`: the last piece of its message. */
  send(data: Uint8Array, options: { readonly binary: boolean; readonly fin: boolean }, taken: () => void): void;
  /** Sends a whole message of less than 64 KiB, without telling when the system has it. `data` may be sent to other sockets too. */
  sendShort?(data: Uint8Array): void;
  ping(): void;
  /** No more is read. */
  pause(): void;
  resume(): void;
  close(code: number, reason: string): void;
  terminate(): void;
  on(event: 'message', listener: (data: unknown, isBinary: boolean) => void): void;
  on(event: 'pong' | 'close', listener: () => void): void;
  on(event: 'error', listener: (error: Error & { readonly code?: string }) => void): void;
}

/** The first byte of a frame that is a whole binary message (RFC 6455, section 5.2). */
const finalBinary = 0x82;
/** A shorter length stands in the second byte. This value says that two more bytes have it. */
const twoByteLength = 126;

/**
 * Frames short messages for the sockets of one node. `ws` frames a message for each socket, and writes header and payload as two buffers.
 * When one change goes to thousands of sockets, that costs more than everything else besides the system call.
 */
export class ShortMessages {
  #data: Uint8Array | null = null;
  #frame: Buffer = Buffer.alloc(0);

  /** `webSocket` must not compress, because `ws` would then queue frames, which these would overtake. */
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
