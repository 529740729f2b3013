import type { NodeId, PartitionId, Random, RegionId, ReplicaId } from '@skerry/base';
import type { PeerMessage } from '../messages/peer-message.ts';
import type { ApplyWatch } from '../ports/apply-watch.ts';
import type { LinkedLives, LogBatch, LogOrigin, RegionContacts, RegionDirectoryEntry } from '../ports/link.ts';
import type { StorageWrite } from '../ports/storage.ts';
import type { Release } from '../state/upgrades/cluster-version.ts';
import type { Answer, WatchAnswer } from '@skerry/api';

/** A reading of both clocks, which the event loop takes once per turn. */
export interface Now {
  /** Milliseconds since 1970. It may jump in either direction, and is used only for timestamps. */
  readonly wallMs: number;
  /** Milliseconds since an arbitrary origin. It never decreases, and is used for deadlines. */
  readonly monoMs: number;
}

/**
 * Identifies an open client request. The caller of `NodeCore.request` chooses it, and keeps it unique while the request
 * is open.
 */
export type RequestHandle = number;

/** `more` means that the watcher is still catching up, and that its next page waits for {@link NodeCore.watchReady}. */
export type WatchPage = WatchAnswer & { readonly more?: true };

/** A response to `resolve` or `receipt`. `subject` is the written key, which the server uses for access control. */
export type KeyedAnswer = Answer & { readonly subject: string };

/** A client response, with additional fields that only the server uses. */
export type NodeAnswer = Exclude<Answer, WatchAnswer> | WatchPage;

/**
 * The output of a turn. The event loop submits the batch to storage, sends the messages (one frame per peer and turn),
 * and delivers the responses. The node itself holds back every effect that depends on durability, and returns it in a
 * turn after {@link NodeCore.onDurable}. The event loop therefore only has to submit batches in order, report each one
 * when it is durable, and preserve the order of messages per peer.
 */
export interface Effects {
  /** The writes to store. They must not be read after the batch is reported durable. */
  readonly batch: { readonly id: number; readonly writes: readonly StorageWrite[] } | null;
  readonly messages: ReadonlyMap<NodeId, readonly PeerMessage[]>;
  readonly answers: readonly { readonly handle: RequestHandle; readonly answer: NodeAnswer }[];
  /**
   * Requests that began to wait for other regions, and so put no load on this node. `isServed` means that only the
   * response remains.
   */
  readonly parked: readonly { readonly handle: RequestHandle; readonly isServed: boolean }[];
  /** The member directory if it changed, which the server uses to dial peers and to inform clients. */
  readonly directory: readonly DirectoryEntry[] | null;
  /** The effects for the link to other regions, or null if there are none. */
  readonly link: LinkEffects | null;
  /** All known regions, including this one, if they changed. The server passes them to the link and to clients. */
  readonly regions: readonly RegionDirectoryEntry[] | null;
  /** The admitted lives of those regions, if they changed. */
  readonly lives?: LinkedLives | undefined;
}

export interface LinkEffects {
  readonly frames: readonly { readonly region: RegionId; readonly frame: Uint8Array }[];
  /** Region-log batches to publish. Used only if the link has a log. */
  readonly batches: readonly LogBatch[];
  readonly subscriptions: readonly {
    readonly partition: PartitionId;
    readonly origin: LogOrigin;
    readonly from: number | null;
  }[];
}

/**
 * The log positions that this node has applied. Client sessions record them as *seen*, and later requests wait for
 * them; see `Causality`.
 */
export interface Seen {
  /** Changes whenever any other field does. */
  readonly version: number;
  readonly partitions: readonly {
    readonly partition: PartitionId;
    readonly positions: readonly { readonly origin: ReplicaId; readonly sequence: number }[];
    /** All quorum-less writes of this node up to this sequence number have been promoted. */
    readonly promoted: { readonly replica: ReplicaId; readonly sequence: number };
  }[];
}

export interface DirectoryEntry {
  readonly node: NodeId;
  readonly role: 'voter' | 'learner';
  /** Empty until the node has announced itself. */
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly adminUrl: string;
  /** Null until the node has announced itself. */
  readonly replica: ReplicaId | null;
}

export interface CoreOptions {
  readonly node: NodeId;
  readonly region: RegionId;
  readonly replica: ReplicaId;
  /** The number of initial partitions, which are the only ones that clients know. They may split later. */
  readonly partitionCount: number;
  /**
   * The initial voters of a new region, or null on a node that joins one. Ignored if the storage already has a state.
   */
  readonly bootstrap: readonly NodeId[] | null;
  /** Makes this node the only voter, and abandons the others. The node recovers like a restored node. Default false. */
  readonly isSoleVoter?: boolean;
  /** The region is created again after its data was lost. Default false. */
  readonly isNewRegion?: boolean;
  /** Default: none. */
  readonly applyWatch?: ApplyWatch | undefined;
  /** Set if all nodes of the region start from backups. The value is a writer ID that has never been used. */
  readonly restoredAs?: ReplicaId;
  /** Identifies the files of the data directory, and differs in a copy of them. Absent if the storage cannot tell. */
  readonly directoryId?: string | undefined;
  /** A region that this node founds records history from the start. Default false. */
  readonly history?: boolean;
  /** Whether the region should be a voting region, unless an operator's command has decided that. Default true. */
  readonly voting?: boolean;
  /**
   * The cluster version of a new region: the floor until an operator finalizes, or this release without waiting for other regions.
   * By default, the region stays at the floor until it knows that all regions are new.
   */
  readonly initialRelease?: Release | undefined;
  /** The node serves the etcd or Consul API, so no region may split its partition, and this one must keep its history. */
  readonly hasFrontEnd?: boolean;
  /** The addresses that this node announces to its peers. */
  readonly urls: { readonly peerUrl: string; readonly clientUrl: string; readonly adminUrl: string };
  /** The other regions in the configuration. More can be added by command. */
  readonly regions: readonly RegionContacts[];
  /** The link has a log, which the leaders publish to and read from. */
  readonly linkHasLog: boolean;
  /**
   * The replication factor. Null means 3, or the number of voters when the placement table is created if that is
   * higher. The region records the factor, and changes it once all members specify the same new number. If absent, the
   * recorded factor applies, or else every node hosts every partition.
   */
  readonly replication?: number | null;
  /**
   * The node's failure domain, such as its rack. Replicas of a partition are placed in different zones. Default: none.
   */
  readonly zone?: string;
  /** The node's share of replicas, relative to other nodes. Default 1. */
  readonly weight?: number;
  /** The most keys that this node holds for the response to one read of an interval. Default: no limit besides the one in bytes. */
  readonly intervalKeysMax?: number;
  /**
   * True for a key whose value can reveal the values of other keys. A watch replays no past state of such a key, because those
   * values may have been purged since, and a purge cannot find the states that are gone.
   */
  readonly isPurgeable: (key: string) => boolean;
  readonly random: Random;
  readonly timing: NodeTiming;
  readonly limits: NodeLimits;
}

export interface NodeTiming {
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  readonly electionTicksMin: number;
  readonly electionTicksMax: number;
  /** How long after its deadline a call waits for its fence before it returns `undecided`. */
  readonly fenceGraceMs: number;
  /** A forwarded request that was not seen to commit is forwarded again after this long. */
  readonly forwardRetryMs: number;
  /** A leader steps down if batches are waiting and none has become durable for this long, provided that another voter has a faster disk. */
  readonly storageStallMs: number;
  readonly maxClockSkewMs: number;
  /** A running node does not follow a larger forward jump of its wall clock immediately. */
  readonly clockJumpMsMax: number;
  /**
   * How long a node that stores another node's pending write waits for that node to promote it, before it does so
   * itself.
   */
  readonly promotionGraceMs: number;
  /** A client's retry record expires after it has been idle for this long. */
  readonly sessionIdleMs: number;
  /** The same for a retry record with quorum-less writes, of which a partitioned node may still store duplicates. */
  readonly sessionIdleQuorumlessMs: number;
  /** Tombstones are kept at least this long, for nodes that return with old pending writes. */
  readonly tombstoneKeepMs: number;
  /** How often a partition's leader sends changed log positions to the other regions. Idle beats are half as frequent. */
  readonly linkHeartbeatMs: number;
  /** A request to another region is retried after this long without a response, possibly with a different region. */
  readonly linkRetryMs: number;
  /** The longest TTL of a global lock of a client of 0.8. Changes of the voting regions are at least this far apart. */
  readonly globalLockTtlMsMax: number;
  /** The replicas of a node that has been down for longer than this are re-created on other nodes. */
  readonly replaceAfterMs: number;
}

export interface NodeLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  readonly txnOperationsMax: number;
  /** The bytes of values that one transaction may read. Beyond that, it fails with `TXN_TOO_LARGE`. */
  readonly txnReadBytesMax: number;
  /** The most commands and bytes in one log entry, which is applied in one turn. */
  readonly batchCommandsMax: number;
  readonly batchBytesMax: number;
  /** The most client requests open at one node. Further requests fail with `OVERLOADED`. */
  readonly requestsOpenMax: number;
  /** The most bytes of uncommitted commands in the leader's log. This bounds the duration of a sync. */
  readonly uncommittedBytesMax: number;
  /** The most bytes of commands queued at the leader for its log. Further writes fail with `OVERLOADED`. */
  readonly queuedBytesMax: number;
  /** The most pending writes per node and partition. Further quorum-less writes fail with `PENDING_FULL`. */
  readonly pendingCountMax: number;
  /** The same limit in bytes. Pending writes are also kept in memory. */
  readonly pendingBytesMax: number;
  /** The log entries and bytes retained before the applied index, for lagging followers and for watch cursors. */
  readonly logKeepEntries: number;
  readonly logKeepBytes: number;
  readonly ledgerCountMax: number;
  readonly ledgerAgeMs: number;
  /** How long changes stay in the history, and its size over all partitions. */
  readonly historyAgeMs: number;
  readonly historyBytesMax: number;
  /**
   * A node refuses writes with a new idempotency key once the stored results in all of its partitions reach this size.
   */
  readonly idempotencyBytesMax: number;
  /** The same for global writes without an idempotency key. From half of this size, their outcomes are dropped early. */
  readonly globalOutcomeBytesMax: number;
  /** While a region does not respond, each partition keeps at most this many tombstones for deletes of absent keys. */
  readonly blindTombstonesMax: number;
  /** At least this many receipts are kept, in pages of 256. */
  readonly receiptCountMax: number;
  readonly snapshotChunkBytes: number;
  readonly watchersMax: number;
  readonly listLimitMax: number;
  /** The bytes of each region log retained for lagging regions. A region that is further behind needs anti-entropy. */
  readonly regionLogBytesMax: number;
  /**
   * All partitions split in two when one exceeds this size of keys and values, or this write rate for a minute. 0
   * disables a trigger.
   */
  readonly splitAboveBytes: number;
  readonly splitAboveWritesPerSecond: number;
}

export const defaultTiming: NodeTiming = {
  tickMs: 10,
  heartbeatTicks: 5,
  electionTicksMin: 20,
  electionTicksMax: 40,
  fenceGraceMs: 500,
  forwardRetryMs: 1_000,
  storageStallMs: 800,
  maxClockSkewMs: 500,
  clockJumpMsMax: 60_000,
  promotionGraceMs: 1_000,
  sessionIdleMs: 24 * 3_600_000,
  sessionIdleQuorumlessMs: 30 * 24 * 3_600_000,
  tombstoneKeepMs: 3_600_000,
  linkHeartbeatMs: 250,
  linkRetryMs: 1_000,
  globalLockTtlMsMax: 15_000,
  replaceAfterMs: 300_000,
};

export const defaultLimits: NodeLimits = {
  keyBytesMax: 1_024,
  valueBytesMax: 512 * 1_024,
  txnOperationsMax: 512,
  txnReadBytesMax: 8 * 1_024 * 1_024,
  batchCommandsMax: 256,
  batchBytesMax: 1_024 * 1_024,
  requestsOpenMax: 20_000,
  uncommittedBytesMax: 8 * 1_024 * 1_024,
  queuedBytesMax: 64 * 1_024 * 1_024,
  pendingCountMax: 100_000,
  pendingBytesMax: 128 * 1_024 * 1_024,
  logKeepEntries: 10_000,
  logKeepBytes: 32 * 1_024 * 1_024,
  ledgerCountMax: 10_000,
  ledgerAgeMs: 30 * 24 * 3_600_000,
  historyAgeMs: 7 * 24 * 3_600_000,
  historyBytesMax: 256 * 1_024 * 1_024,
  idempotencyBytesMax: 1_024 * 1_024 * 1_024,
  globalOutcomeBytesMax: 256 * 1_024 * 1_024,
  blindTombstonesMax: 100_000,
  receiptCountMax: 100_000,
  snapshotChunkBytes: 256 * 1_024,
  watchersMax: 50_000,
  listLimitMax: 1_000,
  regionLogBytesMax: 256 * 1_024 * 1_024,
  splitAboveBytes: 0,
  splitAboveWritesPerSecond: 0,
};

/**
 * The kinds of deferrable work. Each has its own time in a turn. With a shared budget, a node that is busy applying its log
 * would serve a single listing and a single watch per turn.
 */
export type TimeSlice = 'log' | 'listings' | 'watches';

/** True if a turn produced no effects. */
export function hasNoEffects({ batch, messages, answers, parked, directory, link, regions, lives }: Effects): boolean {
  if (messages.size > 0 || answers.length > 0 || parked.length > 0) return false;
  return batch === null && directory === null && link === null && regions === null && lives === undefined;
}

/** The effects of a turn that nothing outside the node may see. */
export function onlyStoring(batch: Effects['batch']): Effects | null {
  if (batch === null) return null;
  return { batch, messages: new Map(), answers: [], parked: [], directory: null, link: null, regions: null };
}
