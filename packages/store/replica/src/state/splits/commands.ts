import { remoteTxnFeature, recordFeature, crossPartitionTxnFeature, splitFeature } from '../upgrades/features.ts';
import type { StateHeader } from '../header.ts';
import type { ChangeDefinitions } from '../machine.ts';
import { count } from '../encoding/record.ts';

/**
 * The commands of a partition split. `modulus` identifies the hash range to split, so that a late duplicate does not
 * split one of its halves.
 */
export type SplitCommand =
  /** Records the desired partition count in partition 0. The leaders of the affected partitions then split them. */
  | { readonly kind: 'partitionsWanted'; readonly count: number }
  | { readonly kind: 'splitBegin'; readonly modulus: number }
  /**
   * The leader has finished copying the departing keys. The partition splits at the end of the first entry that leaves
   * no key locked.
   */
  | { readonly kind: 'splitClose'; readonly modulus: number };

export const splitCommands: ChangeDefinitions<SplitCommand> = {
  partitionsWanted: {
    code: 43,
    fields: { count },
    apply({ header }, { count: wanted }) {
      recordSplitFeatures(header);
      header.split = { ...header.split, wanted: Math.max(wanted, header.split.wanted) };
    },
  },
  splitBegin: {
    code: 44,
    fields: { modulus: count },
    apply({ header }, { modulus }) {
      const { split } = header;
      if (split.stage !== 'none' || split.modulus > modulus) return;
      recordSplitFeatures(header);
      header.split = { ...split, modulus, stage: 'copies' };
    },
  },
  splitClose: {
    code: 45,
    fields: { modulus: count },
    apply({ header }, { modulus }) {
      const { split } = header;
      if (split.stage === 'copies' && split.modulus === modulus) header.split = { ...split, stage: 'closes' };
    },
  },
};

/**
 * After a split, a transaction within one partition can become a cross-partition one. Every release that can split
 * supports those too.
 */
function recordSplitFeatures(header: StateHeader): void {
  for (const feature of [crossPartitionTxnFeature, remoteTxnFeature, splitFeature]) recordFeature(feature, header);
}
