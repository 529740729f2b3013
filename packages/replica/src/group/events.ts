import type { AppliedBatch } from '../state/state-machine.ts';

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
