export interface GuardsPlan {
  /** How long the writers work under each of the two schemas. */
  readonly phaseMs: number;
  readonly thinkMsMax: number;
  /** The `--min-rollout` of the protection. */
  readonly minRolloutMs: number;
  /** Some purges happen in a region that is cut off from the rollouts' region. */
  readonly cutsOff: boolean;
}

declare module '../plan.ts' {
  interface Plan {
    readonly guards?: GuardsPlan;
  }
}
