import type { Host } from './host.ts';

/** Timers that are due within this many milliseconds of each other fire together. */
export const graceMs = 5;

/** A timer that runs one callback at the earliest of all requested times. */
export class Alarm {
  readonly #host: Host;
  readonly #run: () => void;
  #timer: { readonly dueMs: number; readonly cancel: () => void } | null = null;
  #stopped = false;

  constructor(host: Host, run: () => void) {
    this.#host = host;
    this.#run = run;
  }

  /**
   * Schedules the callback. It runs immediately if `atMs` has passed, and otherwise no sooner than `graceMs` from now.
   */
  at(atMs: number): void {
    if (this.#stopped || atMs === Number.POSITIVE_INFINITY) return;
    // Every call schedules the alarm. Usually an earlier timer is already set, and this check avoids reading the clock.
    if (this.#timer !== null && this.#timer.dueMs <= atMs) return;
    const nowMs = this.#host.nowMs();
    const dueMs = atMs <= nowMs ? nowMs : Math.max(atMs, nowMs + graceMs);
    if (this.#timer !== null && this.#timer.dueMs <= dueMs) return;
    this.#timer?.cancel();
    this.#timer = { dueMs, cancel: this.#host.setTimer(dueMs - nowMs, this.#ring) };
  }

  readonly #ring = (): void => {
    this.#timer = null;
    if (!this.#stopped) this.#run();
  };

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }
}
