import type { EventQueue } from './event-queue.ts';

/** 14 November 2023. */
export const startWallMs = 1_700_000_000_000;

/** A machine's wall clock. It starts out correct, and faults can make it jump, drift or freeze. */
export class WallClock {
  readonly #queue: EventQueue;
  #setAtMs = 0;
  #readingMs = startWallMs;
  /** The clock's speed: 1 is true time, and 0 is frozen. */
  #rate = 1;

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

  #settle(rate: number): void {
    this.#readingMs += (this.#queue.nowMs - this.#setAtMs) * this.#rate;
    this.#setAtMs = this.#queue.nowMs;
    this.#rate = rate;
  }
}
