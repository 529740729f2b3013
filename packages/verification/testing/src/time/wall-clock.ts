import type { EventQueue } from './event-queue.ts';
import type { Range } from './range.ts';

/** 14 November 2023. */
export const startWallMs = 1_700_000_000_000;

/** A machine's wall clock. It starts out correct, and faults can make it jump, drift or freeze. */
export class WallClock {
  readonly #queue: EventQueue;
  #setAtMs = 0;
  #readingMs = startWallMs;
  /** The clock's speed: 1 is true time, and 0 is frozen. */
  #rate = 1;
  /** The clock's lead over true time at each change, since the last {@link takeErrorRangeMs}. */
  readonly #errorsMs: number[] = [];

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  get wallMs(): number {
    return Math.floor(this.#readingMs + (this.#queue.nowMs - this.#setAtMs) * this.#rate);
  }

  jump(byMs: number): void {
    this.#settle(this.#rate);
    this.#readingMs += byMs;
  }

  setRate(rate: number): void {
    this.#settle(rate);
  }

  /** Resets the clock to true time, as NTP would. */
  correct(): void {
    this.#settle(1);
    this.#readingMs = startWallMs + this.#queue.nowMs;
  }

  /** Returns the least and the most by which the clock has been ahead of true time since the last call. */
  takeErrorRangeMs(): Range {
    this.#settle(this.#rate);
    const errorsMs = this.#errorsMs.splice(0);
    return { min: Math.min(...errorsMs), max: Math.max(...errorsMs) };
  }

  #settle(rate: number): void {
    this.#errorsMs.push(this.#readingMs - startWallMs - this.#setAtMs);
    this.#readingMs += (this.#queue.nowMs - this.#setAtMs) * this.#rate;
    this.#setAtMs = this.#queue.nowMs;
    this.#rate = rate;
    this.#errorsMs.push(this.#readingMs - startWallMs - this.#setAtMs);
  }
}
