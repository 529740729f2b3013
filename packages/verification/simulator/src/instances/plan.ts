export const disasterKinds = [
  // All regions start empty, and a writer then restores the keys of an older backup.
  'clusterRestored',
  // All regions start with `--restored` on older copies of their disks.
  'clusterRewound',
  // All regions start empty, and writers then store new values.
  'clusterReplaced',
  // All regions start empty, and stay so.
  'clusterEmptied',
  // One region is lost with writes that only it had. It is evicted, starts empty, or starts on older copies of its disks.
  'regionEvicted',
  'regionRebuilt',
  'regionRewound',
  // One region starts empty, and the others have all of its writes.
  'regionRefilled',
] as const;
export type DisasterKind = (typeof disasterKinds)[number];

export interface InstancesPlan {
  readonly count: number;
  /** How long the work lasts, from the first values on. */
  readonly durationMs: number;
  readonly thinkMsMax: number;
  /** The workload may cut links, so that regions lag, and take the quorum from a partition. */
  readonly cutsLinks: boolean;
  readonly cutsNodes: boolean;
  /** Instances crash, and restart from their disks. */
  readonly hasRestarts: boolean;
  /** Instances are cut off from their home region, or from all regions. */
  readonly hasOutages: boolean;
  readonly hasRollouts: boolean;
  /** The disaster in the middle of the run, if any. A disaster of one region requires a cluster of several. */
  readonly disaster: DisasterKind | null;
}

declare module '../plan.ts' {
  interface Plan {
    readonly instances?: InstancesPlan;
  }
}
