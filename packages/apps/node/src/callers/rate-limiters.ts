import { RateLimiter, type RateLimit } from './rate-limit.ts';

export interface LimiterOwner {
  readonly id: string;
  /** Its label in the metrics. All identities of an issuer share one, because there can be any number of them. */
  readonly label: string;
  /** When the owner's token expires. Without it, the limiter stays until it is deleted. */
  readonly endMs?: number;
}

interface Entry {
  readonly limiter: RateLimiter;
  readonly label: string;
  readonly endMs: number;
}

const sweepSizeMin = 1_024;

/** The rate limiters of a node's callers. All connections and tokens of one caller share a limiter. */
export class RateLimiters {
  readonly #entries = new Map<string, Entry>();
  /** The refusals of limiters that have expired, by label. */
  readonly #expiredRefusals = new Map<string, number>();
  #sweepSize = sweepSizeMin;

  /** The number of rejected requests, by label. */
  get refusals(): ReadonlyMap<string, number> {
    const counts = new Map(this.#expiredRefusals);
    for (const entry of this.#entries.values()) addRefusals(counts, entry);
    return counts;
  }

  /** The owner's limiter, or null if `limit` sets no limit. */
  of({ id, label, endMs = Infinity }: LimiterOwner, limit: RateLimit, nowMs: number): RateLimiter | null {
    if (limit.requestsPerSecond === undefined && limit.bytesPerSecond === undefined) return null;
    if (this.#entries.size >= this.#sweepSize) this.#sweep(nowMs);
    const known = this.#entries.get(id);
    const limiter = known?.limiter ?? new RateLimiter();
    limiter.setLimit(limit, nowMs);
    this.#entries.set(id, { limiter, label, endMs: Math.max(endMs, known?.endMs ?? 0) });
    return limiter;
  }

  delete(id: string): void {
    this.#entries.delete(id);
  }

  #sweep(nowMs: number): void {
    for (const [id, entry] of this.#entries) {
      if (entry.endMs > nowMs) continue;
      addRefusals(this.#expiredRefusals, entry);
      this.#entries.delete(id);
    }
    this.#sweepSize = Math.max(sweepSizeMin, 2 * this.#entries.size);
  }
}

function addRefusals(counts: Map<string, number>, { label, limiter }: Entry): void {
  counts.set(label, (counts.get(label) ?? 0) + limiter.refusedCount);
}
