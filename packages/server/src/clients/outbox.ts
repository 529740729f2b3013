import {
  encodeFrame,
  forEarlierClient,
  type AnswerMessage,
  type RequestId,
  type ServerMessage,
} from '@skerry/protocol';
import type { ClientLimits } from '../config/limits.ts';
import { answerBytes } from '../admission/answer-bytes.ts';
import type { ClientSocket } from './client-socket.ts';

/** The approximate size at which a frame is complete. It takes a tenth of a second at 5 Mbit/s. */
const frameBytes = 64 * 1_024;
/** Messages of at least this size wait behind all smaller ones. */
const largeBytes = 16 * 1_024;
/** The limit of unsent bytes in the socket. The rest stays in the outbox, where small messages can overtake it. */
const windowBytes = 128 * 1_024;
/**
 * The byte budget per turn, which takes about 2 ms to send. A fast link never applies backpressure, so it would
 * otherwise starve other connections.
 */
const turnBytes = 1_024 * 1_024;

export interface OutboxOptions {
  readonly limits: ClientLimits;
  readonly nowMs: () => number;
  /** Identifies the current turn. */
  readonly turn: () => number;
  readonly nextTurn: (run: () => void) => void;
  /** Called when the socket has written data and {@link Outbox.isBacklogLow} is true. */
  readonly onBacklogLow: () => void;
}

/**
 * The send queue of one client. The messages of a turn (one event-loop iteration) go out as one frame, or several if
 * they are large. On a slow link they wait here rather than in the socket, so that a pong or a small response can
 * overtake megabytes of earlier data. While the backlog is too large, the node stops reading the client's requests.
 *
 * Three orders are preserved:
 * - A `seen` message precedes the responses that depend on it. It carries the node's applied log positions, which the
 *   client merges into its session token.
 * - The responses of one watch stay in order.
 * - A goodbye comes last.
 */
export class Outbox {
  readonly #socket: ClientSocket;
  readonly #options: OutboxOptions;
  /**
   * True until the client announces that it supports all value types. Until then, messages are converted with
   * `forEarlierClient`.
   */
  isLegacyClient = true;
  #small: ServerMessage[] = [];
  #large: ServerMessage[] = [];
  /** Watches that have a response in `#large`. Their later responses must queue behind it. */
  readonly #largeWatches: Set<RequestId> = new Set();
  /** The approximate size of all queued messages. */
  #queuedBytes = 0;
  /** Frames that are already encoded. They are sent before all queued messages. */
  #encodedFrames: Uint8Array[] = [];
  /** The partially sent frame, and the offset of its next fragment. */
  #partialFrame: { readonly bytes: Uint8Array; at: number } | null = null;
  /** When the socket last made progress while the backlog was too large. Null while the client keeps up. */
  #stuckSinceMs: number | null = null;
  /** The bytes written to the socket in the current turn. */
  #sentThisTurn: { readonly turn: number; bytes: number } = { turn: Number.NaN, bytes: 0 };
  #isSendScheduled = false;

  constructor(socket: ClientSocket, options: OutboxOptions) {
    this.#socket = socket;
    this.#options = options;
  }

  /** True while the backlog is so large that the client's requests are not read. */
  get isStuck(): boolean {
    return this.#stuckSinceMs !== null;
  }

  /** Queues a message for the next {@link flush}. */
  push(message: ServerMessage): void {
    const bytes = messageBytes(message);
    this.#queuedBytes += bytes;
    // A goodbye counts as large, so that it is sent last.
    const isLarge = bytes >= largeBytes || message.kind === 'goodbye';
    if (!isLarge && !(message.kind === 'answer' && this.#largeWatches.has(message.requestId))) {
      this.#small.push(message);
      return;
    }
    this.#large.push(message);
    if (message.kind === 'answer' && message.answer.kind === 'watch') this.#largeWatches.add(message.requestId);
  }

  /**
   * Sends a response and the `seen` before it immediately, if they are small and the queue is empty. This is the fast
   * path for a change that goes to thousands of connections. Returns false if the caller must `push` them instead.
   */
  trySendImmediately(seen: ServerMessage | null, response: AnswerMessage): boolean {
    const socket = this.#socket;
    if (this.#queuedBytes > 0 || this.#small.length + this.#encodedFrames.length > 0 || this.#partialFrame !== null)
      return false;
    if (this.isLegacyClient || socket.sendShort === undefined || socket.readyState !== socket.OPEN) return false;
    const bytes = answerBytes(response.answer);
    if (bytes >= largeBytes || socket.bufferedAmount > 0) return false;
    const frame = encodeFrame(seen === null ? [response] : [seen, response], bytes);
    // The positions of many partitions can make the frame long.
    if (frame.length >= frameBytes) return false;
    socket.sendShort(frame);
    return true;
  }

  /** Sends an encoded frame immediately, or after the partially sent frame. */
  sendFrame(frame: Uint8Array): void {
    this.#encodedFrames.push(frame);
    this.flush();
  }

  /**
   * True if the backlog exceeds `unreadBytesMax`. Responses to calls and requested pages may still be queued, because
   * the node stops taking such requests from a client that does not read. Live watch events arrive regardless, so the
   * next one closes the connection with `SLOW_CONSUMER`.
   */
  get isFull(): boolean {
    return this.#unsentBytes > this.#options.limits.unreadBytesMax;
  }

  /** True if the backlog is small enough to request the next page of a watch. */
  get isBacklogLow(): boolean {
    return this.#unsentBytes <= this.#options.limits.unreadBytesPause / 4;
  }

  /** True if the client has been stuck without reading for longer than `slowConsumerMs`. */
  isStuckTooLong(nowMs: number): boolean {
    return this.#stuckSinceMs !== null && nowMs - this.#stuckSinceMs > this.#options.limits.slowConsumerMs;
  }

  /** Sends as much as the limits allow, and pauses the client's requests if the backlog exceeds `unreadBytesPause`. */
  flush(): void {
    this.#send(windowBytes);
    if (this.#stuckSinceMs !== null || this.#unsentBytes <= this.#options.limits.unreadBytesPause) return;
    this.#stuckSinceMs = this.#options.nowMs();
    this.#socket.pause();
  }

  /** Sends all queued messages regardless of the limits. Call it only before closing the connection. */
  flushAll(): void {
    this.#send(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    this.clear();
  }

  /** Discards all queued messages. */
  clear(): void {
    this.#small = [];
    this.#large = [];
    this.#encodedFrames = [];
    this.#partialFrame = null;
    this.#largeWatches.clear();
    this.#queuedBytes = 0;
  }

  get #unsentBytes(): number {
    const partialFrameBytes = this.#partialFrame === null ? 0 : this.#partialFrame.bytes.length - this.#partialFrame.at;
    return this.#queuedBytes + partialFrameBytes + this.#socket.bufferedAmount;
  }

  /** Writes frames until the socket buffers more than `bufferedMax` bytes, or this turn's byte budget is spent. */
  #send(bufferedMax: number, turnBytesMax = turnBytes): void {
    const turn = this.#options.turn();
    if (this.#sentThisTurn.turn !== turn) this.#sentThisTurn = { turn, bytes: 0 };
    while (this.#socket.readyState === this.#socket.OPEN && this.#socket.bufferedAmount <= bufferedMax) {
      if (this.#sentThisTurn.bytes >= turnBytesMax) {
        this.#sendNextTurn();
        return;
      }
      const frame = (this.#partialFrame ??= this.#nextFrame());
      if (frame === null) return;
      if (frame.at === 0 && this.#trySendLast(frame.bytes)) return;
      // Send in fragments, so that the socket's callback for each one shows the progress of a large message.
      const fragment = frame.bytes.subarray(frame.at, frame.at + frameBytes);
      frame.at += fragment.length;
      this.#sentThisTurn.bytes += fragment.length;
      const fin = frame.at === frame.bytes.length;
      if (fin) this.#partialFrame = null;
      this.#socket.send(fragment, { binary: true, fin }, this.#onWritten);
    }
  }

  /** Sends the last frame of the queue directly if it is small, because nothing then waits for the socket to report its progress. */
  #trySendLast(frame: Uint8Array): boolean {
    const socket = this.#socket;
    const isLast = this.#small.length + this.#large.length + this.#encodedFrames.length === 0;
    if (!isLast || frame.length >= largeBytes || socket.bufferedAmount > 0 || this.isStuck) return false;
    if (socket.sendShort === undefined) return false;
    this.#partialFrame = null;
    socket.sendShort(frame);
    return true;
  }

  #sendNextTurn(): void {
    if (this.#isSendScheduled) return;
    this.#isSendScheduled = true;
    this.#options.nextTurn(() => {
      this.#isSendScheduled = false;
      this.#send(windowBytes);
    });
  }

  #nextFrame(): { readonly bytes: Uint8Array; at: number } | null {
    const encoded = this.#encodedFrames.shift();
    if (encoded !== undefined) return { bytes: encoded, at: 0 };
    const queuedBytesBefore = this.#queuedBytes;
    const messages = this.#takeMessages();
    if (messages.length === 0) return null;
    const bytes = queuedBytesBefore - this.#queuedBytes;
    return { bytes: encodeFrame(this.isLegacyClient ? messages.map(forEarlierClient) : messages, bytes), at: 0 };
  }

  #takeMessages(): ServerMessage[] {
    if (this.#large.length === 0 && this.#queuedBytes <= frameBytes) {
      const all = this.#small;
      this.#small = [];
      this.#queuedBytes = 0;
      return all;
    }
    const queue = this.#small.length > 0 ? this.#small : this.#large;
    let bytes = 0;
    let count = 0;
    while (count < queue.length && bytes < frameBytes) bytes += messageBytes(queue[count++] as ServerMessage);
    this.#queuedBytes -= bytes;
    const taken = queue.splice(0, count);
    if (this.#large.length === 0) this.#largeWatches.clear();
    return taken;
  }

  readonly #onWritten = (): void => {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    if (this.#stuckSinceMs !== null) this.#resumeIfDrained();
    this.#send(windowBytes);
    if (this.isBacklogLow) this.#options.onBacklogLow();
  };

  #resumeIfDrained(): void {
    this.#stuckSinceMs = this.#options.nowMs();
    if (this.#unsentBytes > this.#options.limits.unreadBytesPause / 2) return;
    this.#stuckSinceMs = null;
    this.#socket.resume();
  }
}

function messageBytes(message: ServerMessage): number {
  return message.kind === 'answer' ? answerBytes(message.answer) : 0;
}
