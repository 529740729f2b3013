import type { NodeId } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { PendingWriteBarriers } from './pending-write-barriers.ts';
import type { PendingWrites } from './pending.ts';
import type { NewerRemoteValues } from './newer-remote-values.ts';

/** Extends `ReplicaContext` with the members that the components for quorum-less writes share. */
export interface OfflineContext extends ReplicaContext {
  readonly pending: PendingWrites;
  readonly pendingWriteBarriers: PendingWriteBarriers;
  readonly newerRemoteValues: NewerRemoteValues;
  /** The nodes that count for `w` and `r`, reachable or not. The list is empty until this node knows them. */
  replicas(): readonly NodeId[];
  /**
   * The peers that store this node's pending writes. Together with this node they number at least `least`, if the
   * region is large enough.
   */
  pushTargets(least: number): Iterable<NodeId>;
}
