import type { ClientId, NodeId, PartitionId, RegionId } from '@skerry/base';
import type { Dot, Value } from '@skerry/crdt';
import type { Message, SnapshotMeta } from '@skerry/raft';
import type { GossipMessage } from '../gossip/message.ts';
import type { Positions } from '../state/regions/region-record.ts';
import type { PendingWrite } from '../state/promotion/pending-write.ts';
import type { PlacementMessage } from './placement-message.ts';
import type { ProgressMessage } from './progress-message.ts';
import type { Announcement } from './announcement.ts';

/** A key's committed value at one replica. */
export interface KeyCopy {
  readonly value: Value | null;
  /** The Raft index up to which that replica had applied. */
  readonly applied: number;
  /** The log positions that the value may reflect. */
  readonly positions: Positions;
}

export type ReadMessage = Extract<
  PeerMessage,
  { kind: 'viewAsk' | 'view' | 'replicaView' | 'repair' | 'repaired' | 'readAsk' | 'read' }
>;

/** What a partition takes itself: not of the node as such, and no read of a key. */
export type PartitionMessage = Exclude<
  Extract<PeerMessage, { partition: PartitionId }>,
  { kind: ReadMessage['kind'] | 'progress' }
>;

/** What the nodes of a region say to each other. All may be lost, repeated and, across connections, reordered. */
export type PeerMessage =
  | { readonly kind: 'raft'; readonly partition: PartitionId; readonly message: Message }
  /** Encoded commands for the leader to put in its log, in this order. */
  | {
      readonly kind: 'forward';
      readonly partition: PartitionId;
      /** Names this forward in a refusal. 0: no refusal is wanted. */
      readonly number: number;
      readonly commands: readonly Uint8Array[];
    }
  /** The receiver of a forward did not put these commands in a log and never will on account of that forward. */
  | {
      readonly kind: 'forwardRefused';
      readonly partition: PartitionId;
      readonly number: number;
      readonly ids: readonly { readonly client: ClientId; readonly sequence: number }[];
    }
  /** Pending writes to hold. */
  | { readonly kind: 'push'; readonly partition: PartitionId; readonly writes: readonly PendingWrite[] }
  /** These are held durably here, or are settled. */
  | { readonly kind: 'pushed'; readonly partition: PartitionId; readonly dots: readonly Dot[] }
  /** Which of these are promoted? From a hint node, which keeps them until they are, or for a write that waits for `w`. */
  | { readonly kind: 'settledAsk'; readonly partition: PartitionId; readonly dots: readonly Dot[] }
  | { readonly kind: 'settled'; readonly partition: PartitionId; readonly dots: readonly Dot[] }
  /** A local view for a read that asked for several; answered with pending writes and the committed value. */
  | { readonly kind: 'viewAsk'; readonly partition: PartitionId; readonly ask: number; readonly key: string }
  | {
      readonly kind: 'view';
      readonly partition: PartitionId;
      readonly ask: number;
      readonly writes: readonly PendingWrite[];
      readonly committed: Value | null;
    }
  /** Replaces `view` between nodes of 0.4 and later. */
  | {
      readonly kind: 'replicaView';
      readonly partition: PartitionId;
      readonly ask: number;
      readonly writes: readonly PendingWrite[];
      readonly copy: KeyCopy;
    }
  /** Follows a `replicaView` that was stale, and a `push` of the pending writes that it lacked. */
  | {
      readonly kind: 'repair';
      readonly partition: PartitionId;
      readonly ask: number;
      readonly key: string;
      readonly copy: KeyCopy;
    }
  | { readonly kind: 'repaired'; readonly partition: PartitionId; readonly ask: number }
  /** A read for the leader to serve in the place of a node that cannot; answered with the committed value. */
  | { readonly kind: 'readAsk'; readonly partition: PartitionId; readonly ask: number; readonly key: string }
  | {
      readonly kind: 'read';
      readonly partition: PartitionId;
      readonly ask: number;
      readonly applied: number;
      readonly value: Value | null;
    }
  /** A piece of a snapshot: records in key order, numbered from 0. */
  | {
      readonly kind: 'chunk';
      readonly partition: PartitionId;
      /** Term of the sender's raft when it began. */
      readonly term: number;
      readonly meta: SnapshotMeta;
      readonly transfer: number;
      readonly number: number;
      readonly last: boolean;
      /** Keys without the part that names partition and generation. */
      readonly records: readonly { readonly key: string; readonly value: Uint8Array }[];
    }
  /** `number` is staged durably. -1: this transfer is refused, start again later. */
  | { readonly kind: 'chunked'; readonly partition: PartitionId; readonly transfer: number; readonly number: number }
  | { readonly kind: 'transfer'; readonly partition: PartitionId; readonly to: NodeId | null }
  /** A frame of another region for the leader of the partition; `note`: from the leader, for those who follow. */
  | {
      readonly kind: 'relay';
      readonly partition: PartitionId;
      readonly region: RegionId;
      readonly frame: Uint8Array;
      readonly note: boolean;
    }
  /** Asks for the wall clock; `sentMs` is the asker's own and comes back. */
  | { readonly kind: 'clockAsk'; readonly sentMs: number }
  | { readonly kind: 'clock'; readonly sentMs: number; readonly wallMs: number }
  | { readonly kind: 'peerState'; readonly storageFull: boolean }
  | { readonly kind: 'announcement'; readonly fields: Announcement }
  /** See `Epoch`. */
  | { readonly kind: 'epoch'; readonly epoch: number }
  /** The members to which the sender has no connection. */
  | { readonly kind: 'unreached'; readonly members: readonly NodeId[] }
  | { readonly kind: 'gossip'; readonly message: GossipMessage }
  /** Raft's, of a node that began to leave the group `life` times; see `departure.ts`, as for the next two. */
  | { readonly kind: 'raftOf'; readonly partition: PartitionId; readonly life: number; readonly message: Message }
  | { readonly kind: 'leave'; readonly partition: PartitionId; readonly life: number }
  | { readonly kind: 'left'; readonly partition: PartitionId; readonly life: number; readonly term: number }
  | ProgressMessage
  | PlacementMessage;

/** Of a Raft group, whatever keys it has. All other messages name a slice in the place of a partition, see `numberOf`. */
const ofGroup: ReadonlySet<PeerMessage['kind']> = new Set([
  'raft',
  'raftOf',
  'chunk',
  'chunked',
  'leave',
  'left',
  'transfer',
]);

export function isOfGroup({ kind }: PeerMessage): boolean {
  return ofGroup.has(kind);
}
