import { hashText, partitionId, type PartitionId } from '@skerry/base';

/**
 * Returns the partition of `key`, from 0 to `partitionCount - 1`. This mapping must never change, and the vectors in
 * `partition.test.ts` pin it.
 */
export function partitionOf(key: string, partitionCount: number): PartitionId {
  return partitionId(partitionCount === 1 ? 0 : hashText(key) % partitionCount);
}
