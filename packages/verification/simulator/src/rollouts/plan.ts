/** What a candidate does to the instances that run it. `rollouts/candidates.ts` describes each. */
export type CandidateQuality = 'good' | 'picky' | 'sick' | 'invalid' | 'wedge' | 'crash' | 'quit';

export interface RolloutsPlan {
  /** One pipeline rolls out good changes, and the only disturbances are clean stops. Every rollout must then be promoted. */
  readonly isCalm: boolean;
  /** Each region starts jobs at random moments. Otherwise one region runs them one after the other, so that more rollouts finish. */
  readonly hasRivals: boolean;
  /** How long the work lasts, from the first values on. */
  readonly durationMs: number;
  readonly thinkMsMax: number;
  readonly instances: number;
  /** One more instance registers under a longer prefix. */
  readonly hasNestedInstance: boolean;
  /** How long after the other instances the nested instance starts, so that it can register during a rollout. */
  readonly nestedDelayMs: number;
  /** The qualities from which each candidate draws its own. */
  readonly qualities: readonly CandidateQuality[];
  /** How instances are replaced one by one: the new one starts before the old one stops, or after it. */
  readonly deployment: 'surge' | 'recreate' | null;
  /** All nodes of one region stop for some seconds, before the first rollout or later. Some of its instances fail over. */
  readonly outage: 'before' | 'during' | null;
  /** The first stored values fail the health checks. */
  readonly isFleetSick: boolean;
  /** All controllers die at the end, and an apply must get past the rollout that they leave open. */
  readonly isAbandoned: boolean;
  /** The number of instance crashes and pauses in the run. */
  readonly instanceFaults: number;
  /** The chance that an operator aborts, promotes, undoes or writes a hotfix, instead of running a controller. */
  readonly meddleChance: number;
}

declare module '../plan.ts' {
  interface Plan {
    readonly rollouts?: RolloutsPlan;
  }
}
