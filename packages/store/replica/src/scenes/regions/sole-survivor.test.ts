import type { Operation } from '@skerry/api';
import { nodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import { addElement, del, elements, healed, connectOnly, started, update } from '../../testing/evictions.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/* I9, I12: a sole survivor that lacks entries of its region must not reuse their numbers and dots. */

const add = (amount: number): Operation => update('c', { type: 'counter', action: 'add', amount });

function totals(world: RegionsWorld): unknown[] {
  return world.regions.map((region) => {
    const answer = world.ask(region, { kind: 'read', key: 'c', type: 'counter', consistent: true });
    return answer.kind === 'key' && answer.view?.type === 'counter' ? Number(answer.view.total) : answer;
  });
}

/** The other nodes of r1 commit `writes` without n1, and r2 receives them. Then only n1 survives, out of r2's reach. */
function surviveWithout(world: RegionsWorld, writes: readonly Operation[]): void {
  const r1 = world.world('r1');
  r1.crash('n1');
  for (const write of writes)
    expect(world.ask('r1', write, { node: 'n2', client: 'before' })).toMatchObject({ outcome: 'applied' });
  world.run(2_000);
  world.stopRegion('r1');
  connectOnly(world);
  r1.start('n1', { alone: true });
  const remove = [nodeId('n2'), nodeId('n3')];
  world.ask('r1', { kind: 'changeMembers', add: [], remove }, { client: 'operator' });
}

const write = (world: RegionsWorld, operation: Operation): unknown => world.ask('r1', operation, { client: 'after' });

it.each<[string, RegionsOptions]>([
  ['one partition', {}],
  ['several partitions and a link with a log', { partitionCount: 2, linkHasLog: true }],
])('a stale sole survivor keeps the writes that another region has, in %s', (_name, options) => {
  const world = started(2, { nodes: [3, 1], ...options });
  surviveWithout(world, [add(100), addElement('s', 'before'), set('k', 'before'), del('by-r1')]);
  for (let i = 0; i < 30; i++) write(world, set(`new${i}`, 'v'));
  for (const operation of [add(1), addElement('s', 'after')]) write(world, operation);
  healed(world);
  expect(totals(world)).toEqual([101, 101]);
  for (const region of world.regions) {
    expect(elements(world, region, 's')).toEqual(['after', 'before']);
    expect(['k', 'by-r1', 'new0'].map((key) => valueOf(world.ask(region, get(key))))).toEqual(['before', null, 'v']);
  }
});

it.each([
  [3, 3],
  [5, 1],
])('%i uncommitted writes of a deposed leader do not displace the %i of its successor', (stale, real) => {
  const world = started(2, { nodes: [3, 1] });
  const r1 = world.world('r1');
  world.ask('r1', { kind: 'transferLeadership', partition: 0, to: nodeId('n1') }, { client: 'operator' });
  world.ask('r1', add(10_000));
  world.run(1_000);
  r1.passes = (from) => from !== 'n1';
  for (let i = 0; i < stale; i++) world.call('r1', add(1), { client: `stale${i}` });
  world.until(() => r1.core('n1').status.node().partitions[0]?.role !== 'leader');
  world.run(20);
  r1.passes = () => true;
  surviveWithout(world, [add(100), ...Array.from({ length: real - 1 }, (_, i) => addElement('s', `${i}`))]);
  healed(world);
  expect(totals(world)).toEqual([10_100, 10_100]);
  expect(elements(world, 'r1', 's') ?? []).toHaveLength(real - 1);
});

it("a leader that is restarted as its region's sole survivor keeps a write that it acknowledged just before the crash", () => {
  const world = started(2, { nodes: [3, 1] });
  world.ask('r1', { kind: 'transferLeadership', partition: 0, to: nodeId('n1') }, { client: 'operator' });
  connectOnly(world);
  world.ask('r1', add(100));
  world.stopRegion('r1');
  world.world('r1').start('n1', { alone: true });
  expect(write(world, add(1))).toMatchObject({ outcome: 'applied' });
  expect(totals(world)[0]).toBe(101);
  healed(world);
  expect(totals(world)).toEqual([101, 101]);
});

const grant = (lease: string, ttlMs: number): Operation => ({ kind: 'leaseGrant', lease, ttlMs, key: lease });
const hold = (lease: string): Operation => ({ ...set(lease, 'held'), lease }) as Operation;
const seen = (world: RegionsWorld, key: string): unknown[] =>
  world.regions.map((region) => valueOf(world.ask(region, get(key))));

it("a region's sole surviving node keeps the leases that it knows of, and deletes the keys of leases that it missed", () => {
  const world = started(2, { nodes: [3, 1] });
  for (const operation of [grant('known', 20_000), hold('known')]) world.ask('r1', operation);
  world.run(1_000);
  surviveWithout(world, [grant('unknown', 600_000), hold('unknown')]);
  healed(world);
  for (let i = 0; i < 3; i++) {
    expect(write(world, { kind: 'leaseKeepAlive', lease: 'known', key: 'known' })).toMatchObject({ ttlMs: 20_000 });
    world.run(10_000);
  }
  expect(seen(world, 'known')).toEqual(['held', 'held']);
  expect(seen(world, 'unknown')).toEqual([null, null]);
  world.run(12_000);
  expect(seen(world, 'known')).toEqual([null, null]);
});
