import type { NodeId } from '@skerry/base';
import type { MemberRecord } from '../state/cluster/member-record.ts';
import type { MemberTraits, PlacementTable } from '../state/cluster/placement.ts';
import type { ReplicaOptions } from '../turn/replica-api.ts';
import type { PlaceMember } from './place.ts';

const usualWeight = 100;

/** Those that take a share. */
export function fullMembers(
  table: Pick<PlacementTable, 'drained'> | null,
  members: readonly Pick<MemberRecord, 'node' | 'learner'>[],
): NodeId[] {
  return members.flatMap(({ node, learner }) => (learner || table?.drained.includes(node) === true ? [] : [node]));
}

/** These members as the ring has them. Who names no zone stands alone. */
export function placeMembers(nodes: readonly NodeId[], table: Pick<PlacementTable, 'traits'> | null): PlaceMember[] {
  return nodes.map((node) => {
    const { zone = '', weight = usualWeight } = table?.traits.get(node) ?? {};
    // No name of a zone begins with a space: a node called as a zone is not in it.
    return { node, zone: zone === '' ? ` ${node}` : zone, weight: weight / usualWeight };
  });
}

/** What the region is yet to be told of this node; null: nothing. */
export function traitsToTell(
  { traits, copies }: Pick<PlacementTable, 'traits' | 'copies'>,
  { node, zone = '', weight = 1, replication }: Pick<ReplicaOptions, 'node' | 'zone' | 'weight' | 'replication'>,
): MemberTraits | null {
  const known = traits.get(node) ?? { zone: '', weight: usualWeight, copies };
  const own = {
    node,
    zone,
    weight: Math.max(1, Math.round(weight * usualWeight)),
    copies: replication ?? known.copies,
  };
  return known.zone === own.zone && known.weight === own.weight && known.copies === own.copies ? null : own;
}

/** What all of these members were told to keep; without one mind it stays as it is. */
export function copiesWanted(
  { traits, copies }: Pick<PlacementTable, 'traits' | 'copies'>,
  nodes: readonly NodeId[],
): number {
  const [first, ...others] = new Set(nodes.map((node) => traits.get(node)?.copies ?? copies));
  return first === undefined || others.length > 0 ? copies : first;
}
