import { regionId } from '@skerry/base';
import type { Dot } from '@skerry/crdt';
import type { Machine } from '../machine.ts';
import { originOf } from '../regions/region-log.ts';
import type { Vote } from './cross-partition-txn.ts';
import { nextWriterOf } from '../regions/restarts.ts';

/**
 * A *marker* is a dot that stands for one partition's part of a transaction. The partition reserves it when it votes, and
 * settles it in the region-log entry of that part, or when the transaction aborts. Another region therefore has the marker in
 * its causal context exactly when it has applied the part, or has adopted a state that includes it.
 *
 * Markers have their own writer ID. A gap in the dots of the log itself would keep all its values from being compacted until
 * the decision.
 */
export function nextMarker({ header, partition, crossPartition }: Machine): Dot {
  const replica = originOf(regionId('markers'), partition, nextWriterOf(header));
  let last = header.context.lastOf(replica);
  for (const { preparation } of crossPartition.prepared.values()) {
    const marker = markerOf(preparation.votes.at(-1));
    if (marker?.replica === replica) last = Math.max(last, marker.sequence);
  }
  return { replica, sequence: last + 1 };
}

/** The marker that the participant reserved with its vote, or null. */
export function markerOf(vote: Vote | undefined): Dot | null {
  return vote?.draft?.marker ?? vote?.deleteMarker ?? null;
}
