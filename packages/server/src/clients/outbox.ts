import {
  encodeFrame,
  forEarlierClient,
  type AnswerMessage,
  type RequestId,
  type ServerMessage,
} from '@skerry/protocol';
import type { ClientLimits } from '../limits.ts';
import { answerBytes } from './answer-bytes.ts';
import type { ClientSocket } from './client-socket.ts';

/** A frame is closed when its messages come to about this many bytes: a tenth of a second at 5 Mbit/s. */
const frameBytes = 64 * 1_024;
/** What is larger waits behind all that is not. */
const largeBytes = 16 * 1_024;
/** So much is given to the socket before it has taken what it has. What is not given yet can be overtaken. */
const windowBytes = 128 * 1_024;
/** A fast line takes all at once. After so much, which takes some 2 ms, it is the turn of the others. */
const turnBytes = 1_024 * 1_024;

export interface OutboxOptions {
  readonly limits: ClientLimits;
  readonly nowMs: () => number;
  /** Tells turns apart. */
  readonly turn: () => number;
  readonly nextTurn: (run: () => void) => void;
  /** Called when the socket took something and {@link Outbox.low} is true. */
  readonly onLow: () => void;
}

/**
 * What one client is to be sent. Messages of a turn go as one frame, or a few when they are large. On a slow line they wait
 * here rather than in the socket, so that a pong or a small answer passes megabytes that came before it. When too much waits,
 * the client's own requests are not read meanwhile.
 *
 * What must stay in order: `seen` before the answers that rest on it, the answers to one watch, and a goodbye after all.
 */
export class Outbox {
  readonly #socket: ClientSocket;
  readonly #options: OutboxOptions;
  /** The client has not said that it knows all types of values. */
  isEarlier = true;
  #small: ServerMessage[] = [];
  #large: ServerMessage[] = [];
  /** Watches that have an answer in `#large`. */
  readonly #largeWatches: Set<RequestId> = new Set();
  /** About, of all messages that wait. */
  #waitingBytes = 0;
  /** Frames that were made elsewhere; they go before all messages. */
  #frames: Uint8Array[] = [];
  /** The frame of which the socket has a part. */
  #begun: { readonly bytes: Uint8Array; at: number } | null = null;
  /** When the socket last took something while there was too much to be sent; null while the client takes what it gets. */
  #stuckSinceMs: number | null = null;
  /** What was given to the socket in one turn. */
  #given: { readonly turn: number; bytes: number } = { turn: Number.NaN, bytes: 0 };
  #isDue = false;

  constructor(socket: ClientSocket, options: OutboxOptions) {
    this.#socket = socket;
    this.#options = options;
  }

  /** True while the client's requests are not read. */
  get stuck(): boolean {
    return this.#stuckSinceMs !== null;
  }

  /** Sent by the next {@link flush}. */
  push(message: ServerMessage): void {
    const bytes = messageBytes(message);
    this.#waitingBytes += bytes;
    const isLarge = bytes >= largeBytes || message.kind === 'goodbye';
    if (!isLarge && !(message.kind === 'answer' && this.#largeWatches.has(message.requestId))) {
      this.#small.push(message);
      return;
    }
    this.#large.push(message);
    if (message.kind === 'answer' && message.answer.kind === 'watch') this.#largeWatches.add(message.requestId);
  }

  /**
   * Sends a response and the `seen` before it at once, if they are small and nothing waits. This is the short path of a change that goes to
   * thousands of connections. Returns false if they must be pushed.
   */
  sendAtOnce(seen: ServerMessage | null, response: AnswerMessage): boolean {
    const socket = this.#socket;
    if (this.#waitingBytes > 0 || this.#small.length + this.#frames.length > 0 || this.#begun !== null) return false;
    if (this.isEarlier || socket.sendShort === undefined || socket.readyState !== socket.OPEN) return false;
    const bytes = answerBytes(response.answer);
    if (bytes >= largeBytes || socket.bufferedAmount > 0) return false;
    const frame = encodeFrame(seen === null ? [response] : [seen, response], bytes);
    // The positions of many partitions can make the frame long.
    if (frame.length >= frameBytes) return false;
    socket.sendShort(frame);
    return true;
  }

  /** A whole frame, sent at once or as soon as the one that is begun is complete. */
  sendFrame(frame: Uint8Array): void {
    this.#frames.push(frame);
    this.flush();
  }

  /** True if so much waits that nothing may be added that the client did not ask for one by one. */
  get full(): boolean {
    return this.#unsentBytes > this.#options.limits.unreadBytesMax;
  }

  /** True if so little waits that the next page of a watched state may be asked for. */
  get low(): boolean {
    return this.#unsentBytes <= this.#options.limits.unreadBytesPause / 4;
  }

  /** True if the client has taken nothing for longer than it may. */
  overdue(nowMs: number): boolean {
    return this.#stuckSinceMs !== null && nowMs - this.#stuckSinceMs > this.#options.limits.slowConsumerMs;
  }

  flush(): void {
    this.#send(windowBytes);
    if (this.#stuckSinceMs !== null || this.#unsentBytes <= this.#options.limits.unreadBytesPause) return;
    this.#stuckSinceMs = this.#options.nowMs();
    this.#socket.pause();
  }

  /** Sends everything now, whatever waits; the last act of a connection. */
  flushAll(): void {
    this.#send(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    this.drop();
  }

  /** Nothing of what waits is sent. */
  drop(): void {
    this.#small = [];
    this.#large = [];
    this.#frames = [];
    this.#begun = null;
    this.#largeWatches.clear();
    this.#waitingBytes = 0;
  }

  get #unsentBytes(): number {
    const begunBytes = this.#begun === null ? 0 : this.#begun.bytes.length - this.#begun.at;
    return this.#waitingBytes + begunBytes + this.#socket.bufferedAmount;
  }

  #send(bufferedMax: number, givenMax = turnBytes): void {
    const turn = this.#options.turn();
    if (this.#given.turn !== turn) this.#given = { turn, bytes: 0 };
    while (this.#socket.readyState === this.#socket.OPEN && this.#socket.bufferedAmount <= bufferedMax) {
      if (this.#given.bytes >= givenMax) {
        this.#goOnLater();
        return;
      }
      const frame = (this.#begun ??= this.#nextFrame());
      if (frame === null) return;
      // In pieces, so that a large message is seen to pass: the socket tells of each when it has taken it.
      const piece = frame.bytes.subarray(frame.at, frame.at + frameBytes);
      frame.at += piece.length;
      this.#given.bytes += piece.length;
      const fin = frame.at === frame.bytes.length;
      if (fin) this.#begun = null;
      this.#socket.send(piece, { binary: true, fin }, this.#onTaken);
    }
  }

  #goOnLater(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#options.nextTurn(() => {
      this.#isDue = false;
      this.#send(windowBytes);
    });
  }

  #nextFrame(): { readonly bytes: Uint8Array; at: number } | null {
    const made = this.#frames.shift();
    if (made !== undefined) return { bytes: made, at: 0 };
    const waitingBytes = this.#waitingBytes;
    const messages = this.#takeMessages();
    if (messages.length === 0) return null;
    const bytes = waitingBytes - this.#waitingBytes;
    return { bytes: encodeFrame(this.isEarlier ? messages.map(forEarlierClient) : messages, bytes), at: 0 };
  }

  #takeMessages(): ServerMessage[] {
    if (this.#large.length === 0 && this.#waitingBytes <= frameBytes) {
      const all = this.#small;
      this.#small = [];
      this.#waitingBytes = 0;
      return all;
    }
    const from = this.#small.length > 0 ? this.#small : this.#large;
    let bytes = 0;
    let count = 0;
    while (count < from.length && bytes < frameBytes) bytes += messageBytes(from[count++] as ServerMessage);
    this.#waitingBytes -= bytes;
    const taken = from.splice(0, count);
    if (this.#large.length === 0) this.#largeWatches.clear();
    return taken;
  }

  readonly #onTaken = (): void => {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    if (this.#stuckSinceMs !== null) this.#goOn();
    this.#send(windowBytes);
    if (this.low) this.#options.onLow();
  };

  #goOn(): void {
    this.#stuckSinceMs = this.#options.nowMs();
    if (this.#unsentBytes > this.#options.limits.unreadBytesPause / 2) return;
    this.#stuckSinceMs = null;
    this.#socket.resume();
  }
}

function messageBytes(message: ServerMessage): number {
  return message.kind === 'answer' ? answerBytes(message.answer) : 0;
}
