const retriesMax = 100;
const retriesPerMs = 0.1;

/**
 * Limits the retries of calls that a node refused as OVERLOADED, so that they cannot multiply the load. Each successful call earns
 * one retry, and time earns 100 per second, so that blocking calls resume when the overload ends.
 */
export class RetryBudget {
  #retries = retriesMax;
  #refilledMs = 0;

  earn(): void {
    if (this.#retries < retriesMax) this.#retries++;
  }

  take(nowMs: number): boolean {
    this.#retries = Math.min(retriesMax, this.#retries + (nowMs - this.#refilledMs) * retriesPerMs);
    this.#refilledMs = nowMs;
    if (this.#retries < 1) return false;
    this.#retries--;
    return true;
  }
}
