import { expect, it } from 'vitest';
import { evict, header, started } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

const split = { kind: 'splitPartitions', count: 2 } as const;
const refused = (text: string): object => ({ code: 'BAD_REQUEST', detail: expect.stringMatching(text) });
const wantedCounts = (world: RegionsWorld): number[] => world.regions.map((one) => header(world, one).split.wanted);

function startFrontEnd(world: RegionsWorld, region: string): void {
  world.stopRegion(region);
  world.world(region).start('n1', { hasFrontEnd: true });
  world.run(2_000);
}

it("a cluster's first partition split fails with the name of an unresponsive region and the remedy, and succeeds once that region is evicted", () => {
  const world = started(3, { history: true });
  world.stopRegion('r3');
  expect(world.ask('r1', split)).toMatchObject(refused('because region r3 has not responded.+skerry region evict'));
  expect(header(world, 'r1').split.wanted).toBe(0);
  for (const region of ['r1', 'r2']) evict(world, region, 'r3');
  expect(world.ask('r1', split)).toEqual({ kind: 'done' });
  world.stopRegion('r2');
  expect(world.ask('r1', { ...split, count: 4 })).toEqual({ kind: 'done' });
});

it("a cluster's first partition split waits for a configured region that has never connected", () => {
  const world = new RegionsWorld({ nodes: [1, 1] });
  world.cut('r1', 'r2');
  world.awaitLeaders();
  expect(world.ask('r1', split)).toMatchObject(refused('region r2 has not responded'));
});

it("a cluster's first partition split is refused if another region started an etcd or Consul front end while it was disconnected", () => {
  const world = started(2, { history: true });
  world.cut('r1', 'r2');
  startFrontEnd(world, 'r2');
  const call = world.world('r1').call('n1', split);
  world.run(1_000);
  world.heal();
  expect(world.settle(call)).toMatchObject(refused('node n1 of r2 serves the etcd or Consul API'));
  expect(wantedCounts(world)).toEqual([0, 0]);
});

it("a cluster's first partition split is refused if another region has responded but its latest writes have not arrived", () => {
  const world = started(2, { history: true });
  world.passes = (from, _, { kind }) => from !== 'r2' || ['positions', 'announcement', 'voters'].includes(kind);
  startFrontEnd(world, 'r2');
  expect(world.ask('r1', split)).toMatchObject(refused('the latest writes of region r2 have not arrived'));
});

it("a cluster's first partition split ignores a region's response to an earlier split request", () => {
  const world = started(2, { history: true, frameDelayMs: 300 });
  let firstRound: number | null = null;
  world.passes = (from, _, message) =>
    from !== 'r2' || message.kind !== 'positions' || message.round === (firstRound ??= message.round);
  const abandoned = world.world('r1').call('n1', split);
  world.run(100);
  world.world('r1').cancel('n1', abandoned);
  expect(world.ask('r1', split)).toMatchObject(refused('region r2 has not responded'));
  expect(firstRound).not.toBeNull();
});

it("a cluster's first partition split waits for every region even if the split is automatic", () => {
  const world = started(2, { limits: { splitAboveBytes: 2_000 } });
  world.cut('r1', 'r2');
  world.ask('r1', set('large', 'x'.repeat(3_000)));
  // A restart begins a new measurement.
  world.stopRegion('r1');
  world.startRegion('r1');
  world.run(12_000);
  expect(wantedCounts(world)).toEqual([0, 0]);
  world.heal();
  world.until(() => header(world, 'r1').split.wanted >= 2);
});
