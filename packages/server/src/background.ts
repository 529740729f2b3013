import type { ScrubProgress } from '@skerry/storage-lmdb';

/** How much of a turn the check of stored records may take, and how often. */
const sliceBudgetMs = 2;
const slicePauseMs = 50;
/** Node fires a longer timer at once. */
const timerMsMax = 2 ** 31 - 1;

interface ScrubOptions {
  readonly scrub: (options: { budgetMs: number }) => ScrubProgress;
  /** Between two rounds; 0: no scrubbing. */
  readonly intervalMs: number;
  readonly onFailure: (cause: unknown) => void;
}

/** Reads all stored records round and round, so that rot is found while the peers still have what it hit. */
export class BackgroundScrub {
  readonly #options: ScrubOptions;
  #timer: NodeJS.Timeout | null = null;
  rounds = 0;
  recordsChecked = 0;

  constructor(options: ScrubOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#options.intervalMs > 0) this.#next(slicePauseMs);
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #next(delayMs: number): void {
    const restMs = delayMs - timerMsMax;
    this.#timer = setTimeout(() => (restMs > 0 ? this.#next(restMs) : this.#slice()), Math.min(delayMs, timerMsMax));
  }

  #slice(): void {
    try {
      const { wrapped, recordsChecked } = this.#options.scrub({ budgetMs: sliceBudgetMs });
      this.recordsChecked += recordsChecked;
      if (wrapped) this.rounds++;
      this.#next(wrapped ? this.#options.intervalMs : slicePauseMs);
    } catch (error) {
      this.#options.onFailure(error);
    }
  }
}
