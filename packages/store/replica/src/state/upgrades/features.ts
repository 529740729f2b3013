import type { Part } from '@skerry/crdt';

/* A state header lists the features that its data uses. The list is closed: later features need a cluster version instead. */

/**
 * A partition that uses it has, or has had, a history (see `history/`), keyless leases or flags. Commands can carry an author and a
 * message.
 */
export const revisionsFeature = 'revisions';

/** Registers can have flags, in every region. */
const flagsFeature = 'flags';

/** A partition that uses it has the commands of `regions/lock-regions` in its log. Other regions see only ordinary writes. */
export const lockRegionsFeature = 'lockRegions';

/**
 * A partition that uses it keeps hiding the incomplete transactions of a lost region, and keeps an evicted region's shares of bounded
 * counters. See `regions/log/lost-logs.ts` for when it begins to.
 */
export const safeEvictionFeature = 'safeEviction';

/**
 * Causal-context merge: regions merge by the dots that each has seen, so none needs another's tombstones. See
 * `joinValues`.
 */
export const causalMergeFeature = 'names';

/** Partitions can be split in two. */
export const splitFeature = 'split';

/** Cross-partition transactions. */
export const crossPartitionTxnFeature = 'spanningTxn';

/** A region reveals another region's cross-partition transaction only after all of its parts have arrived. */
export const remoteTxnFeature = 'txnAbroad';

/** Members record their zone and weight, for partition placement. */
export const zonesFeature = 'zones';

/** The part of the state header that lists the features in use. */
interface FeaturesInUse {
  features: ReadonlySet<string>;
}

/**
 * Records that the state uses a feature. All members supported it at that point, and any later node must support it
 * too.
 */
export function recordFeature(name: string, header: FeaturesInUse): void {
  if (!header.features.has(name)) header.features = new Set([...header.features, name]);
}

/** Records the features that a value needs. */
export function recordFeaturesOf({ parts }: { readonly parts: readonly Part[] }, header: FeaturesInUse): void {
  for (const part of parts) {
    if (part.type !== 'register') {
      if (part.type === 'boundedCounter') recordFeature(part.type, header);
    } else if (part.flags !== undefined) {
      recordFeature(flagsFeature, header);
      // Old logs have recorded both features here, which decides the header's format.
      recordFeature(revisionsFeature, header);
    }
  }
}
