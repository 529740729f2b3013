import type { NodeId, PartitionId } from '@skerry/base';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { RegionState } from './region-state.ts';

/** The events that a replica reports to its node. */
export interface ReplicaEvents<Replica> {
  /** A batch was applied, and none of its commands has a response yet. */
  onChanges(replica: Replica, batch: AppliedBatch): void;
  /** A batch was applied, and its commands have their responses. */
  onApplied(replica: Replica, batch: AppliedBatch): void;
  /** The key's local view may have changed without a change of its committed state. */
  readonly onLocalChange: (key: string) => void;
  /** A half-applied entry was undone. The state is a new object, at the index before that entry. */
  onRolledBack(replica: Replica): void;
  /** The applied state was replaced by a snapshot. */
  onInstalled(replica: Replica): void;
  /**
   * An installed snapshot includes a split that this node has not applied. `hadState` is true if the node already had
   * state for the partition.
   */
  onMissedSplit(replica: Replica, hadState: boolean): void;
  /** The group has removed this node. The node must replace this object with an empty replica. */
  onRemoved(replica: Replica): void;
  /** The replica has left service, or has returned to it. */
  onServiceChanged(replica: Replica): void;
  /** A message of `peer` has proven that its committed entries conflict with this replica's at `index`. */
  onConflict(replica: Replica, peer: NodeId, index: number): void;
  /** The leader or the members changed. */
  onTopology(replica: Replica): void;
}

/** The services of the node that a replica uses. */
export interface ReplicaHost {
  readonly regionState: RegionState;
  /**
   * Moves the applied state of all partitions into the next batch. They share the deferred writes, and those of one partition would be
   * applied twice after a crash if they were saved without its applied index.
   */
  saveState(): void;
  /** The nodes to which pending writes are pushed. See {@link Places.pushTargetsOf}. */
  pushTargetsOf(partition: PartitionId, minCount: number): Iterable<NodeId>;
  /** True if this node does not host the partition. */
  isRemote(partition: PartitionId): boolean;
  /** See `Places.replicasOf`. */
  replicasOf(partition: PartitionId): readonly NodeId[];
}
