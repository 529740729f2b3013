import {
  encodeFrame,
  PacedSender,
  smallPieceBytes,
  type AckMessage,
  type AnswerMessage,
  type RequestId,
  type ServerMessage,
} from '@skerry/protocol';
import type { ClientLimits } from './limits.ts';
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
 * The kernel still takes megabytes ahead of such a message. A client that acknowledges data is therefore *paced*: the outbox
 * sends only as much as a window allows, and sends large frames in pieces, which small messages overtake too (I29).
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
  #small: ServerMessage[] = [];
  #large: ServerMessage[] = [];
  /** The messages of a paced client that need no room in the window. */
  #urgent: ServerMessage[] = [];
  /** Null unless the client is paced. */
  #sender: PacedSender | null = null;
  /** The bytes that a paced client has sent since it became stuck. */
  #heldBytes = 0;
  /** Watches that have a response in `#large`, or in a partly sent frame. Their later responses must queue behind it. */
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

  /** True if the socket is read even while the client is stuck, for its acknowledgments and renewals. */
  get isPaced(): boolean {
    return this.#sender !== null && this.#heldBytes <= this.#options.limits.unreadBytesPause;
  }

  /** Paces the client from now on, unless a backlog has already formed without pacing. */
  startPacing(wantsSmallPieces: boolean): void {
    if (this.#sender !== null || this.#partialFrame !== null || this.isStuck) return;
    this.#sender = new PacedSender(wantsSmallPieces ? smallPieceBytes : largeBytes, (frame) => this.#write(frame));
  }

  /** Throws `ProtocolError` if the client acknowledges more than was sent. */
  acknowledge(ack: AckMessage): void {
    this.#sender?.acknowledge(ack, this.#options.nowMs());
    this.#onWritten();
  }

  /**
   * Counts a frame from the client. The requests of a stuck client wait in memory, so above a limit the socket is paused after
   * all. No acknowledgment can arrive then, and the window no longer applies until the backlog has drained.
   */
  received(bytes: number): void {
    if (!this.isStuck || !this.isPaced) return;
    this.#heldBytes += bytes;
    if (this.isPaced) return;
    this.#socket.pause();
    this.#send(windowBytes);
  }

  /** Queues a small message that depends on no other, and that overtakes all others if the client is paced. */
  pushUrgent(message: ServerMessage): void {
    if (this.#sender === null) return this.push(message);
    // Acknowledgments are cumulative.
    if (message.kind === 'ack' && this.#urgent.at(-1)?.kind === 'ack') this.#urgent.pop();
    this.#urgent.push(message);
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
    if (message.kind === 'answer' && (message.answer.kind === 'watch' || message.answer.kind === 'changes'))
      this.#largeWatches.add(message.requestId);
  }

  /**
   * Sends a response and the `seen` before it immediately, if they are small and the queue is empty. This is the fast
   * path for a change that goes to thousands of connections. Returns false if the caller must `push` them instead.
   */
  trySendImmediately(seen: ServerMessage | null, response: AnswerMessage): boolean {
    const socket = this.#socket;
    if (this.#hasBacklog) return false;
    if (socket.sendShort === undefined || socket.readyState !== socket.OPEN) return false;
    const bytes = answerBytes(response.answer);
    if (bytes >= largeBytes || socket.bufferedAmount > 0) return false;
    const frame = encodeFrame(seen === null ? [response] : [seen, response], bytes);
    // The positions of many partitions can make the frame long.
    if (frame.length >= frameBytes) return false;
    if (this.#sender === null) {
      socket.sendShort(frame);
      return true;
    }
    const nowMs = this.#options.nowMs();
    if (!this.#sender.prepare(nowMs)) return false;
    this.#sender.sendWhole(frame, nowMs);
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
    if (!this.isPaced) this.#socket.pause();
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
    this.#urgent = [];
    this.#sender = null;
    this.#encodedFrames = [];
    this.#partialFrame = null;
    this.#largeWatches.clear();
    this.#queuedBytes = 0;
  }

  /** Urgent messages do not count, because they need no order. */
  get #hasBacklog(): boolean {
    return this.#small.length + this.#large.length + this.#encodedFrames.length > 0 || this.#partlySentBytes > 0;
  }

  /** The unsent rest of a partly sent frame. */
  get #partlySentBytes(): number {
    if (this.#sender !== null) return this.#sender.unsentBytes;
    return this.#partialFrame === null ? 0 : this.#partialFrame.bytes.length - this.#partialFrame.at;
  }

  get #unsentBytes(): number {
    return this.#queuedBytes + this.#partlySentBytes + this.#socket.bufferedAmount;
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
      const mayWait = this.isPaced && bufferedMax < Number.POSITIVE_INFINITY;
      if (!(this.#sender === null ? this.#sendFragment() : this.#sendPaced(this.#sender, mayWait))) return;
      if (this.#large.length === 0 && this.#partlySentBytes === 0 && this.#largeWatches.size > 0)
        this.#largeWatches.clear();
    }
  }

  /** Sends in fragments, so that the socket's callback for each one shows the progress of a large message. */
  #sendFragment(): boolean {
    if (!this.#hasBacklog) return false;
    const frame = (this.#partialFrame ??= { bytes: this.#nextFrame(frameBytes), at: 0 });
    const fragment = frame.bytes.subarray(frame.at, frame.at + frameBytes);
    frame.at += fragment.length;
    const fin = frame.at === frame.bytes.length;
    if (fin) this.#partialFrame = null;
    if (fragment.length === frame.bytes.length) this.#write(fragment);
    else {
      this.#sentThisTurn.bytes += fragment.length;
      this.#socket.send(fragment, { binary: true, fin }, this.#onWritten);
    }
    return true;
  }

  /** Sends one frame or piece. Returns false if there is nothing to send, or if `mayWait` and the window is full. */
  #sendPaced(sender: PacedSender, mayWait: boolean): boolean {
    if (!this.#hasBacklog && this.#urgent.length === 0) return false;
    const nowMs = this.#options.nowMs();
    const hasRoom = this.#hasBacklog && (sender.prepare(nowMs) || !mayWait);
    const hasSmall = this.#small.length + this.#encodedFrames.length > 0;
    // A goodbye is last in `#large`, so it never overtakes the rest of a frame.
    if (hasRoom && hasSmall) sender.sendWhole(this.#nextFrame(Math.min(frameBytes, sender.wholeBytesMax)), nowMs);
    else if (this.#urgent.length > 0) this.#write(encodeFrame(this.#urgent.splice(0), 0));
    else if (!hasRoom) return false;
    else if (sender.unsentBytes > 0) sender.sendNextPiece(nowMs);
    else sender.send(this.#nextFrame(frameBytes), nowMs);
    return true;
  }

  /** Writes a whole frame. The last small frame needs no callback, because nothing then waits for the socket's progress. */
  #write(frame: Uint8Array): void {
    const socket = this.#socket;
    this.#sentThisTurn.bytes += frame.length;
    const isShort = frame.length < largeBytes && !this.#hasBacklog && socket.bufferedAmount === 0 && !this.isStuck;
    if (isShort && socket.sendShort !== undefined) socket.sendShort(frame);
    else socket.send(frame, { binary: true, fin: true }, this.#onWritten);
  }

  #sendNextTurn(): void {
    if (this.#isSendScheduled) return;
    this.#isSendScheduled = true;
    this.#options.nextTurn(() => {
      this.#isSendScheduled = false;
      this.#send(windowBytes);
    });
  }

  /** Takes messages of about `bytesMax` from the backlog. Urgent messages lead a frame of small ones, to save a write. */
  #nextFrame(bytesMax: number): Uint8Array {
    const encoded = this.#encodedFrames.shift();
    if (encoded !== undefined) return encoded;
    const queuedBytesBefore = this.#queuedBytes;
    let messages = this.#takeMessages(bytesMax);
    if (this.#urgent.length > 0) messages = this.#urgent.splice(0).concat(messages);
    return encodeFrame(messages, queuedBytesBefore - this.#queuedBytes);
  }

  #takeMessages(bytesMax: number): ServerMessage[] {
    if (this.#large.length === 0 && this.#queuedBytes <= bytesMax) {
      const all = this.#small;
      this.#small = [];
      this.#queuedBytes = 0;
      return all;
    }
    const queue = this.#small.length > 0 ? this.#small : this.#large;
    let bytes = 0;
    let count = 0;
    while (count < queue.length && bytes < bytesMax) bytes += messageBytes(queue[count++] as ServerMessage);
    this.#queuedBytes -= bytes;
    return queue.splice(0, count);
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
    this.#heldBytes = 0;
    this.#socket.resume();
  }
}

function messageBytes(message: ServerMessage): number {
  return message.kind === 'answer' ? answerBytes(message.answer) : 0;
}
