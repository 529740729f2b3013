declare module '../plan.ts' {
  interface Plan {
    readonly halts?: HaltsPlan;
    readonly divergence?: DivergencePlan;
    readonly fullDisks?: FullDisksPlan;
  }
}

export interface IncidentPlan {
  /** How long the random faults continue after the incident has begun. With 0, it begins without them. */
  readonly roughMs: number;
  /** The index of the region in which the incident's writes are made. */
  readonly writer: number;
}

export interface HaltsPlan extends IncidentPlan {
  /** The nodes that have the bug. With `remote`, all nodes have it, but only for the writes of other regions. */
  readonly scope: 'follower' | 'leader' | 'majority' | 'region' | 'all' | 'remote';
  /** The index of the region whose nodes have the bug, unless all do. */
  readonly victim: number;
  /** The write that throws. A transaction writes another key first, in the same partition or in another one. */
  readonly write: 'set' | 'quorumless' | 'txn' | 'spanningTxn';
  /** True if the random faults resume before the corrected build is installed. */
  readonly correctsUnderFaults: boolean;
}

export interface DivergencePlan extends IncidentPlan {
  /** The replica that stores wrong bytes. */
  readonly scope: 'follower' | 'leader';
  /** If set, the run ends with conflicting logs, of which the majority's has this many writes. The other one has 5. */
  readonly forkWriteCount: number | null;
}

export interface FullDisksPlan extends IncidentPlan {
  /** The nodes whose disks are small. */
  readonly scope: 'node' | 'region' | 'all';
  /** The index of their region, unless all are. */
  readonly victim: number;
  /** The size of the runaway writer's values. All capacities are multiples of it. */
  readonly valueBytes: number;
}
