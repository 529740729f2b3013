const pauseMsMin = 50;
const pauseMsMax = 10_000;

/**
 * Spaces the attempts of a background task that makes no progress. The task describes its next piece of work as text. New
 * work starts immediately, and each repetition of the same work waits twice as long as the one before.
 */
export class StallBackoff {
  #work: string | null = null;
  #firstAttemptMs = 0;
  #pauseMs = 0;
  #nextAttemptMs = 0;

  /** True if `work` was already attempted, and its pause has not ended. `nowMs` is monotonic time in all methods. */
  isPaused(work: string, nowMs: number): boolean {
    return work === this.#work && nowMs < this.#nextAttemptMs;
  }

  /** Records an attempt and returns true, unless the work is paused. */
  tryAttempt(work: string, nowMs: number): boolean {
    if (this.isPaused(work, nowMs)) return false;
    if (work !== this.#work) this.#firstAttemptMs = nowMs;
    this.#pauseMs = work === this.#work ? Math.min(pauseMsMax, 2 * this.#pauseMs) : pauseMsMin;
    this.#work = work;
    this.#nextAttemptMs = nowMs + this.#pauseMs;
    return true;
  }

  /** The time since the first attempt of the current work. */
  stalledMs(nowMs: number): number {
    return this.#work === null ? 0 : nowMs - this.#firstAttemptMs;
  }

  /** Call it when no work is left, because later work may have the same description. */
  reset(): void {
    this.#work = null;
  }
}
