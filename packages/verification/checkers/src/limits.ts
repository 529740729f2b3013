import { assert } from '@skerry/base';

/**
 * Limits on the search, which are needed because deciding linearizability is NP-complete (Gibbons & Korach 1997). A
 * search that reaches a limit returns `unknown`. A limit of 0 allows no work; it does not mean unlimited.
 */
export interface Limits {
  /** The maximum number of attempts to place an operation, over all partitions. Default {@link stepsMaxDefault}. */
  readonly stepsMax?: number;
  /**
   * The maximum number of cached configurations per partition, which bounds memory. Default
   * {@link configurationsMaxDefault}.
   */
  readonly configurationsMax?: number;
  /** A stopwatch that the caller owns, and the reading at which to give up. Default: no time limit. */
  readonly time?: { readonly elapsedMs: () => number; readonly elapsedMsMax: number };
}

export const stepsMaxDefault = 50_000_000;
export const configurationsMaxDefault = 2_000_000;

/** Which bound ended the search. */
export type LimitReason = 'steps' | 'configurations' | 'time';

/** The number of steps between two readings of the stopwatch, which may be expensive to read. */
const stepsPerLook = 1024;

/** Counts the steps of a search against its limits. All partitions of one check share a budget. */
export class Budget {
  readonly configurationsMax: number;
  readonly #stepsMax: number;
  readonly #time: Limits['time'];
  #steps = 0;

  constructor(limits: Limits = {}) {
    this.#stepsMax = limits.stepsMax ?? stepsMaxDefault;
    this.configurationsMax = limits.configurationsMax ?? configurationsMaxDefault;
    this.#time = limits.time;
    assert(this.#stepsMax >= 0 && this.configurationsMax >= 0, 'limits must not be negative', {
      stepsMax: this.#stepsMax,
      configurationsMax: this.configurationsMax,
    });
  }

  get steps(): number {
    return this.#steps;
  }

  /** Counts one step. Returns the limit that has been reached, or null if the search may continue. */
  spend(): LimitReason | null {
    if (this.#steps >= this.#stepsMax) return 'steps';
    if (
      this.#time !== undefined &&
      this.#steps % stepsPerLook === 0 &&
      this.#time.elapsedMs() >= this.#time.elapsedMsMax
    ) {
      return 'time';
    }
    this.#steps++;
    return null;
  }
}
