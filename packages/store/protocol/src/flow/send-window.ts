import type { AckMessage } from '../wire/messages.ts';
import { ProtocolError } from '../wire/protocol-error.ts';

/** How long data should wait in the queues of the path. A renewal that overtakes the sender's backlog still waits this long. */
const queueMsTarget = 500;
/** The initial window takes one second at 256 kbit/s. */
const initialBytes = 32 * 1_024;
const bytesMin = 16 * 1_024;
const bytesMax = 8 * 1_024 * 1_024;
/** After this long without traffic, the window starts again, because the path may have become slower. TCP does the same. */
const idleMs = 1_000;

/** A `piece` or a `mark` that has not been acknowledged. */
interface Checkpoint {
  readonly sentMs: number;
  /** The bytes that its acknowledgment releases. */
  readonly bytes: number;
  /** The unacknowledged bytes when it was sent, including its own. */
  readonly inFlightBytes: number;
}

/**
 * Limits the bytes that one side of a connection has in flight, so that its backlog waits where urgent messages can overtake
 * it. The kernel would accept megabytes, which take minutes on a slow link.
 *
 * The window follows the one-way queuing delay, as in LEDBAT (RFC 6817). It at most doubles in a round trip.
 */
export class SendWindow {
  #bytes = initialBytes;
  #capacityBytes = initialBytes;
  #inFlightBytes = 0;
  /** The part of `#inFlightBytes` that no checkpoint follows yet. */
  #unmarkedBytes = 0;
  /** Oldest first. */
  readonly #checkpoints: Checkpoint[] = [];
  #acknowledgedCount = 0;
  /** The number of checkpoints that had been sent when the window was last full. Only these can enlarge it. */
  #fullAtCount = 0;
  #activeMs = 0;
  #roundTripMsMin: number = Number.POSITIVE_INFINITY;
  /** Includes the offset between the two clocks, which cancels out. */
  #oneWayMsMin: number = Number.POSITIVE_INFINITY;

  get bytes(): number {
    return this.#bytes;
  }

  /** The bytes that the path carries in a round trip plus the target delay. On a fast path, this far exceeds the window. */
  get capacityBytes(): number {
    return this.#capacityBytes;
  }

  /** True if the window has held data back since the oldest unacknowledged checkpoint, or until just now. */
  get isLimiting(): boolean {
    return this.#fullAtCount > 0 && this.#fullAtCount >= this.#acknowledgedCount;
  }

  /** True if a checkpoint must follow. A full window therefore always has an acknowledgment to wait for. */
  get needsCheckpoint(): boolean {
    return this.#unmarkedBytes >= this.#bytes / 2;
  }

  /** Call it only when there is data to send. */
  hasRoom(nowMs: number): boolean {
    if (this.#checkpoints.length === 0 && nowMs - this.#activeMs > idleMs) this.#restart();
    if (this.#inFlightBytes < this.#bytes) return true;
    this.#fullAtCount = this.#acknowledgedCount + this.#checkpoints.length + (this.needsCheckpoint ? 1 : 0);
    return false;
  }

  sent(bytes: number, nowMs: number): void {
    this.#inFlightBytes += bytes;
    this.#unmarkedBytes += bytes;
    this.#activeMs = nowMs;
  }

  checkpoint(nowMs: number): void {
    this.#checkpoints.push({ sentMs: nowMs, bytes: this.#unmarkedBytes, inFlightBytes: this.#inFlightBytes });
    this.#unmarkedBytes = 0;
  }

  /** Throws {@link ProtocolError} if the peer acknowledges more than was sent. */
  acknowledge({ count, timeMs }: AckMessage, nowMs: number): void {
    const sentCount = this.#acknowledgedCount + this.#checkpoints.length;
    if (count > sentCount)
      throw new ProtocolError('MALFORMED_FRAME', `an ack counts ${count} pieces and marks, but ${sentCount} were sent`);
    const acknowledged = this.#checkpoints.splice(0, count - this.#acknowledgedCount);
    const last = acknowledged.at(-1);
    if (last === undefined) return;
    const releasedBytes = acknowledged.reduce((sum, { bytes }) => sum + bytes, 0);
    const mayGrow = this.#acknowledgedCount < this.#fullAtCount;
    this.#acknowledgedCount = count;
    this.#inFlightBytes -= releasedBytes;
    this.#activeMs = nowMs;
    const queueMs = this.#queueMsOf(nowMs - last.sentMs, timeMs - last.sentMs);
    const baseMs = Math.max(1, this.#roundTripMsMin);
    const capacityBytes = (last.inFlightBytes * (baseMs + queueMsTarget)) / (baseMs + queueMs);
    if (queueMs > queueMsTarget) this.#bytes = Math.max(bytesMin, Math.min(this.#bytes, capacityBytes));
    else if (mayGrow)
      this.#bytes = Math.max(this.#bytes, Math.min(this.#bytes + releasedBytes, capacityBytes, bytesMax));
    this.#capacityBytes = Math.max(this.#bytes, capacityBytes);
  }

  /** The round trip bounds the result, because clocks that drift apart would look like a growing queue. */
  #queueMsOf(roundTripMs: number, oneWayMs: number): number {
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, roundTripMs);
    this.#oneWayMsMin = Math.min(this.#oneWayMsMin, oneWayMs);
    return Math.min(oneWayMs - this.#oneWayMsMin, roundTripMs - this.#roundTripMsMin);
  }

  #restart(): void {
    this.#bytes = this.#capacityBytes = initialBytes;
    this.#inFlightBytes = this.#unmarkedBytes = this.#fullAtCount = 0;
    this.#roundTripMsMin = this.#oneWayMsMin = Number.POSITIVE_INFINITY;
  }
}
