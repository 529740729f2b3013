/** The fields of a node's `/status` that the diagnosis and the console read. */
export interface NodeStatus {
  readonly node: string;
  readonly region: string;
  readonly cluster: string;
  readonly version: string;
  readonly uptimeSeconds: number;
  readonly stopping: boolean;
  readonly notReady?: string | null;
  /** Why the node is insecure on the network, or null if it is not. */
  readonly exposed?: string | null;
  /** Problems with partition placement in the node's region, and the link error. */
  readonly warnings?: readonly {
    readonly id?: string;
    readonly title?: string;
    readonly what: string;
    readonly todo: string;
  }[];
  readonly clients: number;
  readonly connectedPeers: readonly string[];
  readonly cut: readonly string[];
  readonly cutRegions: readonly string[];
  readonly faultInjection?: boolean;
  readonly storageFull: boolean;
  readonly storagePendingMs: number;
  readonly partitions: readonly PartitionStatus[];
  readonly regions: readonly RegionStatus[];
  readonly link?: 'direct' | 'nats';
  /** Null if the links between regions do not use NATS. */
  readonly nats?: { readonly servers: readonly string[]; readonly connected: boolean } | null;
  /** Why connecting to NATS fails, or which permission is missing. `warnings` repeats it. */
  readonly linkError?: string | null;
  readonly votingRegions?: VotingRegions | null;
  /** The newest entry of `/admin/events`. Ids start again in each run of the process. */
  readonly lastEvent?: { readonly run: string; readonly id: number };
}

export interface VotingRegions {
  readonly version: number;
  /** `counts` is false while an added, rebuilt or restored region catches up. */
  readonly voters: readonly { readonly region: string; readonly counts: boolean }[];
  /** Why the voters differ from the cluster's regions, or null if they do not. */
  readonly pending: string | null;
}

/** An entry of a node's `/admin/events`. */
export interface NodeEvent {
  readonly kind:
    | 'started'
    | 'elected'
    | 'member'
    | 'voters'
    | 'nodeDown'
    | 'regionDown'
    | 'regionIndirect'
    | 'evicted'
    | 'noQuorum'
    | 'natsDown'
    | 'diskFull'
    | 'diskStalled';
  /** A node or a region. It is empty if the event concerns the reporting node. */
  readonly subject: string;
  /** Whether the condition began or ended. */
  readonly active?: boolean;
  readonly partitions?: readonly number[];
  readonly regions?: readonly string[];
  /** The event's time, converted to the browser's clock. */
  readonly atMs: number;
}

export interface PartitionStatus {
  readonly partition: number;
  readonly role: string;
  readonly term: number;
  readonly leader: string | null;
  readonly commit: number;
  readonly applied: number;
  readonly pending: number;
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly quorum: boolean;
}

/** A region as this node's region sees it. */
export interface RegionStatus {
  readonly region: string;
  readonly state: 'self' | 'up' | 'down' | 'evicted';
  /** Present if the region is up, but other regions relay its traffic. The nearest relay comes first. */
  readonly indirect?: { readonly via: readonly string[] };
  readonly nodes: readonly NodeAddress[];
  readonly clockOffsetMs: number | null;
  /** The reporting region's writes that this region has not confirmed. Null means unknown. */
  readonly unconfirmed?: { readonly writes: number | null; readonly oldestMs: number | null };
  /** Whether the region has synchronized. It is present only if `state` is `self`. */
  readonly synchronized?: boolean;
}

export interface NodeAddress {
  readonly node: string;
  readonly clientUrl: string;
  readonly adminUrl: string;
}
