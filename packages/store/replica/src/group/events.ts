import type { NodeId, PartitionId } from '@skerry/base';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { RegionState } from './region-state.ts';

/** The events that a partition reports to its node. */
export interface PartitionEvents<Partition> {
  /** A batch was applied, and none of its commands has a response yet. */
  onChanges(partition: Partition, batch: AppliedBatch): void;
  /** A batch was applied, and its commands have their responses. */
  onApplied(partition: Partition, batch: AppliedBatch): void;
  /** The key's local view may have changed without a change of its committed state. */
  readonly onLocalChange: (key: string) => void;
  /** A half-applied entry was undone. The state is a new object, at the index before that entry. */
  onRolledBack(partition: Partition): void;
  /** The applied state was replaced by a snapshot. */
  onInstalled(partition: Partition): void;
  /**
   * An installed snapshot includes a split that this node has not applied. `hadState` is true if the node already had
   * state for the partition.
   */
  onMissedSplit(partition: Partition, hadState: boolean): void;
  /** The group has removed this node. The node must replace this object with an empty partition. */
  onRemoved(partition: Partition): void;
  /** The replica has left service, or has returned to it. */
  onServiceChanged(partition: Partition): void;
  /** A message of `peer` has proven that its committed entries conflict with this replica's at `index`. */
  onConflict(partition: Partition, peer: NodeId, index: number): void;
  /** The leader or the members changed. */
  onTopology(partition: Partition): void;
}

/** The services of the node that a partition uses. */
export interface PartitionHost {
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
