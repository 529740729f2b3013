export const minuteMs = 60_000;
export const hourMs: number = 60 * minuteMs;
export const dayMs: number = 24 * hourMs;

/** The schedule of the `--age` mode. */
export interface AgePlan {
  /** No node fails or restarts, so every partition must keep its first leader. */
  readonly keepsLeaders: boolean;
  /** The idle period that ends a *season* outlasts every retention period. */
  readonly seasons: readonly (readonly Cycle[])[];
  /**
   * The run ends after this many seasons, unless some size has risen in each of them. It fails if a size rises in all
   * `seasons`.
   */
  readonly seasonsMin: number;
  /** The index of the cycle in whose burst the partitions split, if `Plan.splits` is present. */
  readonly splitCycle: number;
}

/** A burst of load, and the idle period after it. */
export interface Cycle {
  /** The only partition that the burst writes to, or null for the full workload. */
  readonly partition: number | null;
  /** If false, the burst takes no lease, so no leased key expires. */
  readonly hasLeases: boolean;
  /** How a lease with hundreds of keys ends, or null if the burst has none. */
  readonly largeLease: 'expires' | 'revoked' | null;
  /** The TTL of a lease that outlives the burst, or null. */
  readonly longTtlMs: number | null;
  /** The index of a region that is cut off and evicted for the idle period, or null. */
  readonly evicted: number | null;
  readonly idle: readonly IdleStep[];
}

export interface IdleStep {
  readonly ms: number;
  /**
   * How the nodes restart after the idle time, or null if they do not. With `losingIdleTime`, they all restart from
   * data that does not record the idle time, as with release 0.4. The cluster time of a partition without writes then
   * lags permanently.
   */
  readonly restart: 'allAtOnce' | 'oneAtATime' | 'losingIdleTime' | null;
}
