import { describe, expect, it } from 'vitest';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Regions of one node, each of which has written, so that every log has a position everywhere. */
function formed(count: number, cut: (world: RegionsWorld) => void = () => {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: Array.from({ length: count }, () => 1) });
  cut(world);
  world.run(2_000);
  for (const region of world.regions) world.call(region, set(`first/${region}`, 'v'));
  world.run(4_000);
  expect(world.isConverged()).toBe(true);
  return world;
}

/** What each region sends in a second without writes. */
function idleTraffic(world: RegionsWorld, seconds: number): { frames: number; bytes: number }[] {
  world.sent.clear();
  world.run(seconds * 1_000);
  return Array.from(world.sent.values(), ({ frames, bytes }) => ({ frames: frames / seconds, bytes: bytes / seconds }));
}

/** The bytes that all regions store for one write, until its log entry is trimmed everywhere. */
function storedForOneWrite(world: RegionsWorld): number {
  const stored = (): number => sum(world.regions.map((region) => world.world(region).storedBytes));
  const before = stored();
  world.ask('r2', set('lone', 'write'));
  world.run(2_500);
  for (const region of world.regions) {
    const [partition] = world.world(region).replica('n1').partitionsForTests;
    expect(sum(Array.from(partition!.state.header.origins.values(), ({ bytes }) => bytes))).toBe(0);
  }
  return stored() - before;
}

function expectCosts(count: number, limits: { idleBytes: number; storedBytes: number }): void {
  const world = formed(count);
  const traffic = idleTraffic(world, 2);
  expect(traffic).toHaveLength(count);
  const costs = {
    idleBytes: Math.max(...traffic.map(({ bytes }) => bytes)),
    framesPerLink: Math.max(...traffic.map(({ frames }) => frames)) / (count - 1),
    storedBytes: storedForOneWrite(world),
  };
  expect(costs.idleBytes).toBeLessThanOrEqual(limits.idleBytes);
  expect(costs.framesPerLink).toBeLessThanOrEqual(3);
  expect(costs.storedBytes).toBeLessThanOrEqual(limits.storedBytes);
}

describe('the cost of many regions', () => {
  it('24 regions send at most 12 kB/s each and 3 frames/s per link while idle, and store 100 kB for a write', () => {
    expectCosts(24, { idleBytes: 12_000, storedBytes: 100_000 });
  }, 60_000);

  it(
    '48 regions send at most 25 kB/s each and 3 frames/s per link while idle, and store 300 kB for a write',
    { tags: 'slow', timeout: 300_000 },
    () => {
      expectCosts(48, { idleBytes: 25_000, storedBytes: 300_000 });
    },
  );

  it('in a hub-and-spoke topology, the hub batches the idle heartbeats that it relays to each spoke', () => {
    const count = 8;
    const world = formed(count, (one) => {
      for (const a of one.regions.slice(1)) for (const b of one.regions.slice(1)) if (a < b) one.cut(a, b);
    });
    idleTraffic(world, 4);
    expect(world.sent.get(world.regions[0]!)!.frames / 4 / (count - 1)).toBeLessThanOrEqual(5);
  });
});
