import { abroadFeature, noteFeature, spanningFeature, splitFeature } from '../features.ts';
import type { StateHeader } from '../header.ts';
import type { Changes } from '../machine.ts';
import { count } from '../record.ts';

/** `modulus`: that of the slice which is meant, so that a late copy splits no half. */
export type SplitCommand =
  /** To partition 0: the region is to have so many partitions. Their leaders see to it. */
  | { readonly kind: 'partitionsWanted'; readonly count: number }
  | { readonly kind: 'splitBegin'; readonly modulus: number }
  /** The leader has its copy. The partition splits at the end of the first entry that leaves no key locked. */
  | { readonly kind: 'splitClose'; readonly modulus: number };

export const splits: Changes<SplitCommand> = {
  partitionsWanted: {
    code: 43,
    fields: { count },
    apply({ header }, { count: wanted }) {
      noteSplit(header);
      header.split = { ...header.split, wanted: Math.max(wanted, header.split.wanted) };
    },
  },
  splitBegin: {
    code: 44,
    fields: { modulus: count },
    apply({ header }, { modulus }) {
      const { split } = header;
      if (split.stage !== 'none' || split.modulus > modulus) return;
      noteSplit(header);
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

/** Transactions whose keys lay in one partition are about to need two. Who can split can do that. */
function noteSplit(header: StateHeader): void {
  for (const feature of [spanningFeature, abroadFeature, splitFeature]) noteFeature(feature, header);
}
