import type { Mismatch } from '@skerry/replica';
import type { OutOfServiceWarning } from './out-of-service.ts';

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
