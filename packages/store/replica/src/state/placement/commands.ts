import type { NodeId } from '@skerry/base';
import { recordFeature, zonesFeature } from '../upgrades/features.ts';
import type { ChangeDefinitions } from '../machine.ts';
import { rulesLayout, traitsLayout, type MemberPlacement, type PlacementRules } from './placement.ts';
import { count, list, node } from '../encoding/record.ts';
import { hasRule } from '../legacy/replay-rules.ts';
import { moveVoterRecord } from '../legacy/voter-slot.ts';

/** Changes to the placement table, which partition 0 stores. */
export type PlacementCommand =
  | { readonly kind: 'placementRules'; readonly rules: PlacementRules }
  /** Assigns the partition to these nodes. The partition's leader then moves the replicas. */
  | { readonly kind: 'place'; readonly partition: number; readonly holders: readonly NodeId[] }
  /** A member reports its zone, weight and replication factor. */
  | { readonly kind: 'memberTraits'; readonly traits: MemberPlacement };

export const placementCommands: ChangeDefinitions<PlacementCommand> = {
  placementRules: {
    code: 40,
    fields: { rules: rulesLayout },
    apply({ placement: table, header, outcome }, { rules }) {
      table.setRules(rules);
      // Record the feature, because any node that joins later must support it.
      header.features = new Set([...header.features, 'placement']);
      outcome.membersChanged = true;
    },
  },
  place: {
    code: 41,
    fields: { partition: count, holders: list(node) },
    apply({ placement: table, outcome }, { partition, holders }) {
      table.setHolders(partition, holders);
      outcome.membersChanged = true;
    },
  },
  memberTraits: {
    code: 42,
    fields: { traits: traitsLayout },
    apply({ placement: table, header, outcome }, { traits }) {
      table.setTraits(traits.node, traits);
      recordFeature(zonesFeature, header);
      // A leader can propose the voter record in its old form just before it applies the finalization.
      if (hasRule(header.clusterVersion, 'voterRecordInHeader')) moveVoterRecord({ header, placement: table });
      outcome.membersChanged = true;
    },
  },
};
