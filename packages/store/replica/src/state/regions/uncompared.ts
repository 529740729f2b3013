import type { RegionId } from '@skerry/base';
import { compareStamps, isTombstone, valueStamp, type Stamp, type Value } from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import type { StateHeader } from '../header.ts';

/*
 * A write that arrives after a tombstone was collected survives here, while a region that still had the tombstone has discarded it. No
 * log entry records that, so this partition must compare its values with those of every other region (I9).
 */

/** Requests a comparison with every other region, because the partition may hold a value that they have discarded. */
export function requestComparisons(header: StateHeader): void {
  if (!hasRule(header.clusterVersion, 'tracksStaleMerges') || header.regions.size === 0) return;
  header.uncompared = new Map(Array.from(header.regions.keys(), (region) => [region, header.applied]));
}

/** Clears the request that was made at Raft index `index`. A later request remains. */
export function endComparison(header: StateHeader, region: RegionId, index: number): void {
  if (header.uncompared?.get(region) !== index) return;
  const remaining = new Map([...header.uncompared].filter(([other]) => other !== region));
  header.uncompared = remaining.size === 0 ? undefined : remaining;
}

/** True if a live part of the value is no later than a collected tombstone. */
export function predates({ parts }: Value, collected: Stamp): boolean {
  const singleParts = parts.map((part) => ({ parts: [part] }));
  return singleParts.some((one) => !isTombstone(one) && compareStamps(valueStamp(one), collected) <= 0);
}
