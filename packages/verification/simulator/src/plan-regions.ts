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
  /** Present in the `--sessions` mode, which has its own workload and checker. */
  readonly sessions?: { readonly txnCount: number; readonly stopsNode: boolean };
  /** Present in the `--topologies` mode, which has its own operator and checkers. */
  readonly topologies?: TopologiesPlan;
  /** Present in the `--identity` mode, which has its own links, operator and checker. */
  readonly identity?: IdentityPlan;
}

/** An operator's mistake or repair. `identity/run.ts` describes each. */
export type IdentityEvent = 'secondCluster' | 'removedReturns' | 'nameReused' | 'duplicate' | 'rebuild' | 'restore';

export interface IdentityPlan {
  /** One entry for each `World`: its region's name, and the other regions in its settings. Several sites can have one name. */
  readonly sites: readonly { readonly region: string; readonly names: readonly string[]; readonly nodeCount: number }[];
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

/** The work of the operator that `--voters`, `--front-ends` and `--global` share. */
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
  /** A sender leaves a node that has been paused for this long. If absent, it stays. */
  readonly redialAfterMs?: number;
  /** True if the link has a durable log, as with NATS. Otherwise it carries only frames. */
  readonly hasLog: boolean;
  readonly faults: ReadonlySet<LinkFaultKind>;
  readonly faultEveryMs: number;
  /** Chance that one frame is lost, repeated or late while that fault is on. */
  readonly frameFaultChance: number;
  /** If true, evictions may overlap, and an evicted region may evict others. Older regression files lack this field. */
  readonly evictsAtOnce?: boolean;
}
