import type { Latency } from '@skerry/base';

/** Call latency over an interval: the median and the 99th percentile (`highMs`). */
export interface LatencySummary {
  readonly medianMs: number;
  readonly highMs: number;
}

/**
 * The chart category of each operation. The other operations are omitted, because their duration depends on how long
 * the caller wants to wait.
 */
const categories: Readonly<Record<string, string>> = {
  get: 'reads',
  read: 'reads',
  list: 'reads',
  set: 'writes',
  update: 'writes',
  delete: 'writes',
  swap: 'writes',
  txn: 'writes',
};

/** A cumulative histogram bucket: its upper bound, and the number of calls up to that bound. */
type Bucket = readonly [boundMs: number, count: number];

/** Computes latency percentiles per interval from cumulative histograms. */
export class Percentiles {
  readonly #latencies: () => Iterable<readonly [operation: string, Latency]>;
  #before: ReadonlyMap<string, readonly Bucket[]> = new Map();

  constructor(latencies: () => Iterable<readonly [operation: string, Latency]>) {
    this.#latencies = latencies;
  }

  /** Returns the latencies since the previous call, by category. Categories without calls are omitted. */
  take(): Readonly<Record<string, LatencySummary>> {
    const now = new Map<string, readonly Bucket[]>();
    for (const [operation, latency] of this.#latencies()) {
      const kind = categories[operation];
      if (kind === undefined) continue;
      const buckets = latency
        .read()
        .upTo.map(([bound, count]): Bucket => [Number(bound.replace('+Inf', 'Infinity')) * 1_000, count]);
      const known = now.get(kind);
      now.set(
        kind,
        buckets.map(([bound, count], i) => [bound, count + (known?.[i]?.[1] ?? 0)]),
      );
    }
    const before = this.#before;
    this.#before = now;
    const deltas = [...now].map(
      ([kind, buckets]) =>
        [kind, buckets.map(([bound, count], i): Bucket => [bound, count - (before.get(kind)?.[i]?.[1] ?? 0)])] as const,
    );
    return Object.fromEntries(
      deltas
        .filter(([, buckets]) => (buckets.at(-1)?.[1] ?? 0) > 0)
        .map(([kind, buckets]) => [kind, { medianMs: quantile(buckets, 0.5), highMs: quantile(buckets, 0.99) }]),
    );
  }
}

/** Estimates the quantile `fraction` (0 to 1) by linear interpolation within a bucket. */
function quantile(buckets: readonly Bucket[], fraction: number): number {
  const wanted = fraction * (buckets.at(-1)?.[1] ?? 0);
  const index = buckets.findIndex(([, count]) => count >= wanted);
  const [bound = 0, count = 0] = buckets[index] ?? [];
  const [lower = 0, below = 0] = buckets[index - 1] ?? [];
  if (bound === Infinity) return lower;
  return Math.round((lower + ((bound - lower) * (wanted - below)) / Math.max(1, count - below)) * 100) / 100;
}
