import type { NodeId } from '@skerry/base';
import type { MemberRecord } from '../state/members/member-record.ts';
import type { MemberPlacement, PlacementTable } from '../state/placement/placement.ts';
import type { CoreOptions } from '../node/core-api.ts';
import type { PlaceMember } from './place.ts';

/** The placement table stores weights as integers, in hundredths. */
const defaultWeight = 100;

/** The members that are assigned replicas: all except learners and drained nodes. */
export function eligibleMembers(
  table: Pick<PlacementTable, 'drained'> | null,
  members: readonly Pick<MemberRecord, 'node' | 'learner'>[],
): NodeId[] {
  return members.flatMap(({ node, learner }) => (learner || table?.drained.includes(node) === true ? [] : [node]));
}

/** Describes these nodes for the hash ring. A node without a zone is a zone of its own. */
export function placeMembers(nodes: readonly NodeId[], table: Pick<PlacementTable, 'traits'> | null): PlaceMember[] {
  return nodes.map((node) => {
    const { zone = '', weight = defaultWeight } = table?.traits.get(node) ?? {};
    // No zone name starts with a space, so a node with the same name as a zone is not placed in that zone.
    return { node, zone: zone === '' ? ` ${node}` : zone, weight: weight / defaultWeight };
  });
}

/**
 * This node's zone, weight and replication factor if the placement table has other values, or null if it is up to date.
 */
export function changedTraits(
  { traits, copies }: Pick<PlacementTable, 'traits' | 'copies'>,
  { node, zone = '', weight = 1, replication }: Pick<CoreOptions, 'node' | 'zone' | 'weight' | 'replication'>,
): MemberPlacement | null {
  const known = traits.get(node) ?? { zone: '', weight: defaultWeight, copies };
  const own = {
    node,
    zone,
    weight: Math.max(1, Math.round(weight * defaultWeight)),
    copies: replication ?? known.copies,
  };
  return known.zone === own.zone && known.weight === own.weight && known.copies === own.copies ? null : own;
}

/** The replication factor that all of these members are configured with, or the current one if they disagree. */
export function agreedReplicationFactor(
  { traits, copies }: Pick<PlacementTable, 'traits' | 'copies'>,
  nodes: readonly NodeId[],
): number {
  const [first, ...others] = new Set(nodes.map((node) => traits.get(node)?.copies ?? copies));
  return first === undefined || others.length > 0 ? copies : first;
}
