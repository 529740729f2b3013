import { hashText, partitionId, type PartitionId } from '@skerry/base';

/** The partition that owns `key`, 0 to `partitionCount`-1. Fixed for ever: vectors in `partition.test.ts` hold it. */
export function partitionOf(key: string, partitionCount: number): PartitionId {
  return partitionId(partitionCount === 1 ? 0 : hashText(key) % partitionCount);
}
