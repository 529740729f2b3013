import { expect } from 'vitest';
import { RegionsWorld } from '../regions-world.ts';
import { set } from '../world.ts';

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Regions of one node, each of which has written, so that every log has a position everywhere. */
export function formed(count: number, cut: (world: RegionsWorld) => void = () => {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: Array.from({ length: count }, () => 1) });
  cut(world);
  world.run(2_000);
  for (const region of world.regions) world.call(region, set(`first/${region}`, 'v'));
  world.run(4_000);
  expect(world.isConverged()).toBe(true);
  return world;
}

/** What each region sends in a second without writes. */
export function idleTraffic(world: RegionsWorld, seconds: number): { frames: number; bytes: number }[] {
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
    const [replica] = world.world(region).core('n1').replicasForTests;
    expect(sum(Array.from(replica!.state.header.origins.values(), ({ bytes }) => bytes))).toBe(0);
  }
  return stored() - before;
}

export function expectCosts(count: number, limits: { idleBytes: number; storedBytes: number }): void {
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
