import type { RegionChanges, TopologyShape } from '../plan-regions.ts';

/** The keys that only global calls write. */
export const prefix = 'global/';
/** The keys that the clients of one region write with default calls. */
export const oneRegionPrefix = 'global-in-one-region/';
export const yearMs: number = 365 * 24 * 3_600_000;

export interface GlobalPlan extends RegionChanges {
  readonly thinkMsMax: number;
  readonly hotKeyCount: number;
  /** The probability that a written value has a deadline. */
  readonly deadlineChance: number;
  /** The topologies of working links, as in `--topologies`. Without any, all links work. */
  readonly shapes: readonly TopologyShape[];
  /** The indexes of the regions whose settings make them non-voters. The first region always votes. */
  readonly nonVoters: readonly number[];
  /** The number of commands that make a region a voter or a non-voter. */
  readonly roleChanges: number;
  /** If true, the first region is cut off, and an operator there forces the other regions out of the voters. */
  readonly forcesVoters: boolean;
  /** The number of times that a region is cut off just as it logs a step of the protocol. */
  readonly timedCuts: number;
  /** Each region's clocks are wrong by up to this much, from the start. */
  readonly skewMsMax: number;
  /** How far the clock of the last region's client is ahead. */
  readonly clientAheadMs: number;
  /** The probability that a condition on a hot key is a default swap or a transaction, and names no `regions`. */
  readonly defaultChance?: number;
  /** The index of the region whose clients mix default swaps with ordinary calls (I3). */
  readonly oneRegion?: number;
}

declare module '../plan.ts' {
  interface Plan {
    readonly global?: GlobalPlan;
  }
}
