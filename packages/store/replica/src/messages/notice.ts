import type { PartitionId, RegionId, ReplicaId } from '@skerry/base';
import type { RegionCaller } from '../ports/link.ts';
import type { AdmittedLife } from './admitted-life.ts';
import type { ClockNotice } from './clock-notices.ts';
import type { HistoryNotice } from './history-notices.ts';

export const outOfServiceKinds = ['halted', 'diverged', 'conflicting'] as const;
export type OutOfServiceKind = (typeof outOfServiceKinds)[number];

/** The replicas of one node that are out of service; see `node/out-of-service.ts`. */
export type OutOfServiceReport = readonly { readonly partition: PartitionId; readonly kind: OutOfServiceKind }[];

/** The peer messages about the lives of regions. */
export type LifeNotice =
  /** Sent to the leader of partition 0, which responds with `admitted`: a caller whose life is not the admitted one. */
  | { readonly kind: 'applicant'; readonly caller: RegionCaller }
  | { readonly kind: 'admitted'; readonly lives: readonly AdmittedLife[] }
  /** See `Standing`. */
  | { readonly kind: 'standing'; readonly standing: number };

/** A peer message that a node may send at any cluster version, because a peer that does not know it ignores it. */
export type Notice =
  | LifeNotice
  | HistoryNotice
  | ClockNotice
  /** Requests a progress page from the sub-request `ask`, which is a watch of revisions. */
  | { readonly kind: 'progressAsk'; readonly ask: number }
  /** Sent to the leader by a halted replica; see `SnapshotRepair`. */
  | { readonly kind: 'snapshotAsk'; readonly partition: PartitionId }
  /** The sender's replicas that are out of service. Sent when they change, periodically from then on, and to a peer that connects while there are any. */
  | { readonly kind: 'outOfService'; readonly replicas: OutOfServiceReport }
  /** Sent to the leader of partition 0: an unknown region remembers an earlier incarnation of the sender's region. */
  | { readonly kind: 'rememberedBy'; readonly region: RegionId }
  /** Sent after a start, with the writer ID of the node's dots. A peer responds with `lastDots`; see `IssuedDots`. */
  | { readonly kind: 'lastDotsAsk'; readonly writer: ReplicaId }
  | { readonly kind: 'lastDots'; readonly sequences: ReadonlyMap<number, number> }
  /** Sent to a peer that connects, and when `partitions` changes. `applied` has the sender's index in each partition; see `DiskDoubts`. */
  | {
      readonly kind: 'doubts';
      readonly partitions: readonly PartitionId[];
      readonly applied: readonly number[];
      readonly isCopy: boolean;
    }
  /** Sent while the node's disk is slow, with the duration of a write. See `DiskHealth`. */
  | { readonly kind: 'slowDisk'; readonly syncMs: number }
  /** The space that the sender's disk has left. Sent to a peer that connects, when it changes, and periodically. See `PeerRooms`. */
  | { readonly kind: 'room'; readonly reserveBytes: number; readonly spareBytes: number }
  /** Sent while data of this other region arrives ahead of its overdue beats. See `RegionLiveness`. */
  | { readonly kind: 'receivingFrom'; readonly region: RegionId };
