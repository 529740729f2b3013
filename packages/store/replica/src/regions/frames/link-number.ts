import type { PartitionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { sliceNumberOf } from '../../state/splits/slice.ts';

/**
 * The number that identifies the partition's hash range on links. Both halves of a split continue their parent's logs,
 * so the same sequence number means a different entry in each. Only partitions with the same hash range may therefore
 * exchange messages.
 */
export function linkNumberOf({ slice, nodeContext }: ReplicaContext): PartitionId {
  return sliceNumberOf(slice, nodeContext.slices.roots);
}
