import type { ClientId, NodeId, PartitionId, RegionId } from '@skerry/base';
import type { Dot, Stamp, Value } from '@skerry/crdt';
import type { Message, SnapshotMeta } from '@skerry/raft';
import type { ClientRequest } from '@skerry/api';
import type { GossipMessage } from './gossip-message.ts';
import type { Positions } from '../state/regions/region-record.ts';
import type { PendingWrite } from '../state/offline/pending-write.ts';
import type { HashReport } from './hash-report.ts';
import type { Notice } from './notice.ts';
import type { PlacementMessage } from './placement-message.ts';
import type { ProgressMessage } from './progress-message.ts';
import type { TimeReport } from './time-report.ts';
import type { Announcement } from './announcement.ts';

/** A key's committed value at one replica. */
export interface ReplicaValue {
  readonly value: Value | null;
  /** The Raft index up to which that replica had applied. */
  readonly applied: number;
  /** The log positions that the value may reflect. */
  readonly positions: Positions;
}

export type ReadMessage = Extract<
  PeerMessage,
  { kind: 'viewAsk' | 'replicaView' | 'repair' | 'repaired' | 'readAsk' | 'read' }
>;

/** The messages that a `Replica` handles itself. This excludes node-level messages and reads of a key. */
export type PartitionMessage = Exclude<
  Extract<PeerMessage, { partition: PartitionId }>,
  { kind: ReadMessage['kind'] | 'progress' }
>;

/**
 * The messages between the nodes of a region. Any of them may be lost, duplicated and, across connections, reordered. A
 * field `ask` is a request number, which the response repeats.
 */
export type PeerMessage =
  | { readonly kind: 'raft'; readonly partition: PartitionId; readonly message: Message }
  /** Encoded commands for the leader to put in its log, in this order. */
  | {
      readonly kind: 'forward';
      readonly partition: PartitionId;
      /** Identifies this message in a `forwardRefused`. 0 means that the sender wants no refusal. */
      readonly number: number;
      readonly commands: readonly Uint8Array[];
    }
  /** The receiver of a `forward` did not put these commands into a log, and never will as a result of that message. */
  | {
      readonly kind: 'forwardRefused';
      readonly partition: PartitionId;
      readonly number: number;
      readonly ids: readonly { readonly client: ClientId; readonly sequence: number }[];
    }
  /** Pending writes (quorum-less writes that are not in the Raft log yet) for the receiver to store. */
  | { readonly kind: 'push'; readonly partition: PartitionId; readonly writes: readonly PendingWrite[] }
  /** Acknowledges a `push`: the sender has stored these writes durably, or they are already promoted. */
  | { readonly kind: 'pushed'; readonly partition: PartitionId; readonly dots: readonly Dot[] }
  /**
   * Queries which of these writes are promoted. Sent by a hint node, which stores them until then, or for a write that
   * waits for `w`.
   */
  | { readonly kind: 'settledAsk'; readonly partition: PartitionId; readonly dots: readonly Dot[] }
  | { readonly kind: 'settled'; readonly partition: PartitionId; readonly dots: readonly Dot[] }
  /**
   * Requests a replica's view of a key, for a read with `r` above 1. The response has its pending writes and committed
   * value.
   */
  | { readonly kind: 'viewAsk'; readonly partition: PartitionId; readonly ask: number; readonly key: string }
  | {
      readonly kind: 'replicaView';
      readonly partition: PartitionId;
      readonly ask: number;
      readonly writes: readonly PendingWrite[];
      readonly copy: ReplicaValue;
    }
  /** Read repair. Follows a stale `replicaView`, and a `push` of the pending writes that the replica lacked. */
  | {
      readonly kind: 'repair';
      readonly partition: PartitionId;
      readonly ask: number;
      readonly key: string;
      readonly copy: ReplicaValue;
    }
  | { readonly kind: 'repaired'; readonly partition: PartitionId; readonly ask: number }
  /**
   * Requests that the leader serve a consistent read for a node that cannot. The response, `read`, has the committed
   * value.
   */
  | { readonly kind: 'readAsk'; readonly partition: PartitionId; readonly ask: number; readonly key: string }
  | {
      readonly kind: 'read';
      readonly partition: PartitionId;
      readonly ask: number;
      readonly applied: number;
      /** The committed time, if the value has a deadline. */
      readonly timeMs?: number;
      readonly value: Value | null;
    }
  /** A chunk of a snapshot, with records in key order. Chunks are numbered from 0. */
  | {
      readonly kind: 'chunk';
      readonly partition: PartitionId;
      /** The sender's Raft term when the transfer began. */
      readonly term: number;
      readonly meta: SnapshotMeta;
      readonly transfer: number;
      readonly number: number;
      readonly last: boolean;
      /** The keys omit the prefix that identifies the partition and generation. */
      readonly records: readonly { readonly key: string; readonly value: Uint8Array }[];
    }
  /**
   * Acknowledges that chunk `number` is staged durably. -1 refuses the transfer, which the sender should restart later.
   */
  | { readonly kind: 'chunked'; readonly partition: PartitionId; readonly transfer: number; readonly number: number }
  /** Requests that the leader transfer its leadership. */
  | { readonly kind: 'transfer'; readonly partition: PartitionId; readonly to: NodeId | null }
  /**
   * A frame from another region, for the partition's leader. If `note` is true, the leader is passing it on to its
   * followers.
   */
  | {
      readonly kind: 'relay';
      readonly partition: PartitionId;
      readonly region: RegionId;
      readonly frame: Uint8Array;
      readonly note: boolean;
    }
  /** Requests the peer's wall clock. `sentMs` is the sender's monotonic time, which the response repeats. */
  | { readonly kind: 'clockAsk'; readonly sentMs: number }
  | { readonly kind: 'clock'; readonly sentMs: number; readonly wallMs: number }
  | { readonly kind: 'peerState'; readonly storageFull: boolean }
  | { readonly kind: 'announcement'; readonly fields: Announcement }
  /** See `Epoch`. */
  | { readonly kind: 'epoch'; readonly epoch: number }
  | ({ readonly kind: 'times'; readonly epoch: number; readonly hashes?: readonly HashReport[] } & TimeReport)
  /** The members to which the sender has no connection. */
  | { readonly kind: 'unreached'; readonly members: readonly NodeId[] }
  | { readonly kind: 'gossip'; readonly message: GossipMessage }
  /**
   * A Raft message from a node that has begun to leave the group `life` times. See `replica-removal.ts` for this and the next
   * two.
   */
  | { readonly kind: 'raftOf'; readonly partition: PartitionId; readonly life: number; readonly message: Message }
  | { readonly kind: 'leave'; readonly partition: PartitionId; readonly life: number }
  | { readonly kind: 'left'; readonly partition: PartitionId; readonly life: number; readonly term: number }
  | Notice
  | ProgressMessage
  | PlacementMessage;

/**
 * The messages that address a Raft group, whatever keys it owns. In all others, `partition` identifies a hash range;
 * see `numberOf`.
 */
const raftGroupKinds: ReadonlySet<PeerMessage['kind']> = new Set([
  'raft',
  'raftOf',
  'chunk',
  'chunked',
  'snapshotAsk',
  'leave',
  'left',
  'transfer',
]);

export function isRaftGroupMessage({ kind }: PeerMessage): boolean {
  return raftGroupKinds.has(kind);
}

export type SubRequest = ClientRequest & {
  /** The receiver runs only the wait stage, and returns an empty key response that may be marked `behind`. */
  readonly waitOnly?: true;
  /** The removal has been applied, and is repeated for the writes of other regions. */
  readonly isSecondStep?: true;
  /** A region has not responded, so the second step of a delete also leaves a tombstone with this timestamp. */
  readonly tombstoneAt?: Stamp;
  /** When the first step of that delete found nothing. */
  readonly missedAt?: Stamp;
  /** The write has not read from other regions, so it must not clear a hidden value. */
  readonly sparesHidden?: true;
  /** The write's time ran out during that read. The receiver only determines its outcome, with a fence. */
  readonly fenceOnly?: true;
  /** How long ago a global call arrived in this region. */
  readonly waitedMs?: number;
};
