/** What a line is like, the same each way. */
export interface LineQuality {
  /** Default: no limit. */
  readonly mbitPerSecond?: number;
  readonly roundTripMs?: number;
  /** Up to so much more, each way. */
  readonly jitterMs?: number;
  /** Of the packets. TCP hides the loss: what was lost comes a retransmission time-out later, and all behind it waits. */
  readonly lossPercent?: number;
  /** What the router before the line takes in ahead of it, as the time in which that passes. Default: 100 */
  readonly bufferMs?: number;
}

/** The lines that tests are tried on: three bandwidths, three distances, with loss and without. */
export const usualLines: readonly Required<Omit<LineQuality, 'jitterMs' | 'bufferMs'>>[] = [5, 20, 50].flatMap(
  (mbitPerSecond) =>
    [1, 80, 250].flatMap((roundTripMs) => [0, 1].map((lossPercent) => ({ mbitPerSecond, roundTripMs, lossPercent }))),
);

const packetBytes = 1_460;
/** Linux waits at least so long for an acknowledgement before it sends again, and a round trip more. */
const retransmitMsMin = 200;
/** Pieces pass whole. So much of the line's time each costs few timers, and no other connection waits long for its turn. */
const pieceMs = 4;
const pieceBytesMax = 65_536;

/** One direction of a line, for all connections on it: says when what enters comes out. The time is an argument. */
export class Lane {
  quality: LineQuality;
  readonly #random: () => number;
  /** When all that has entered will have left the router's buffer. */
  #freeAtMs = 0;

  constructor(quality: LineQuality, random: () => number = Math.random) {
    this.quality = quality;
    this.#random = random;
  }

  get #bytesPerMs(): number {
    return ((this.quality.mbitPerSecond ?? Infinity) * 1e6) / 8 / 1_000;
  }

  /** How much enters at once at most. */
  get pieceBytes(): number {
    return Math.min(pieceBytesMax, Math.max(packetBytes, Math.ceil(this.#bytesPerMs * pieceMs)));
  }

  /** What one connection has on the way at most: what the buffer and the line hold. */
  get flightBytesMax(): number {
    const { bufferMs = 100, roundTripMs = 0 } = this.quality;
    return Math.min(16 * 1_024 * 1_024, Math.max(pieceBytesMax, this.#bytesPerMs * (bufferMs + roundTripMs)));
  }

  /** How long until the buffer has room; 0: now. */
  waitMs(nowMs: number): number {
    const { bufferMs = 100 } = this.quality;
    const queuedMs = this.#freeAtMs - nowMs;
    return queuedMs < bufferMs ? 0 : queuedMs - bufferMs + pieceMs;
  }

  /** When the last of so many bytes, which enter now, comes out at the far end. */
  enter(bytes: number, nowMs: number): number {
    const { roundTripMs = 0, jitterMs = 0, lossPercent = 0 } = this.quality;
    this.#freeAtMs = Math.max(nowMs, this.#freeAtMs) + bytes / this.#bytesPerMs;
    const passes = (1 - lossPercent / 100) ** Math.ceil(bytes / packetBytes);
    const isLost = lossPercent > 0 && this.#random() >= passes;
    return (
      this.#freeAtMs +
      roundTripMs / 2 +
      (jitterMs > 0 ? this.#random() * jitterMs : 0) +
      (isLost ? retransmitMsMin + roundTripMs : 0)
    );
  }
}
