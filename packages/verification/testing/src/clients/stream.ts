import type { EventQueue } from '../time/event-queue.ts';
import type { Road } from './road.ts';

interface Passage {
  readonly bytes: number;
  /** The arrival times of the message's first and last byte. */
  readonly fromMs: number;
  readonly toMs: number;
  hasCome: boolean;
}

/**
 * One direction of one connection. It tracks the connection's bytes in flight on a link that it shares with other
 * connections.
 */
export class Stream {
  readonly #queue: EventQueue;
  readonly #road: Road;
  #passages: Passage[] = [];
  #sentBytes = 0;
  /** The bytes of the messages that have arrived and were removed from `#passages`. */
  #settledBytes = 0;
  #heardBytes = 0;
  #lastMessageMs: number = Number.NEGATIVE_INFINITY;

  constructor(queue: EventQueue, road: Road) {
    this.#queue = queue;
    this.#road = road;
  }

  /** The number of bytes that the receiver has so far, including those of an incomplete message. */
  get heardBytes(): number {
    const { nowMs } = this.#queue;
    let bytes = this.#settledBytes;
    for (const { bytes: all, fromMs, toMs, hasCome } of this.#passages) {
      if (hasCome) bytes += all;
      else if (!this.#road.isCut && nowMs > fromMs)
        bytes += Math.floor(all * Math.min(1, (nowMs - fromMs) / (toMs - fromMs)));
    }
    this.#heardBytes = Math.max(this.#heardBytes, bytes);
    return this.#heardBytes;
  }

  /** When the last byte arrived. It is the current time while a message is arriving. */
  get lastByteMs(): number {
    const { nowMs } = this.#queue;
    const isArriving = !this.#road.isCut && this.#passages.some(({ fromMs, hasCome }) => !hasCome && fromMs < nowMs);
    return isArriving ? nowMs : this.#lastMessageMs;
  }

  /** Bytes that the far end does not have yet. */
  get unheardBytes(): number {
    return this.#sentBytes - this.heardBytes;
  }

  /** The number of bytes that the sender's kernel has not accepted yet. */
  get bufferedBytes(): number {
    return Math.min(this.unheardBytes, this.#road.bufferedBytes);
  }

  send(bytes: number, arrive: () => void, onTaken?: () => void): void {
    this.#sentBytes += bytes;
    const passage: Passage = {
      bytes,
      ...this.#road.send(
        bytes,
        () => {
          passage.hasCome = true;
          this.#lastMessageMs = this.#queue.nowMs;
          while (this.#passages[0]?.hasCome === true) this.#settledBytes += this.#passages.shift()?.bytes ?? 0;
          arrive();
        },
        onTaken,
      ),
      hasCome: false,
    };
    this.#passages.push(passage);
  }
}
