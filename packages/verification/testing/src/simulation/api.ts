import type { Cluster, ClusterOptions } from '../cluster/api.ts';

/**
 * - `delay`: the replication of a region or of one link stalls, and then catches up.
 * - `cut`: a region, or one link, is cut off, together with its clients.
 * - `restart`: a node or a whole region crashes, and restarts with its data.
 * - `skew`: the clocks of the regions differ by up to a minute.
 */
export type FaultKind = 'delay' | 'cut' | 'restart' | 'skew';

/** Options for {@link simulate}. */
export interface SimulationOptions extends ClusterOptions {
  /** The number of runs, each with a new cluster and its own seed. The default is 100, or 1 with `seed`. */
  readonly runs?: number | undefined;
  /** The seed of the first run, from which those of the others follow. Pass that of a failure to replay it. The default is random. */
  readonly seed?: number | undefined;
  /** The kinds of faults that `withFaults` injects. The default is all of them. */
  readonly faults?: readonly FaultKind[] | undefined;
  /** A run fails once it has taken this much virtual time, in milliseconds. The default is one hour. */
  readonly timeLimitMs?: number | undefined;
}

/** The cluster of one run of {@link simulate}, in virtual time. */
export interface SimulatedCluster extends Cluster {
  /**
   * Injects faults while `action` runs. It then ends them and all other cuts, waits until the regions have converged and the
   * clients have returned to their home regions, and settles as `action` did.
   */
  withFaults<T>(action: () => T | PromiseLike<T>): Promise<T>;
  /** Waits for `ms` milliseconds of virtual time. */
  readonly sleep: (ms: number) => Promise<void>;
  /** Like `AbortSignal.timeout`, in virtual time. Pass it as the `signal` of a lock. */
  readonly timeout: (ms: number) => AbortSignal;
  /** The run's wall clock, in milliseconds since the Unix epoch. Use it instead of `Date.now()`. Clock skew and `moveClock` do not affect it. */
  readonly now: () => number;
}

/** The test that each run executes. It fails by throwing, or by returning a promise that rejects. */
export type Scenario = (cluster: SimulatedCluster) => unknown;

/** The failure of one run of {@link simulate}. Its `cause` is the error that the test threw. */
export class SimulationError extends Error {
  override readonly name = 'SimulationError';
  /** The option `seed` that replays the run. */
  readonly seed: number;
  /** The faults of the run, one sentence for each. */
  readonly faults: readonly string[];

  constructor(message: string, { seed, faults, cause }: Pick<SimulationError, 'seed' | 'faults' | 'cause'>) {
    super(message, { cause });
    this.seed = seed;
    this.faults = faults;
  }
}
