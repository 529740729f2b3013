import type { NodeId, PartitionId } from '@skerry/base';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { RegionState } from './region-state.ts';

/** What a partition tells its replica. */
export interface PartitionEvents<Partition> {
  /** A batch was applied. */
  onApplied(partition: Partition, batch: AppliedBatch): void;
  /** The applied state was replaced by a snapshot. */
  onInstalled(partition: Partition): void;
  /** A snapshot is of after a split that this node has not seen. `wasHere`: it had a state before. */
  onMissedSplit(partition: Partition, wasHere: boolean): void;
  /** The group goes on without this node: another object, which has nothing, is to take the place of this one. */
  onLetGo(partition: Partition): void;
  /** Leader or members changed. */
  onTopology(partition: Partition): void;
}

/** What a partition needs of the whole node. */
export interface PartitionHost {
  readonly regionState: RegionState;
  /**
   * Moves the applied state of all partitions into the next batch. They share the deferred writes, and those of one partition would be
   * applied twice after a crash if they were saved without its applied index.
   */
  saveState(): void;
  /** See `Places.keepersOf`. */
  keepersOf(partition: PartitionId, least: number): Iterable<NodeId>;
  /** See `Places.isAway`. */
  isAway(partition: PartitionId): boolean;
  /** See `Places.replicasOf`. */
  replicasOf(partition: PartitionId): readonly NodeId[];
}
