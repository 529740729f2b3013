import type { NodeId, PartitionId, RegionId, ReplicaId } from '@skerry/base';

/**
 * The link port: the transport for frames, and optionally region logs, between regions. `link-direct` and `link-nats`
 * implement it and pass the suite in `../testing/link-suite.ts`. A link guarantees no delivery: data may be lost,
 * duplicated, reordered, delayed or stale. It must report everything that it drops in {@link metrics}.
 */
export interface RegionLink {
  /**
   * Sends a frame on a best-effort basis, in order per region unless something fails. Any node of `region` may receive
   * the frame, and forwards it to the leader of the frame's partition. The frame is dropped if the link's buffers are
   * full.
   */
  send(region: RegionId, frame: Uint8Array): void;
  /** The durable log per origin and partition, or null if the link carries only frames. */
  readonly log: LinkLog | null;
  /**
   * Replaces the list of other regions and their addresses. Regions that are not listed are disconnected. `removed` has a reason for
   * each removed region. The link refuses such a region with that reason, and the other side's link logs it.
   */
  setRegions(regions: readonly RegionContacts[], removed?: ReadonlyMap<RegionId, string>): void;
  /** Fault injection: blocks all traffic between this node and that region, including logs, until {@link heal}. */
  cut(region: RegionId): void;
  heal(region: RegionId): void;
  /** Flat counters (names end in `_total`) and gauges. */
  metrics(): Readonly<Record<string, number>>;
  /** Closes all connections. Nothing is delivered afterwards. */
  close(): Promise<void>;
}

export interface LinkLog {
  /** Appends entries of this region's own log. An old and a new leader may append the same entries. */
  publish(batch: LogBatch): void;
  /**
   * Delivers the log from entry `from` on, including future entries. Another call restarts at the new position, and
   * null unsubscribes.
   */
  subscribe(partition: PartitionId, origin: LogOrigin, from: number | null): void;
}

/** Identifies a region log: the region that writes it, and the log's ID. */
export interface LogOrigin {
  readonly region: RegionId;
  readonly origin: ReplicaId;
}

/** The encoded entries `first` to `last` of the log of `origin`. They are opaque to the link. */
export interface LogBatch extends LogOrigin {
  readonly partition: PartitionId;
  readonly first: number;
  readonly last: number;
  readonly bytes: Uint8Array;
}

/** The callbacks of a link. They are called from the event loop, never from inside a call of {@link RegionLink}. */
export interface LinkEvents {
  receive(from: RegionId, frame: Uint8Array): void;
  entries(batch: LogBatch): void;
  /**
   * The durable log reports that it has all entries of `origin` up to `last`. This is only a hint, and may be wrong.
   */
  published(partition: PartitionId, origin: ReplicaId, last: number): void;
  /** The region has become reachable, so frames are likely to arrive until `regionDown`. */
  regionUp(region: RegionId): void;
  regionDown(region: RegionId): void;
  /**
   * The link has rejected a connection from a region that {@link RegionLink.setRegions} did not list, but that has this
   * region as `isEstablished`. That region will retry.
   */
  rememberedBy(region: RegionId): void;
}

export interface RegionContacts {
  readonly region: RegionId;
  /** Peer addresses (`ws://host:port`) of some nodes of the region. Any one of them is enough. */
  readonly urls: readonly string[];
  /**
   * The region has been part of the cluster before. The link reports this when it connects, because the region may have
   * lost its data since.
   */
  readonly isEstablished?: true;
}

/** A region and its nodes, as published to clients and links. */
export interface RegionDirectoryEntry {
  readonly region: RegionId;
  readonly self: boolean;
  /** Only for this node's region: this node has reached no leader for a while, so frames that it receives are lost. */
  readonly stranded?: true;
  readonly evicted: boolean;
  /** See {@link RegionContacts}. */
  readonly isEstablished?: true;
  /**
   * Only for this node's region: the voting regions. At version 0, the list has this region if it is the only one, and
   * is otherwise empty.
   */
  readonly voters?: { readonly version: number; readonly regions: readonly RegionId[] };
  /** Only for this node's region: the removed regions, which links refuse. */
  readonly removed?: readonly RegionId[];
  /** Why the versions of the two regions keep them from replicating. */
  readonly rejection?: string;
  readonly nodes: readonly {
    readonly node: NodeId;
    readonly peerUrl: string;
    readonly clientUrl: string;
    readonly adminUrl: string;
  }[];
  /** Configured peer addresses, used until nodes are known. */
  readonly urls: readonly string[];
}
