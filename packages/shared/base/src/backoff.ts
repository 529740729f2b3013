import { randomFloat, type Random } from './random.ts';

export interface BackoffRange {
  readonly minMs: number;
  readonly maxMs: number;
  /** The largest fraction of a delay that is randomly subtracted. Default 0.5. */
  readonly jitter?: number;
}

/**
 * The delay before retry number `retry`, counted from 0. It doubles from `minMs` to `maxMs`, less a random part, so that
 * processes that failed together do not retry together.
 */
export function backoffMs(retry: number, { minMs, maxMs, jitter = 0.5 }: BackoffRange, random: Random): number {
  return Math.min(maxMs, minMs * 2 ** Math.min(retry, 30)) * (1 - randomFloat(random) * jitter);
}

/**
 * The interval between attempts to reach one of `unreachableCount` peers, after `outageMs` without success. It grows from `usualMs`,
 * and stays below a twentieth of the outage, so that a short outage ends promptly. In a lasting outage, all those peers together
 * cost as many attempts as a single one.
 */
export function outageRetryMs(usualMs: number, outageMs: number, unreachableCount: number): number {
  return Math.max(usualMs, Math.min(outageMs / 20, usualMs * unreachableCount));
}

/** Counts consecutive retries for {@link backoffMs}. */
export class Backoff {
  readonly #range: BackoffRange;
  readonly #random: Random;
  #retries = 0;

  constructor(range: BackoffRange, random: Random) {
    this.#range = range;
    this.#random = random;
  }

  nextMs(): number {
    return backoffMs(this.#retries++, this.#range, this.#random);
  }

  reset(): void {
    this.#retries = 0;
  }
}
