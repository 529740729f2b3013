/** What happens to the instances or their region just before a pipeline runs. `repositories/run.ts` describes each. */
export type FleetDisturbance = 'stop' | 'kill' | 'cutOff' | 'outage';

export interface RepositoriesPlan {
  /** All changes are good, nothing is disturbed, and every pipeline must succeed. */
  readonly isCalm: boolean;
  /** No other option acts on the cluster, so nothing disturbs the first pipeline and the start of the instances. */
  readonly hasCalmStart: boolean;
  /** The number of commits after the first. */
  readonly pushes: number;
  /** A target for staging precedes the one for production. */
  readonly hasStaging: boolean;
  /** The options of production's rollouts. Null leaves `minInstances` to its default. */
  readonly hold: boolean;
  readonly minInstances: number | null;
  /** No instance starts before the second push. */
  readonly isFleetLate: boolean;
  /** The web servers are in different regions, and not all in the last one. */
  readonly isFleetSpread: boolean;
  /** The first region has an instance that reads other keys than the web servers do. */
  readonly hasWorker: boolean;
  readonly disturbances: readonly FleetDisturbance[];
}

declare module '../plan.ts' {
  interface Plan {
    readonly repositories?: RepositoriesPlan;
  }
}
