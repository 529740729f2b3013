import { Meter, type RateLimit } from './rate-limit.ts';

export interface MeterOwner {
  readonly id: string;
  /** Its label in the metrics. All identities of an issuer share one, because there can be any number of them. */
  readonly label: string;
  /** When the owner's token expires. Without it, the limiter stays until it is deleted. */
  readonly endMs?: number;
}

interface Entry {
  readonly meter: Meter;
  readonly label: string;
  readonly endMs: number;
}

const sweepSizeMin = 1_024;

/** The rate limiters of a node's callers. All connections and tokens of one caller share a limiter. */
export class Meters {
  readonly #entries = new Map<string, Entry>();
  /** The refusals of limiters that have expired, by label. */
  readonly #pastRefusals = new Map<string, number>();
  #sweepSize = sweepSizeMin;

  /** The number of rejected requests, by label. */
  get refusals(): ReadonlyMap<string, number> {
    const counts = new Map(this.#pastRefusals);
    for (const entry of this.#entries.values()) addRefusals(counts, entry);
    return counts;
  }

  /** The owner's limiter, or null if `limit` sets no limit. */
  of({ id, label, endMs = Infinity }: MeterOwner, limit: RateLimit, nowMs: number): Meter | null {
    if (limit.requestsPerSecond === undefined && limit.bytesPerSecond === undefined) return null;
    if (this.#entries.size >= this.#sweepSize) this.#sweep(nowMs);
    const known = this.#entries.get(id);
    const meter = known?.meter ?? new Meter();
    meter.setLimit(limit, nowMs);
    this.#entries.set(id, { meter, label, endMs: Math.max(endMs, known?.endMs ?? 0) });
    return meter;
  }

  delete(id: string): void {
    this.#entries.delete(id);
  }

  #sweep(nowMs: number): void {
    for (const [id, entry] of this.#entries) {
      if (entry.endMs > nowMs) continue;
      addRefusals(this.#pastRefusals, entry);
      this.#entries.delete(id);
    }
    this.#sweepSize = Math.max(sweepSizeMin, 2 * this.#entries.size);
  }
}

function addRefusals(counts: Map<string, number>, { label, meter }: Entry): void {
  counts.set(label, (counts.get(label) ?? 0) + meter.refused);
}
