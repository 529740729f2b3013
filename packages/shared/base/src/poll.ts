import type { SetTimer } from './long-timer.ts';

export interface PollClock {
  /** The monotonic clock. */
  readonly nowMs: () => number;
  readonly setTimer: SetTimer;
}

export const idlePollMs = 5_000;
/** The effects of an event may show only after the first of these runs. */
const busyRuns = 2;

/**
 * A periodic check that runs every `busyMs` after {@link wake}, and otherwise every {@link idlePollMs}. Waking a process costs more
 * than most checks, so a poll is due at multiples of its interval, and all polls of a process share their wake-ups.
 */
export class Poll {
  readonly #clock: PollClock;
  readonly #busyMs: number;
  readonly #run: (lateMs: number) => void;
  /** The runs that remain at the short interval, including the scheduled one. */
  #busyRunsLeft = busyRuns;
  /** When the latest run was due. A timer may fire slightly before that. */
  #lastDueMs = Number.NEGATIVE_INFINITY;
  /** Null once the poll has stopped. */
  #cancelTimer: (() => void) | null = null;

  constructor(clock: PollClock, busyMs: number, run: (lateMs: number) => void) {
    this.#clock = clock;
    this.#busyMs = busyMs;
    this.#run = run;
    this.#schedule();
  }

  /** The next run follows within `busyMs`. This is cheap enough to call for every write. */
  wake(): void {
    const wasIdle = this.#busyRunsLeft === 0;
    this.#busyRunsLeft = busyRuns;
    if (!wasIdle || this.#cancelTimer === null) return;
    this.#cancelTimer();
    this.#schedule();
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  #schedule(): void {
    const everyMs = this.#busyRunsLeft > 0 ? this.#busyMs : Math.max(this.#busyMs, idlePollMs);
    const nowMs = this.#clock.nowMs();
    const dueMs = (Math.floor(Math.max(nowMs, this.#lastDueMs) / everyMs) + 1) * everyMs;
    this.#cancelTimer = this.#clock.setTimer(Math.ceil(dueMs - nowMs), () => {
      this.#lastDueMs = dueMs;
      this.#busyRunsLeft = Math.max(0, this.#busyRunsLeft - 1);
      this.#schedule();
      this.#run(Math.max(0, this.#clock.nowMs() - dueMs));
    });
  }
}
