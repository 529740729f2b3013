import { nodeId, SeededRandom, type NodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { placePartitions, type PlaceMember } from './place.ts';

const copies = 3;

function members(count: number, zones = count): PlaceMember[] {
  return Array.from({ length: count }, (_, i) => ({ node: nodeId(`n${i + 1}`), zone: `z${i % zones}`, weight: 1 }));
}

function loads(places: readonly (readonly NodeId[])[]): Map<NodeId, number> {
  const found = new Map<NodeId, number>();
  for (const node of places.flat()) found.set(node, (found.get(node) ?? 0) + 1);
  return found;
}

/** Counts the replicas that are in `after` but not in `before`: first on `newcomer`, then on all other nodes. */
function moved(before: readonly NodeId[][], after: readonly NodeId[][], newcomer: NodeId): [number, number] {
  const gained = after.flatMap((holders, partition) => holders.filter((node) => !before[partition]?.includes(node)));
  const toNewcomer = gained.filter((node) => node === newcomer).length;
  return [toNewcomer, gained.length - toNewcomer];
}

describe('partition placement', () => {
  it.each([8, 32, 256, 1_024])('gives no node above 1.25 times the mean of %i partitions', (partitions) => {
    for (let count = copies + 1; count <= 24; count++) {
      const mean = (partitions * copies) / count;
      const found = loads(placePartitions(members(count), partitions, copies));
      expect(Math.max(...found.values())).toBeLessThanOrEqual(Math.max(Math.ceil(mean), mean * 1.25));
    }
  });

  it('gives a joining node about its share, and moves few replicas between the other nodes', () => {
    for (let count = copies; count <= 20; count++) {
      const all = members(count + 1);
      const before = placePartitions(all.slice(0, count), 1_024, copies);
      const [joined, others] = moved(before, placePartitions(all, 1_024, copies), nodeId(`n${count + 1}`));
      const share = (1_024 * copies) / (count + 1);
      expect(joined / share).toBeGreaterThan(0.6);
      expect(joined / share).toBeLessThanOrEqual(1.26);
      expect(others / share).toBeLessThan(0.75);
    }
  });

  it('does not depend on the order of the members', () => {
    const random = new SeededRandom(1);
    const all = members(9, 4);
    const expected = placePartitions(all, 64, copies);
    for (let i = 0; i < 20; i++) {
      const order = new Map(all.map((member) => [member, random.uint32()]));
      const shuffled = [...all].sort((a, b) => (order.get(a) as number) - (order.get(b) as number));
      expect(placePartitions(shuffled, 64, copies)).toEqual(expected);
    }
  });

  it.each([
    [3, 3],
    [4, 3],
    [2, 2],
    [1, 1],
  ])('spreads replicas over as many zones as possible: with %i zones, over %i', (zones, expected) => {
    const all = members(12, zones);
    const zoneOf = new Map(all.map(({ node, zone }) => [node, zone]));
    for (const holders of placePartitions(all, 256, copies))
      expect(new Set(holders.map((node) => zoneOf.get(node))).size).toBe(expected);
  });

  it('puts every partition on every node if there are no more nodes than replicas', () => {
    expect(placePartitions(members(2), 4, copies)).toEqual(Array.from({ length: 4 }, () => ['n1', 'n2']));
    expect(placePartitions([], 2, copies)).toEqual([[], []]);
  });

  it('gives proportionally more replicas to a node of twice the weight', () => {
    const all = members(8).map((member, i) => ({ ...member, weight: i === 0 ? 2 : 1 }));
    const found = loads(placePartitions(all, 1_024, copies));
    const others = all.slice(1).map(({ node }) => found.get(node) ?? 0);
    const mean = others.reduce((a, b) => a + b, 0) / others.length;
    expect((found.get(nodeId('n1')) ?? 0) / mean).toBeGreaterThan(1.5);
  });
});
