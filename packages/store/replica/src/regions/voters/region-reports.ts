import type { RegionId } from '@skerry/base';

/** The regions that a wait has not caught up with. */
export interface MissingRegions {
  /** They have not reported. This region is among them if it has no quorum. */
  readonly silent: readonly RegionId[];
  /** They have reported entries that this node has not applied yet. */
  readonly ahead: readonly RegionId[];
}

export interface CatchUpWait {
  readonly timeoutMs: number;
  readonly isOpen: () => boolean;
  /** `missing` is null if the wait has succeeded. */
  readonly onEnd: (missing: MissingRegions | null) => void;
}

/** Lets an irreversible decision wait for the current state of all regions. `fresh-reports.ts` implements it. */
export interface RegionReports {
  /** The other regions that a wait includes. */
  readonly regions: readonly RegionId[];
  begin(wait: CatchUpWait): void;
}
