import type { NodeId } from '@skerry/base';
import { noteFeature, zonesFeature } from '../features.ts';
import type { Changes } from '../machine.ts';
import { rulesLayout, traitsLayout, type MemberTraits, type PlacementRules } from '../cluster/placement.ts';
import { count, list, node } from '../record.ts';
import { isFinalized } from '../cluster-version.ts';
import { moveVoterRecord } from '../legacy/voter-slot.ts';

/** Changes to the placement table, which partition 0 stores. */
export type PlacementCommand =
  | { readonly kind: 'placementRules'; readonly rules: PlacementRules }
  /** Assigns the partition to these nodes. The partition's leader then moves the replicas. */
  | { readonly kind: 'place'; readonly partition: number; readonly holders: readonly NodeId[] }
  /** A member reports its zone, weight and replication factor. */
  | { readonly kind: 'memberTraits'; readonly traits: MemberTraits };

export const placement: Changes<PlacementCommand> = {
  placementRules: {
    code: 40,
    fields: { rules: rulesLayout },
    apply({ placement: all, header, outcome }, { rules }) {
      all.setRules(rules);
      // Record the feature, because any node that joins later must support it.
      header.features = new Set([...header.features, 'placement']);
      outcome.membersChanged = true;
    },
  },
  place: {
    code: 41,
    fields: { partition: count, holders: list(node) },
    apply({ placement: all, outcome }, { partition, holders }) {
      all.setHolders(partition, holders);
      outcome.membersChanged = true;
    },
  },
  memberTraits: {
    code: 42,
    fields: { traits: traitsLayout },
    apply({ placement: all, header, outcome }, { traits }) {
      all.setTraits(traits.node, traits);
      noteFeature(zonesFeature, header);
      // A leader can propose the voter record in its old form just before it applies the finalization.
      if (isFinalized(header.clusterVersion)) moveVoterRecord({ header, placement: all });
      outcome.membersChanged = true;
    },
  },
};
