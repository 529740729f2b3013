import { assert, compareText, hashText, type NodeId, partitionPoint } from '@skerry/base';

/** A node that can host replicas. */
export interface PlaceMember {
  readonly node: NodeId;
  /** The failure domain, such as a rack. Replicas of a partition go to different zones if there are enough. */
  readonly zone: string;
  /** The member's capacity relative to the others. It is greater than 0, and 1 by default. */
  readonly weight: number;
}

/** Virtual nodes per member of weight 1. More points spread the load more evenly, but make the ring larger. */
const pointsPerMember = 128;
/** No member gets more than this multiple of its fair share, unless rounding to a partition requires it. */
const loadFactorMax = 1.25;

/** A virtual node: its position on the ring, and an index into the sorted members. */
interface Point {
  readonly at: number;
  readonly member: number;
}

/**
 * Returns the nodes that host each partition: `copies` of them (the replication factor), or all members if there are
 * fewer.
 *
 * This is consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam 2016). Members and partitions lie
 * on a ring. A partition goes to the members that follow it clockwise, preferring different zones and skipping full
 * members. The result does not depend on the order of `members`, so all nodes with the same member list compute the
 * same placement.
 */
export function placePartitions(members: readonly PlaceMember[], partitionCount: number, copies: number): NodeId[][] {
  const sorted = [...members].sort((a, b) => compareText(a.node, b.node));
  const count = Math.min(copies, sorted.length);
  const ring = ringOf(sorted);
  const spareCapacity = capacitiesOf(sorted, partitionCount * count);
  const zoneOf = sorted.map(({ zone }) => zone);
  const placement: number[][] = [];
  for (let partition = 0; partition < partitionCount; partition++) {
    const chosen: number[] = [];
    const start = firstAfter(ring, positionOf(partition));
    const take = (isEligible: (member: number) => boolean): void => {
      for (let i = 0; i < ring.length && chosen.length < count; i++) {
        const { member } = ring[(start + i) % ring.length] as Point;
        if (chosen.includes(member) || !isEligible(member)) continue;
        chosen.push(member);
        (spareCapacity[member] as number)--;
      }
    };
    const hasRoom = (member: number): boolean => (spareCapacity[member] as number) > 0;
    const isInNewZone = (member: number): boolean => chosen.every((one) => zoneOf[one] !== zoneOf[member]);
    take((member) => hasRoom(member) && isInNewZone(member));
    take(hasRoom);
    // All members with spare capacity already host this partition, so a full member moves another partition to one of
    // them.
    take((member) => hasRoom(member) || makeRoom(member, placement, spareCapacity));
    take(() => true);
    placement.push(chosen);
  }
  return placement.map((chosen) => chosen.map((member) => (sorted[member] as PlaceMember).node).sort(compareText));
}

/** Returns, for each partition, all members in the order in which they follow it on the ring. */
export function ringOrders(members: readonly PlaceMember[], partitionCount: number): NodeId[][] {
  const sorted = [...members].sort((a, b) => compareText(a.node, b.node));
  const ring = ringOf(sorted);
  return Array.from({ length: partitionCount }, (_, partition) => {
    const start = firstAfter(ring, positionOf(partition));
    const order = new Set<number>();
    for (let i = 0; i < ring.length && order.size < sorted.length; i++)
      order.add((ring[(start + i) % ring.length] as Point).member);
    return Array.from(order, (member) => (sorted[member] as PlaceMember).node);
  });
}

function positionOf(partition: number): number {
  return hashText(`partition ${partition}`);
}

/**
 * Moves one of the member's partitions to a member that has spare capacity and does not host it. Returns false if none
 * can move.
 */
function makeRoom(member: number, placement: readonly number[][], spareCapacity: number[]): boolean {
  for (const holders of placement) {
    const at = holders.indexOf(member);
    const other = at < 0 ? -1 : spareCapacity.findIndex((room, one) => room > 0 && !holders.includes(one));
    if (other < 0) continue;
    holders[at] = other;
    (spareCapacity[other] as number)--;
    (spareCapacity[member] as number)++;
    return true;
  }
  return false;
}

function ringOf(members: readonly PlaceMember[]): Point[] {
  const ring: Point[] = [];
  for (const [member, { node, weight }] of members.entries()) {
    assert(weight > 0, 'a member that takes nothing is none', { node, weight });
    const points = Math.max(1, Math.round(pointsPerMember * weight));
    for (let i = 0; i < points; i++) ring.push({ at: hashText(`${node} ${i}`), member });
  }
  return ring.sort((a, b) => a.at - b.at || a.member - b.member);
}

/** Returns the maximum number of replicas for each member, given `copies` replicas in total. */
function capacitiesOf(members: readonly PlaceMember[], copies: number): number[] {
  const totalWeight = members.reduce((sum, { weight }) => sum + weight, 0);
  return members.map(({ weight }) => {
    const fair = (copies * weight) / totalWeight;
    return Math.max(Math.ceil(fair), Math.floor(fair * loadFactorMax));
  });
}

/** Returns the index of the first point at or after `position`, wrapping around at the end of the ring. */
function firstAfter(ring: readonly Point[], position: number): number {
  return partitionPoint(ring.length, (at) => (ring[at] as Point).at < position) % Math.max(1, ring.length);
}
