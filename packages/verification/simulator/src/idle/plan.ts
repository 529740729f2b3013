export interface IdlePlan {
  /** The number of bursts of calls under the random faults. A silence follows each. */
  readonly burstCount: number;
  /** The TTL of the global lock for which clients compete under the random faults, or null if they do not. */
  readonly globalLockTtlMs: number | null;
  /** The scripts that run after the random faults. */
  readonly episodes: readonly Episode[];
}

/** `episodes.ts` describes each. */
export const episodes = [
  'rest',
  'freezeAndWrite',
  'freezeAndRead',
  'freezeInSilence',
  'freezeWithShortLeases',
  'freezeWithGlobalLock',
  'freezeAtDeadline',
  'restartAll',
] as const;
export type Episode = (typeof episodes)[number];

/** A lease with this TTL keeps its partition awake. */
export const shortTtlMs = 2_000;
/** The shortest TTL that lets a partition be quiet. */
export const longTtlMs = 10_000;

declare module '../plan.ts' {
  interface Plan {
    readonly idle?: IdlePlan;
  }
}
