import type { Mismatch } from '@skerry/replica';
import type { OutOfServiceWarning } from './out-of-service.ts';

/** Leaves out the differences with a replica that has stopped as diverged, because its own warning names the wrong side. */
export function mismatchWarnings(node: string, mismatches: readonly Mismatch[]): OutOfServiceWarning[] {
  return mismatches.flatMap((mismatch) => {
    if (mismatch.kind === 'regions') return [mismatchWarning(node, mismatch)];
    if (mismatch.diverged.some((one) => one === node)) return [];
    const peers = mismatch.peers.filter((peer) => !mismatch.diverged.includes(peer));
    return peers.length === 0 ? [] : [mismatchWarning(node, { ...mismatch, peers })];
  });
}

/** Describes hashes that differ, for the log, `skerry status` and the console. All nodes describe a region's mismatch alike. */
export function mismatchWarning(node: string, mismatch: Mismatch): OutOfServiceWarning {
  const { partition } = mismatch;
  if (mismatch.kind === 'regions') {
    const regions = mismatch.regions.toSorted().join(', ');
    return {
      id: `other bytes ${partition} ${regions}`,
      title: 'A value differs between regions',
      what: `A write in partition ${partition} has other bytes in this region than in ${regions}.`,
      todo: 'Find the key and write it again: see docs/bad-writes.md#repair-a-value-that-differs-between-regions.',
    };
  }
  return {
    id: `mismatch ${node} ${partition}`,
    title: 'Replicas differ',
    what: `The replica of partition ${partition} on ${node} differs from that on ${mismatch.peers.toSorted().join(', ')}.`,
    todo: 'Rebuild the node that differs from the others: see docs/bad-writes.md#repair-a-diverged-replica.',
  };
}
