import type { PartitionId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import { sliceNumberOf } from '../state/slice.ts';

/**
 * The number that identifies the partition's hash range on links. Both halves of a split continue their parent's logs,
 * so the same sequence number means a different entry in each. Only partitions with the same hash range may therefore
 * exchange messages.
 */
export function linkNumberOf({ slice, turn }: PartitionCore): PartitionId {
  return sliceNumberOf(slice, turn.slices.roots);
}
