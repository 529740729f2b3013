import type { PartitionId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import { numberOf } from '../state/slice.ts';

/**
 * What links call the partition. Halves go on with the logs of the whole, so entry 8 of a log is another one in each of them: only partitions
 * with the same keys hear each other.
 */
export function linkNumberOf({ slice, turn }: PartitionCore): PartitionId {
  return numberOf(slice, turn.slices.roots);
}
