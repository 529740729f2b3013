import { decodeServerFrame, type ServerMessage } from '@skerry/protocol';
import type { ClientSocket } from '../clients/client-socket.ts';

/** A fake WebSocket that buffers sent data until the test calls `pass`. The test plays the client. */
export class SlowSocket implements ClientSocket {
  readonly OPEN = 1;
  readyState = 1;
  paused = false;
  readonly closes: { readonly code: number; readonly reason: string }[] = [];
  terminated = false;
  pings = 0;
  #queue: { readonly bytes: Uint8Array; readonly fin: boolean; readonly taken: () => void }[] = [];
  #pieces: Uint8Array[] = [];
  readonly #listeners = new Map<string, (...args: never[]) => void>();
  /** The messages that reached the client, by frame. */
  readonly frames: ServerMessage[][] = [];

  get bufferedAmount(): number {
    return this.#queue.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  send(bytes: Uint8Array, { fin }: { readonly fin: boolean }, taken: () => void): void {
    this.#queue.push({ bytes, fin, taken });
  }

  /** Delivers up to `pieces` buffered fragments to the client. */
  pass(pieces: number = Number.POSITIVE_INFINITY): void {
    for (let left = pieces; left > 0; left--) {
      const piece = this.#queue.shift();
      if (piece === undefined) return;
      this.#pieces.push(piece.bytes);
      if (piece.fin) {
        this.frames.push(decodeServerFrame(Buffer.concat(this.#pieces)));
        this.#pieces = [];
      }
      piece.taken();
    }
  }

  /** Emits a socket event, as if the client had caused it. */
  emit(event: string, ...args: unknown[]): void {
    this.#listeners.get(event)?.(...(args as never[]));
  }

  on(event: string, listener: (...args: never[]) => void): void {
    this.#listeners.set(event, listener);
  }

  ping(): void {
    this.pings++;
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }

  close(code: number, reason: string): void {
    this.closes.push({ code, reason });
  }

  terminate(): void {
    this.terminated = true;
  }
}
