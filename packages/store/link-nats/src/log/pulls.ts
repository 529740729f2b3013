import { DelayWindow } from '../window.ts';
import type { Delivery, PullRequest, PullStatus } from './consumer.ts';

/** A standing pull expires after this time, and is then sent again. */
const standingMs = 10_000;
/** The server sends a heartbeat at this interval while a standing pull waits. */
export const heartbeatMs = 1_000;
/** The other pulls expire soon, because nothing else takes back the bytes that they have not used. */
const shortMs = 500;
/** The standing pulls of all logs share this much, or the window if that is larger. */
const standingBytesAll = 96 * 1024;
const standingBytesMin = 2 * 1024;
/** The room for a message's subjects and headers. */
const overheadBytes = 1024;
/** The window is requested in this many pulls, so that data flows while the next pull is on its way. */
const pullsPerWindow = 4;

interface Pull {
  readonly id: number;
  /**
   * - `standing` waits for the next small messages of an idle log.
   * - `spare` waits for the next messages of a busy log.
   * - `backlog` requests messages that are known to wait. Only this kind measures the delay.
   */
  kind: 'standing' | 'spare' | 'backlog';
  readonly sentMs: number;
  bytesLeft: number;
  countLeft: number;
}

/** The bytes that the readers of one region's logs may request together. They take turns while it is full. */
export class ReadWindow {
  readonly delay: DelayWindow;
  /** The open pulls of all readers, except standing ones. */
  readonly pulls: Set<Pull> = new Set();
  /** The readers with a backlog that they have not requested yet, in the order of their turns. */
  readonly waiting: Set<Pulls> = new Set();

  constructor(bytesMax: () => number) {
    this.delay = new DelayWindow(bytesMax);
  }

  serve(nowMs: number): void {
    // A reader that needs more adds itself at the end, where this loop reaches it again.
    for (const reader of this.waiting) {
      if (bytesOf(this.pulls, 'backlog') >= this.delay.bytesAt(nowMs)) return;
      this.waiting.delete(reader);
      reader.pullBacklog(nowMs);
    }
  }
}

export interface PullsOptions {
  readonly window: ReadWindow;
  /** The number of messages that wait at the start. */
  readonly pendingCount: number;
  readonly countMax: number;
  /** The expected limit on the data of one message. */
  readonly partBytes: number;
  /** The factor by which heartbeats are rarer. */
  readonly slowdown: number;
  /** The number of readers on the connection. */
  readonly readerCount: () => number;
  readonly send: (request: PullRequest) => void;
}

/**
 * Decides how many bytes one consumer may deliver. An idle log has only a small standing pull, because all logs may get data
 * at the same moment. A larger message ends that pull, and the log then takes its turns in the window.
 */
export class Pulls {
  readonly #options: PullsOptions;
  /** Oldest first. A delivery does not name its pull, so the bytes left are estimates until a status ends the pull. */
  #open: Pull[] = [];
  #lastId = 0;
  /** The number of messages that are known to wait in the stream. */
  #pendingCount: number;
  /** A pull of this size has room for any message so far. A stream can still hold the larger parts that 0.5 published. */
  #messageBytesMax: number;
  #lastMessageBytes: number;
  /** The bytes that recent traffic has earned for spare pulls. */
  #earnedBytes = 0;

  constructor(options: PullsOptions, nowMs: number) {
    this.#options = options;
    this.#pendingCount = options.pendingCount;
    this.#messageBytesMax = this.#lastMessageBytes = options.partBytes + overheadBytes;
    this.#refill(nowMs);
  }

  get hasBacklog(): boolean {
    return this.#pendingCount > 0;
  }

  /** When the oldest open pull was sent. Null while the log waits for its turn, so that the server has nothing to send. */
  get openSinceMs(): number | null {
    return this.#open[0]?.sentMs ?? null;
  }

  onDelivery({ bytes, pendingCount }: Pick<Delivery, 'bytes' | 'pendingCount'>, nowMs: number): void {
    const { delay, waiting } = this.#options.window;
    const pull = this.#open.find(({ bytesLeft }) => bytesLeft >= bytes);
    if (pull !== undefined) {
      if (pull.kind === 'backlog')
        delay.record({ bytes, delayMs: nowMs - pull.sentMs, isFull: waiting.size > 0 }, nowMs);
      pull.bytesLeft -= bytes;
      // The server sends no status for a pull that is used up exactly.
      if (--pull.countLeft === 0 || pull.bytesLeft === 0) this.#forget((one) => one === pull);
    }
    this.#lastMessageBytes = bytes;
    this.#messageBytesMax = Math.max(this.#messageBytesMax, bytes);
    this.#pendingCount = pendingCount;
    if (pendingCount === 0) this.#earnedBytes = Math.min(delay.bytesAt(nowMs), this.#earnedBytes + 2 * bytes);
    this.#refill(nowMs);
  }

  onStatus(status: PullStatus, nowMs: number): void {
    const isEnded = status.kind !== 'heartbeat';
    // Short pulls end in order. This also covers a pull that was used up, although the estimate says otherwise.
    this.#forget(({ id, kind }) => (id === status.pull ? isEnded : id < status.pull && kind !== 'standing'));
    if (status.kind === 'expired') this.#pendingCount = 0;
    if (status.kind === 'tooSmall') {
      this.#pendingCount = Math.max(1, this.#pendingCount);
      if (status.bytesLeft >= this.#messageBytesMax) this.#messageBytesMax = 2 * status.bytesLeft;
    }
    this.#refill(nowMs);
  }

  /** Takes this log's turn in the window. */
  pullBacklog(nowMs: number): void {
    const missing = Math.ceil(this.#unrequestedBytes / this.#messageBytesMax) * this.#messageBytesMax;
    this.#send('backlog', Math.min(missing, this.#pullBytes(nowMs)), nowMs);
    if (this.#unrequestedBytes > 0) this.#options.window.waiting.add(this);
  }

  close(nowMs: number): void {
    this.#forget(() => true);
    this.#options.window.waiting.delete(this);
    this.#options.window.serve(nowMs);
  }

  get #unrequestedBytes(): number {
    if (this.#pendingCount === 0) return 0;
    const expected = Math.max(this.#messageBytesMax, this.#pendingCount * this.#lastMessageBytes);
    return expected - bytesOf(this.#open, 'backlog');
  }

  #pullBytes(nowMs: number): number {
    const share = this.#options.window.delay.bytesAt(nowMs) / pullsPerWindow;
    return Math.max(1, Math.floor(share / this.#messageBytesMax)) * this.#messageBytesMax;
  }

  #refill(nowMs: number): void {
    const { window } = this.#options;
    if (this.#unrequestedBytes > 0) window.waiting.add(this);
    else window.waiting.delete(this);
    if (this.#pendingCount === 0) this.#awaitNewMessages(nowMs);
    window.serve(nowMs);
  }

  #awaitNewMessages(nowMs: number): void {
    const { window, readerCount, partBytes } = this.#options;
    // The rest of these pulls may stay unused, and must not keep other logs waiting.
    for (const pull of this.#open) if (pull.kind === 'backlog') pull.kind = 'spare';
    const [windowBytes, pullBytes] = [window.delay.bytesAt(nowMs), this.#pullBytes(nowMs)];
    const share = Math.max(standingBytesAll, windowBytes) / readerCount();
    const standingBytes = Math.floor(Math.max(standingBytesMin, Math.min(share, Math.max(partBytes, windowBytes / 4))));
    if (bytesOf(this.#open, 'standing') < standingBytes / 2) this.#send('standing', standingBytes, nowMs);
    while (
      this.#earnedBytes >= pullBytes &&
      bytesOf(window.pulls, 'spare') + bytesOf(window.pulls, 'backlog') < windowBytes
    ) {
      this.#earnedBytes -= pullBytes;
      this.#send('spare', pullBytes, nowMs);
    }
  }

  #send(kind: Pull['kind'], bytes: number, nowMs: number): void {
    const { window, countMax: count, slowdown, send } = this.#options;
    const pull = { id: ++this.#lastId, kind, sentMs: nowMs, bytesLeft: bytes, countLeft: count };
    this.#open.push(pull);
    if (kind === 'standing')
      return send({ id: pull.id, count, bytes, expiresMs: slowdown * standingMs, heartbeatMs: slowdown * heartbeatMs });
    window.pulls.add(pull);
    send({ id: pull.id, count, bytes, expiresMs: shortMs });
  }

  #forget(isEnded: (pull: Pull) => boolean): void {
    for (const pull of this.#open) if (isEnded(pull)) this.#options.window.pulls.delete(pull);
    this.#open = this.#open.filter((pull) => !isEnded(pull));
  }
}

function bytesOf(pulls: Iterable<Pull>, kind: Pull['kind']): number {
  let bytes = 0;
  for (const pull of pulls) if (pull.kind === kind) bytes += pull.bytesLeft;
  return bytes;
}
