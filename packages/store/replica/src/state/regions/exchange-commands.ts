import type { RegionId } from '@skerry/base';
import { summaryLayout, untracedLayout, type GlobalSummary, type Untraced } from '../global/global-state.ts';
import type { ChangeDefinitions } from '../machine.ts';
import { bool, bytes, context, count, list, optional, record, region, stamp, text } from '../encoding/record.ts';
import type { AdoptedState, JoinedValues } from './region-changes.ts';
import { positionListLayout } from './region-log.ts';
import { outLayout, positionsLayout } from './region-record.ts';
import { endComparison } from './uncompared.ts';
import { unseenRemovalsLayout } from '../values/unseen-removals.ts';
import { join } from '../values/exchanged.ts';
import { tagged } from '../encoding/tagged.ts';
import { finishReseeding } from '../legacy/reseeding.ts';

/** The other region's state of global calls. */
interface GlobalFields {
  readonly untraced?: Untraced | undefined;
  /** Only an adoption has this one. */
  readonly global?: GlobalSummary | undefined;
}

const globalFields = tagged<GlobalFields>({ untraced: [1, untracedLayout], global: [2, summaryLayout] });

/** The commands that apply the results of anti-entropy with another region. */
export type AntiEntropyCommand =
  | ({ readonly kind: 'joinValues'; readonly added?: GlobalFields } & JoinedValues)
  | ({ readonly kind: 'adopt'; readonly added?: GlobalFields } & AdoptedState)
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
    added: globalFields,
    apply(machine, page) {
      if (page.added?.untraced !== undefined) machine.values.global.mergeUntraced(page.added.untraced);
      join(machine, page);
    },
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
    added: globalFields,
    apply(machine, adopted) {
      if (adopted.replaces) finishReseeding(machine, adopted);
      else machine.regions.adopt(adopted);
      const { global, untraced } = adopted.added ?? {};
      if (global !== undefined) machine.values.global.adopt(global);
      if (untraced !== undefined) machine.values.global.mergeUntraced(untraced);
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
