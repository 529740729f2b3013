import type { Changes } from '../machine.ts';
import { bool, bytes, context, list, optional, record, region, stamp, text, valuesLayout } from '../record.ts';
import type { AdoptedState, MergedValues, ReplacedValues } from '../region-changes.ts';
import { positionListLayout } from '../region-log.ts';
import { outLayout, positionsLayout } from '../region-record.ts';
import { takenAwayLayout } from '../taken-away.ts';

/** What comes by exchange of states. */
export type ExchangeCommand =
  | ({ readonly kind: 'mergeValues' } & MergedValues)
  | ({ readonly kind: 'replaceValues' } & ReplacedValues)
  | ({ readonly kind: 'adopt' } & AdoptedState);

export const exchange: Changes<ExchangeCommand> = {
  mergeValues: {
    code: 18,
    fields: { region, positions: positionsLayout, values: valuesLayout },
    apply({ regions, values, owns }, merged) {
      // Asked for before this region was told that it is out; what it is given now is compared with what is there.
      if (regions.isReplacing()) return;
      for (const { key, value } of merged.values) if (owns(key)) values.mergeExchanged(key, value, merged);
    },
  },
  adopt: {
    code: 19,
    fields: {
      origins: positionListLayout,
      context,
      takenAway: takenAwayLayout,
      collected: stamp,
      buried: stamp,
      replaces: bool,
      out: outLayout,
    },
    apply: ({ regions }, adopted) => regions.adopt(adopted),
  },
  replaceValues: {
    code: 23,
    fields: {
      positions: positionsLayout,
      context,
      values: list(record<ReplacedValues['values'][number]>({ key: text, value: optional(bytes) })),
      graves: valuesLayout,
    },
    apply({ header, regions, values, owns }, replaced) {
      if (header.reseeding === null) return;
      regions.replaces();
      for (const { key, value } of replaced.values) if (owns(key)) values.replace(key, value, replaced);
      values.graves.take(replaced.graves);
    },
  },
};
