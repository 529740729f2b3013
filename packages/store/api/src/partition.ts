import { hashText, partitionId, type PartitionId } from '@skerry/base';
import { isLockRecordKey, lockRecordPrefix } from './system-keys.ts';

/**
 * Returns the partition of `key`, from 0 to `partitionCount - 1`. This mapping must never change, and the vectors in
 * `partition.test.ts` pin it.
 */
export function partitionOf(key: string, partitionCount: number): PartitionId {
  return partitionId(partitionCount === 1 ? 0 : placementHashOf(key) % partitionCount);
}

/** The hash that assigns a key to a partition. The record of a global lock stays with the lock's key, also through splits. */
export function placementHashOf(key: string): number {
  return hashText(isLockRecordKey(key) ? key.slice(lockRecordPrefix.length) : key);
}

/** The partition whose split created the partition `id`, in a region that started with `initialCount` partitions. It must not be one of those. */
export function parentPartition(id: number, initialCount: number): number {
  let modulus = initialCount;
  while (2 * modulus <= id) modulus *= 2;
  return id - modulus;
}
