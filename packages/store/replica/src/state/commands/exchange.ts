import type { RegionId } from '@skerry/base';
import type { ChangeDefinitions } from '../machine.ts';
import { bool, bytes, context, count, list, optional, record, region, stamp, text } from '../record.ts';
import type { AdoptedState, JoinedValues } from '../regions/region-changes.ts';
import { positionListLayout } from '../regions/region-log.ts';
import { outLayout, positionsLayout } from '../regions/region-record.ts';
import { endComparison } from '../regions/uncompared.ts';
import { unseenRemovalsLayout } from '../values/unseen-removals.ts';
import { join } from '../values/exchanged.ts';
import { finishReseeding } from '../legacy/reseeding.ts';

/** The commands that apply the results of anti-entropy with another region. */
export type AntiEntropyCommand =
  | ({ readonly kind: 'joinValues' } & JoinedValues)
  | ({ readonly kind: 'adopt' } & AdoptedState)
  /** Marks as done the comparison with `region` that was requested at the Raft index `index`. */
  | { readonly kind: 'compared'; readonly region: RegionId; readonly index: number }
  /** Clears `StateHeader.ahead`, unless another merge has followed the one at `index`. */
  | { readonly kind: 'aheadShared'; readonly index: number };

const optionalValuesLayout = list(record<JoinedValues['values'][number]>({ key: text, value: optional(bytes) }));

export const antiEntropyCommands: ChangeDefinitions<AntiEntropyCommand> = {
  joinValues: {
    code: 47,
    fields: {
      region,
      positions: positionsLayout,
      context,
      takenAway: unseenRemovalsLayout,
      collected: stamp,
      values: optionalValuesLayout,
    },
    apply: join,
  },
  adopt: {
    code: 19,
    fields: {
      origins: positionListLayout,
      context,
      takenAway: unseenRemovalsLayout,
      collected: stamp,
      legacyFloor: stamp,
      replaces: bool,
      out: outLayout,
    },
    apply(machine, adopted) {
      if (adopted.replaces) finishReseeding(machine, adopted);
      else machine.regions.adopt(adopted);
    },
  },
  // Only a partition of cluster version 0.4 or later has the header fields that these two commands clear.
  compared: {
    code: 62,
    fields: { region, index: count },
    apply: ({ header }, compared) => endComparison(header, compared.region, compared.index),
  },
  aheadShared: {
    code: 63,
    fields: { index: count },
    apply({ header }, { index }) {
      if (header.ahead?.index === index) header.ahead = undefined;
    },
  },
};
