import { expiringTypes, type ExpiringType } from '@skerry/checkers';

export interface DeadlinesPlan {
  /** How long new stories begin, once the cluster accepts deadlines. */
  readonly activeMs: number;
  readonly storyCount: number;
  /** Each node's clock starts up to this far from true time. */
  readonly skewMsMax: number;
  /** How often the clocks of a node or of a whole region jump by a few seconds. */
  readonly jumpCount: number;
  /** One region is partitioned for longer than some deadlines and the retention. */
  readonly cutsOff: boolean;
  /** The scripts that run after the faults. They need a cluster without other workloads. */
  readonly episodes: readonly Episode[];
  /** Maps take the place of sets. The model treats both alike. */
  readonly withMaps?: boolean;
  /** Some updates and renewals wait for a majority of the regions. */
  readonly withMajorities?: boolean;
}

export function typesOf(plan: DeadlinesPlan | undefined): readonly ExpiringType[] {
  return expiringTypes.filter((type) => type !== (plan?.withMaps === true ? 'set' : 'map'));
}

/** `episodes.ts` describes each. */
export type Episode = 'slowRegion' | 'flood' | 'noQuorum' | 'yearAhead' | 'idle';

export const prefix = 'expiring/';
/** A duration that outlasts every run, but not a clock that jumps by an hour. */
export const longMs = 1_800_000;
/** A run waits for deletions for good only if the retention is at most this long. */
export const shortRetentionMsMax = 5_000;

declare module '../plan.ts' {
  interface Plan {
    readonly deadlines?: DeadlinesPlan;
  }
}
