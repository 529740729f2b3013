import { contentBytes, partitionOf, type Compare, type TxnOperation } from '@skerry/protocol';

/** Returns the partition of a transaction, which is that of its first key. */
export function txnPartition(
  compares: readonly Compare[],
  operations: readonly TxnOperation[],
  partitionCount: number,
): number {
  const first = compares[0]?.key ?? operations[0]?.key;
  return first === undefined ? 0 : partitionOf(first, partitionCount);
}

/** Returns the partitions of the keys other than `first`, or null if all keys are in `first`. */
export function otherPartitions(
  first: number,
  keyed: readonly { readonly key: string }[],
  partitionCount: number,
): readonly number[] | null {
  const all = new Set(keyed.map(({ key }) => partitionOf(key, partitionCount)));
  const others = [...all].filter((partition) => partition !== first);
  return others.length === 0 ? null : others;
}

export function txnBytes(compares: readonly Compare[], operations: readonly TxnOperation[]): number {
  let bytes = 128;
  for (const compare of compares)
    bytes += 64 + 3 * compare.key.length + (compare.kind === 'value' ? (compare.equals?.length ?? 0) : 0);
  for (const operation of operations) {
    bytes += 64 + 3 * operation.key.length;
    if (operation.kind === 'set') bytes += operation.value.length;
    else if (operation.kind === 'update') bytes += contentBytes(operation.change);
  }
  return bytes;
}

/** About how many bytes a key and its value take in a request. */
export function entryBytes({ key, value }: { readonly key: string; readonly value: Uint8Array | null }): number {
  return 64 + 3 * key.length + (value?.length ?? 0);
}
