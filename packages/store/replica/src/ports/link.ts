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
   * Replaces the list of other regions and their addresses. Regions that are not listed are disconnected. `unavailable` is the reason
   * to give them if the list is empty because of this node's own state.
   */
  setRegions(regions: readonly RegionContacts[], unavailable?: string): void;
  /** Fault injection: blocks all traffic between this node and that region, including logs, until {@link heal}. */
  cut(region: RegionId): void;
  heal(region: RegionId): void;
  /** Flat counters (names end in `_total`) and gauges. */
  metrics(): Readonly<Record<string, number>>;
  /** Closes all connections. Nothing is delivered afterwards. */
  close(): Promise<void>;
}

export interface LinkLog {
  /**
   * Appends entries of this region's own log. An old and a new leader may append the same entries. A leader also repeats
   * entries whose acknowledgment is late, which the link should ignore while it is still sending them.
   */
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

/** A node of another region that has called this one, or has responded to its call. */
export interface RegionCaller {
  readonly region: RegionId;
  /** The result of {@link LinkEvents.introduce} on that node. Null if it sent none, and is therefore refused. */
  readonly introduction: Uint8Array | null;
  /** The address that this node dialed. It is empty if the other node dialed, and {@link anyAddress} if the link has no addresses. */
  readonly address: string;
  /** The caller has this region as `isEstablished`. */
  readonly remembersUs: boolean;
}

export const anyAddress = '*';

export const receivingEveryMs = 250;

/** Why a node exchanges no frames with a caller. The caller's link logs it, and retries. */
export interface LinkRefusal {
  readonly code:
    | 'MALFORMED_HELLO'
    | 'PROTOCOL_VERSION'
    | 'UNKNOWN_REGION'
    | 'NOT_ADMITTED'
    | 'SEPARATE_CLUSTER'
    | 'DUPLICATE_REGION'
    | 'REGION_REMOVED'
    | 'REGION_STOPPED';
  readonly detail: string;
}

/** `pairing` names the two lives that may exchange frames. */
export type LinkVerdict = LinkRefusal | { readonly pairing: string };

/**
 * The callbacks of a link. They are called from the event loop. Only `introduce` may be called from inside a call of
 * {@link RegionLink}.
 */
export interface LinkEvents {
  /** What this node shows to `region` in each call, and in each response, even one that refuses. It is opaque to the link. */
  introduce(region: RegionId): Uint8Array;
  /**
   * Judges each call and each response, also those of regions that {@link RegionLink.setRegions} did not list. The link exchanges
   * frames only with a node that both sides have accepted.
   */
  admit(caller: RegionCaller): LinkVerdict;
  receive(from: RegionId, frame: Uint8Array): void;
  /**
   * Bytes of the region are arriving, but have completed no frame or batch for {@link receivingEveryMs}. The link reports this at most
   * once in that time. Its own pings do not count, because a node that sends them may belong to no working region.
   */
  receiving?(from: RegionId): void;
  entries(batch: LogBatch): void;
  /**
   * The durable log reports that it has all entries of `origin` that this node published, up to `last`. This is only a hint, and may be wrong.
   */
  published(partition: PartitionId, origin: ReplicaId, last: number): void;
  /** The region has become reachable, so frames are likely to arrive until `regionDown`. */
  regionUp(region: RegionId): void;
  /** The region is disconnected or silent. Frames that are in flight may still arrive. */
  regionDown(region: RegionId): void;
}

/** The earlier verdicts that still hold for a region. The link ends all other connections. */
export interface LinkAdmission {
  readonly pairing: string;
}

export function isAdmitted(pairing: string | null, admits: LinkAdmission | undefined): boolean {
  return admits === undefined || pairing === admits.pairing;
}

/**
 * Why a node keeps refusing a region:
 * - `stranger`: it belongs to a separate cluster.
 * - `duplicate`: another life of its name is up.
 * - `replaced`: it admits another life of this region's name.
 * - `unnamed`: it remembers this region, but neither the settings nor another region name it.
 * - `removed`: a removal has ended its life.
 * - `elsewhere`: its name was added again, with other addresses.
 */
export type RefusalReason = 'stranger' | 'duplicate' | 'replaced' | 'unnamed' | 'removed' | 'elsewhere';

export interface RefusedRegion {
  readonly region: RegionId;
  readonly reason: RefusalReason;
  /** The peer address of a refused node, or `''` if it showed none. */
  readonly address: string;
}

/** Which lives of other regions this node links with. */
export interface LinkedLives {
  /** This region's life. It is 0 until its log has begun, and no other region could admit it before. */
  readonly life: number;
  /** A removal has ended this region's life. */
  readonly isRemoved: boolean;
  readonly admitted: readonly (LinkAdmission & { readonly region: RegionId })[];
  readonly refused: readonly RefusedRegion[];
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
  /** If absent, all verdicts hold. */
  readonly admits?: LinkAdmission;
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
  /** Only for the own region: a conditional write without a scope is a global call (I38). */
  readonly hasGlobalConditions?: true;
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
