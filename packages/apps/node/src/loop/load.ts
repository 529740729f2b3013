const sampleMs = 5_000;
/** The load is the mean of this many samples. */
const samplesMax = 3;

/**
 * Measures how busy a node is, from 0 to 1, as an input for scaling decisions. The load is the fraction of the last 15
 * s in which the event loop was active, or in which writes were queued for the disk, whichever is larger.
 */
export class LoadMeter {
  readonly #activeMs: () => number;
  #samples: readonly number[] = [];
  #last: { readonly atMs: number; readonly activeMs: number };
  #queuedMs = 0;
  #queuedSinceMs: number | null = null;

  /** `activeMs` returns the total time that the event loop has been active. */
  constructor(activeMs: () => number, nowMs: number) {
    this.#activeMs = activeMs;
    this.#last = { atMs: nowMs, activeMs: activeMs() };
  }

  get utilization(): number {
    return this.#samples.reduce((sum, sample) => sum + sample, 0) / Math.max(1, this.#samples.length);
  }

  /**
   * Records the number of batches that are not durable yet. The disk writes one at a time, so any further ones are
   * queued.
   */
  setBatches(open: number, nowMs: number): void {
    if (open > 1) this.#queuedSinceMs ??= nowMs;
    else if (this.#queuedSinceMs !== null) {
      this.#queuedMs += nowMs - this.#queuedSinceMs;
      this.#queuedSinceMs = null;
    }
  }

  tick(nowMs: number): void {
    const { atMs, activeMs } = this.#last;
    const tookMs = nowMs - atMs;
    if (tookMs < sampleMs) return;
    if (this.#queuedSinceMs !== null) {
      this.#queuedMs += nowMs - this.#queuedSinceMs;
      this.#queuedSinceMs = nowMs;
    }
    this.#last = { atMs: nowMs, activeMs: this.#activeMs() };
    const busyMs = Math.max(this.#last.activeMs - activeMs, this.#queuedMs);
    this.#queuedMs = 0;
    this.#samples = [...this.#samples, Math.min(1, busyMs / tookMs)].slice(-samplesMax);
  }
}
