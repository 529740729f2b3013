import type { Operation } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { connectOnly, del, evict, update } from '../../testing/evictions.ts';
import { finalizedRegions, settle, snapshotOf, write, writersOf } from '../../testing/older-disks.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { add, alone, element, keyIn, shownIn, supply, take } from '../../testing/typed-steps.ts';
import { set } from '../../testing/world.ts';

const count = (amount: number, consistent = true): Operation => ({ ...add('count', amount), consistent });
const field = (name: string): Operation =>
  update('map', { type: 'map', action: 'update', fields: utf8Encode(`{"${name}":1}`) });
const sibling = (value: string): Operation =>
  update('multi', { type: 'multiRegister', value: utf8Encode(value), context: null });
/** One write of each type that can be told from those of another `name`. */
const writesOf = (name: string, amount: number): Operation[] => [
  count(amount),
  set(name, '1'),
  alone(element('set', 'add', name)),
  field(name),
  sibling(name),
  update(`flag-${name}`, { type: 'flag', action: 'enable' }),
];
const stockIn = (world: RegionsWorld, region: string): string | null => shownIn(world, region, ['stock'])[0] ?? null;
const takes = (world: RegionsWorld, amount: number): boolean => {
  const answer = world.ask('r1', alone(take('stock', amount)), { timeoutMs: null });
  return answer.kind === 'key' && answer.valid;
};
const isRecovered = (world: RegionsWorld): boolean =>
  world.regions.every((region) =>
    world
      .world(region)
      .core('n1')
      .replicasForTests.every(({ state: { header: one } }) => one.unmerged === undefined),
  );

function recover(world: RegionsWorld): void {
  world.heal();
  world.run(8_000);
  world.until(() => isRecovered(world), 30_000, 'the merge');
  settle(world);
}

function expectEverywhere(world: RegionsWorld, expected: Record<string, string | null>): void {
  for (const region of world.regions) {
    const shown = shownIn(world, region, Object.keys(expected));
    expect(Object.fromEntries(Object.keys(expected).map((key, at) => [key, shown[at]])), region).toEqual(expected);
  }
}

describe('I40: a region that starts from older disks without a flag', () => {
  it.each([
    { nodes: [1, 1], linkHasLog: false, offlineCount: 1 },
    { nodes: [3, 1], linkHasLog: true, offlineCount: 1 },
    // The new entries pass the lost ones, so that no position shows the fork.
    { nodes: [1, 1], linkHasLog: true, offlineCount: 20 },
  ])('keeps its lost and its new writes of every type: %j', ({ offlineCount, ...options }) => {
    const world = finalizedRegions({ ...options, partitionCount: 2 });
    write(world, 'r1', ...writesOf('a', 1), set('deleted', '1'));
    settle(world);
    const restore = snapshotOf(world);
    write(world, 'r1', ...writesOf('b', 200), del('deleted'));
    settle(world);
    connectOnly(world);
    restore();
    for (let i = 1; i < offlineCount; i++) write(world, 'r1', count(0), set('a', '1'));
    write(world, 'r1', ...writesOf('c', 3));
    recover(world);
    expectEverywhere(world, {
      count: '204',
      a: '1',
      b: '1',
      c: '1',
      set: 'a,b,c',
      map: '{"a":1,"b":1,"c":1}',
      'flag-b': 'true',
      'flag-c': 'true',
      deleted: null,
    });
    expect(shownIn(world, 'r2', ['multi'])[0]?.split(',').sort()).toEqual(['a', 'b', 'c']);
  });

  it('does not trust the confirmation of a region that lags', () => {
    const world = finalizedRegions({ nodes: [1, 1, 1], partitionCount: 2 });
    write(world, 'r1', count(1));
    settle(world);
    const restore = snapshotOf(world);
    connectOnly(world, 'r1r3');
    write(world, 'r1', count(200));
    world.run(500);
    connectOnly(world, 'r1r2');
    restore();
    world.run(3_000);
    write(world, 'r1', count(3), count(10));
    world.run(500);
    expect(shownIn(world, 'r2', ['count'])).toEqual(['14']);
    recover(world);
    expectEverywhere(world, { count: '214' });
  });

  it('does not take an eviction for a confirmation', () => {
    const world = finalizedRegions({ nodes: [1, 1], partitionCount: 2 });
    write(world, 'r1', count(1));
    settle(world);
    const restore = snapshotOf(world);
    write(world, 'r1', count(200));
    settle(world);
    connectOnly(world);
    restore();
    world.awaitLeaders();
    evict(world, 'r1', 'r2');
    world.run(3_000);
    write(world, 'r1', count(3));
    recover(world);
    expectEverywhere(world, { count: '204' });
  });

  it("keeps its new writes apart from the lost ones that only the link's log has", () => {
    const world = finalizedRegions({ nodes: [1, 1], partitionCount: 2, linkHasLog: true });
    write(world, 'r1', count(1));
    settle(world);
    const restore = snapshotOf(world);
    world.stopRegion('r2');
    write(world, 'r1', count(200));
    world.run(500);
    world.logsStall = true;
    restore();
    world.startRegion('r2');
    world.run(3_000);
    write(world, 'r1', set(keyIn(0, 'new'), '1'), set(keyIn(1, 'new'), '1'));
    world.logsStall = false;
    world.run(300);
    expect(shownIn(world, 'r2', [keyIn(0, 'new'), keyIn(1, 'new'), 'count'])).toEqual(['1', '1', '1']);
  });

  it('keeps quorum-less writes apart from its lost ones', () => {
    const world = finalizedRegions({ nodes: [3, 1], partitionCount: 2 });
    write(world, 'r1', count(1, false));
    settle(world);
    const restore = snapshotOf(world);
    write(world, 'r1', count(200, false));
    world.run(200);
    settle(world);
    connectOnly(world);
    restore();
    write(world, 'r1', count(3, false));
    recover(world);
    expectEverywhere(world, { count: '204' });
  });

  it('counts the adds and takes of both sides in a bounded counter, and can sell exactly the rest', () => {
    const world = finalizedRegions({ nodes: [1, 1], partitionCount: 2 });
    write(world, 'r1', alone(supply('stock', 100)));
    settle(world);
    const restore = snapshotOf(world);
    write(world, 'r1', alone(take('stock', 7)), alone(supply('other', 4)));
    settle(world);
    connectOnly(world);
    restore();
    write(world, 'r1', alone(take('stock', 2)), alone(supply('stock', 30)), alone(supply('other', 8)));
    recover(world);
    expectEverywhere(world, { stock: '121', other: '12' });
    for (const [key, total] of [
      ['stock', 121],
      ['other', 12],
    ] as const) {
      const isTaken = (): boolean => {
        world.run(200);
        const answer = world.ask('r1', alone(take(key, total)));
        return answer.kind === 'key' && answer.valid;
      };
      world.until(isTaken, 5_000, 'the take');
    }
    settle(world);
    expectEverywhere(world, { stock: '0', other: '0' });
  });

  it('deletes no value whose later deadline it has lost', () => {
    const world = finalizedRegions({ nodes: [1, 1], partitionCount: 2 });
    const expiring = (inMs: number): Operation =>
      ({ ...set('session', '1'), expiry: { kind: 'in', ms: inMs } }) as Operation;
    write(world, 'r1', expiring(4_000));
    settle(world);
    const restore = snapshotOf(world);
    write(world, 'r1', { kind: 'expire', key: 'session', expiry: { kind: 'never' }, consistent: true } as Operation);
    settle(world);
    connectOnly(world);
    restore();
    for (let i = 0; i < 3; i++) write(world, 'r1', set(keyIn(0, 'x'), '1'), set(keyIn(1, 'x'), '1'));
    world.run(5_000);
    // The links return long before r1 can fetch the renewal.
    world.passes = (_, to, { kind }) => to !== 'r1' || kind !== 'digests';
    world.heal();
    world.run(12_000);
    world.passes = () => true;
    recover(world);
    expectEverywhere(world, { session: '1' });
  });

  it('frees the keys of the leases that it has lost, and keeps the others', () => {
    const world = finalizedRegions({ nodes: [1, 1], partitionCount: 2 });
    const leased = (key: string): Operation[] => [
      { kind: 'leaseGrant', lease: key, ttlMs: 600_000, key },
      { ...set(key, 'held'), lease: key } as Operation,
    ];
    settle(world);
    const restore = snapshotOf(world);
    write(world, 'r1', ...leased('lost'));
    settle(world);
    connectOnly(world);
    restore();
    write(world, 'r1', ...leased('new'));
    recover(world);
    expectEverywhere(world, { lost: null, new: 'held' });
    connectOnly(world);
    evict(world, 'r2', 'r1');
    world.run(1_000);
    expect(shownIn(world, 'r2', ['new'])).toEqual([null]);
  });
});

describe('I40: a leader that lacks committed entries, because one voter has started from an older disk', () => {
  it('does not remove those writes from other regions', () => {
    const world = finalizedRegions({ nodes: [3, 1], partitionCount: 2 });
    const r1 = world.world('r1');
    write(world, 'r1', count(1));
    settle(world);
    const disk = r1.backup('n2');
    r1.cut('n1', 'n2');
    r1.cut('n1', 'n3');
    expect(world.ask('r1', count(200), { node: 'n2', timeoutMs: null })).toMatchObject({ valid: true });
    world.until(() => shownIn(world, 'r2', ['count'])[0] === '201');
    connectOnly(world);
    r1.crash('n3');
    r1.crash('n2');
    r1.restore('n2', disk);
    r1.heal();
    r1.start('n2');
    write(world, 'r1', count(3));
    recover(world);
    expectEverywhere(world, { count: '204' });
  });
});

describe('a region whose data directories are copies', () => {
  it.each([
    ['lack takes', 7, '3'],
    ['are current', 0, '10'],
  ])('takes nothing from a bounded counter until the other regions have responded, if they %s', (_, sold, left) => {
    const world = finalizedRegions({ nodes: [3, 1], partitionCount: 2 });
    write(world, 'r1', alone(supply('stock', 10)));
    settle(world);
    const restore = snapshotOf(world);
    for (let i = 0; i < sold; i++) world.until(() => takes(world, 1));
    settle(world);
    connectOnly(world);
    restore('copy');
    write(world, 'r1', count(1));
    expect(takes(world, 1)).toBe(false);
    world.stopRegion('r1');
    for (const name of world.world('r1').names) world.world('r1').start(name, { directoryId: 'copy' });
    expect(takes(world, 1)).toBe(false);
    recover(world);
    expect(stockIn(world, 'r2')).toBe(left);
    world.until(() => takes(world, 1), 5_000, 'a take');
  });

  it('takes again once the silent regions are evicted', () => {
    const world = finalizedRegions({ nodes: [1, 1], partitionCount: 2 });
    write(world, 'r1', alone(supply('stock', 10)));
    settle(world);
    connectOnly(world);
    snapshotOf(world)('copy');
    expect(takes(world, 1)).toBe(false);
    evict(world, 'r1', 'r2');
    world.run(1_000);
    expect(takes(world, 1)).toBe(true);
  });
});

describe('a region that restarts on its own disks', () => {
  it('leaves no record if all regions confirm its log before its first write, or if only its leader changes', () => {
    const world = finalizedRegions({ nodes: [3, 1, 1] });
    const r1 = world.world('r1');
    write(world, 'r1', count(1), count(1, false));
    settle(world);
    const before = writersOf(world, 'r2');
    world.stopRegion('r1');
    world.startRegion('r1');
    world.run(3_000);
    write(world, 'r1', count(1), count(1, false));
    connectOnly(world);
    for (let i = 0; i < 3; i++) {
      const leader = r1.leader(0) as string;
      r1.crash(leader);
      world.awaitLeaders();
      r1.start(leader);
      world.run(1_000);
      write(world, 'r1', count(1), count(1, false));
    }
    world.heal();
    settle(world);
    expect(writersOf(world, 'r2')).toBe(before);
  });
});
