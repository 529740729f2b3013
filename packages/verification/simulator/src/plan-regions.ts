import type { ValueType } from '@skerry/replica';
import type { Range } from '@skerry/testing/internal';

export const linkFaultKinds = [
  'linkLoss',
  'linkDuplicates',
  'linkReordering',
  'linkReplay',
  'linkStall',
  'linkCut',
  'linkOneWayCut',
  'regionCutOff',
  'regionCrash',
  'logStall',
  'logReplay',
  'logPurge',
  'logLies',
  'regionEvict',
] as const;
export type LinkFaultKind = (typeof linkFaultKinds)[number];

export interface RegionShape {
  readonly nodeCount: number;
  readonly spareCount: number;
  readonly clientCount: number;
}

/** The part of a plan that describes additional regions and value types. */
export interface RegionsPlan {
  /** The regions other than the first. It is empty for a single-region cluster. */
  readonly others: readonly RegionShape[];
  /** The value types that the clients use in addition to registers. */
  readonly types: readonly Exclude<ValueType, 'register' | 'boundedCounter'>[];
  /** The probability that a client moves to another region, each time it chooses its next call. */
  readonly moveChance: number;
  readonly link: LinkPlan;
  /** If absent, all regions know each other from the start, and none is restored from a backup. */
  readonly returns?: ReturnsPlan;
  readonly voters?: RegionChanges & { readonly thinkMsMax: number };
  readonly frontEnds?: RegionChanges & { readonly thinkMsMax: number; readonly compacts: boolean };
  /** Present in the `--rollouts` mode, which has its own workload and checker. */
  readonly rollouts?: RolloutsPlan;
  /** Present in the `--repositories` mode, which has its own workload and checker. */
  readonly repositories?: RepositoriesPlan;
  /** Present in the `--instances` mode, which has its own workload and checker. */
  readonly instances?: InstancesPlan;
  /** Present in the `--sessions` mode, which has its own workload and checker. */
  readonly sessions?: { readonly txnCount: number; readonly stopsNode: boolean };
  /** Present in the `--topologies` mode, which has its own operator and checkers. */
  readonly topologies?: TopologiesPlan;
  /** Present in the `--identity` mode, which has its own links, operator and checker. */
  readonly identity?: IdentityPlan;
}

/** What happens to the instances or their region just before a pipeline runs. `repositories/run.ts` describes each. */
export type FleetDisturbance = 'stop' | 'kill' | 'cutOff' | 'outage';

export interface RepositoriesPlan {
  /** All changes are good, nothing is disturbed, and every pipeline must succeed. */
  readonly isCalm: boolean;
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

/** An operator's mistake or repair. `identity/run.ts` describes each. */
export type IdentityEvent = 'secondCluster' | 'removedReturns' | 'nameReused' | 'duplicate' | 'rebuild' | 'restore';

export interface IdentityPlan {
  /** One entry for each `World`: its region's name, and the other regions in its settings. Several sites can have one name. */
  readonly sites: readonly { readonly region: string; readonly names: readonly string[]; readonly nodeCount: number }[];
  /** The cluster version with which the sites start. */
  readonly release: 5 | 6 | 7;
  /** The events happen in this order, one at a time. */
  readonly events: readonly IdentityEvent[];
}

export type TopologyShape = 'mesh' | 'hub' | 'chain' | 'ring' | 'random';

/** An operator's action on one region. `topologies/operator.ts` describes each. */
export type RegionEvent = 'outage' | 'rebuild' | 'replace' | 'changeRole' | 'remove' | 'reuseName';

export interface TopologiesPlan {
  /** The first topology, and those that replace it during the run. The last one stays. */
  readonly shapes: readonly TopologyShape[];
  /** The probabilities that a broken link fails in only one direction, and that neither end is notified. */
  readonly oneWayChance: number;
  readonly silentChance: number;
  /** The indexes of the regions whose settings make them non-voters. */
  readonly nonVoters: readonly number[];
  /** The indexes of the regions that are never removed for good. */
  readonly permanent: readonly number[];
  readonly thinkMsMax: number;
  /** The events happen in this order, one at a time. */
  readonly events: readonly RegionEvent[];
}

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
  /** Half of the instances merge two layers. Otherwise all read the whole prefix. */
  readonly hasLayers: boolean;
  /** Instances crash, and restart from their disks. */
  readonly hasRestarts: boolean;
  /** Instances are cut off from their home region, or from all regions. */
  readonly hasOutages: boolean;
  readonly hasRollouts: boolean;
  /** The disaster in the middle of the run, if any. A disaster of one region requires a cluster of several. */
  readonly disaster: DisasterKind | null;
}

/** What a candidate does to the instances that run it. `rollouts/candidates.ts` describes each. */
export type CandidateQuality = 'good' | 'picky' | 'sick' | 'invalid' | 'wedge' | 'crash' | 'quit';

export interface RolloutsPlan {
  /** One pipeline rolls out good changes, and the only disturbances are clean stops. Every rollout must then be promoted. */
  readonly isCalm: boolean;
  /** Each region starts jobs at random moments. Otherwise one region runs them one after the other, so that more rollouts finish. */
  readonly hasRivals: boolean;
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

/** The work of the operator that `--voters` and `--front-ends` share. */
export interface RegionChanges {
  /**
   * The number of regions, counted from the first, that are in every region's settings. An operator adds the others
   * later.
   */
  readonly founders: number;
  /** The number of outages in which some regions are partitioned and both sides evict each other. */
  readonly outages: number;
  /** The number of times that a region is rebuilt empty or restored from a backup. */
  readonly losses: number;
}

/** The schedule by which regions lose contact and reconnect. Regions are identified by their 0-based index. */
export interface ReturnsPlan {
  /** For each region, the other regions in its settings. */
  readonly knows: readonly (readonly number[])[];
  /** The time at which operators add enough regions for every region to learn of all others. */
  readonly meetAtMs: number;
  /** The times at which the regions are partitioned into two sides that evict each other. */
  readonly partAtMs: readonly number[];
  readonly restore: {
    readonly region: number;
    readonly backupAtMs: number;
    readonly atMs: number;
    /** If true, only one node keeps its disk as of `backupAtMs`, and it starts with `--sole-survivor`. */
    readonly isSurvivor?: boolean;
    /** If true, the nodes may start without `--restored`. */
    readonly mayBeUntold?: boolean;
  } | null;
}

export interface LinkPlan {
  readonly delayMs: Range;
  /** The bandwidth in each direction; 125 is 1 Mbit/s. If absent, it is unlimited. */
  readonly bytesPerMs?: number;
  /** True if the link has a durable log, as with NATS. Otherwise it carries only frames. */
  readonly hasLog: boolean;
  readonly faults: ReadonlySet<LinkFaultKind>;
  readonly faultEveryMs: number;
  /** Chance that one frame is lost, repeated or late while that fault is on. */
  readonly frameFaultChance: number;
  /** If true, evictions may overlap, and an evicted region may evict others. Older regression files lack this field. */
  readonly evictsAtOnce?: boolean;
}
