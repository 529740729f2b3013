import { timerMsMax } from '@skerry/base';
import type { ScrubProgress } from '@skerry/storage-lmdb';

/** The time that one step of the scrub may take, and the pause between steps. */
const stepBudgetMs = 2;
const stepPauseMs = 50;

interface ScrubOptions {
  readonly scrub: (options: { budgetMs: number }) => ScrubProgress;
  /** The pause between two full passes. 0 disables scrubbing. */
  readonly intervalMs: number;
  /** Called when each pass after the first has ended. */
  readonly onRepeat: () => void;
  readonly onFailure: (cause: unknown) => void;
}

/**
 * Verifies the checksums of all stored records in repeated passes, so that corruption is found while the peers still
 * have intact data.
 */
export class BackgroundScrub {
  readonly #options: ScrubOptions;
  #timer: NodeJS.Timeout | null = null;
  rounds = 0;
  recordsChecked = 0;

  constructor(options: ScrubOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#options.intervalMs > 0) this.#scheduleStep(stepPauseMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #scheduleStep(delayMs: number): void {
    const remainingMs = delayMs - timerMsMax;
    this.#timer = setTimeout(
      () => (remainingMs > 0 ? this.#scheduleStep(remainingMs) : this.#step()),
      Math.min(delayMs, timerMsMax),
    );
  }

  #step(): void {
    try {
      const { wrapped, recordsChecked } = this.#options.scrub({ budgetMs: stepBudgetMs });
      this.recordsChecked += recordsChecked;
      if (wrapped && ++this.rounds > 1) this.#options.onRepeat();
      this.#scheduleStep(wrapped ? this.#options.intervalMs : stepPauseMs);
    } catch (error) {
      this.#options.onFailure(error);
    }
  }
}
