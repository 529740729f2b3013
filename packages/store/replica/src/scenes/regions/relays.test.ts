import { describe, expect, it } from 'vitest';
import type { RegionStatus } from '@skerry/api';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

function statusOf(world: RegionsWorld, from: string, region: string, node = 'n1'): RegionStatus {
  const statuses = world.world(from).core(node).status.regions();
  return statuses.find((one) => one.region === region)!;
}

function stateOf(world: RegionsWorld, region: string) {
  return world.world(region).core('n1').replicasForTests[0]!.state;
}

function retainedBytes(world: RegionsWorld, region: string): number {
  return [...stateOf(world, region).header.origins.values()].reduce((sum, { bytes }) => sum + bytes, 0);
}

function started(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing: { tombstoneKeepMs: 500 }, ...options });
  world.run(3_000);
  return world;
}

describe.each([false, true])('a broken link between r1 and r3 (link with a log: %s)', (linkHasLog) => {
  it('leaves no log entries, tombstones or unconfirmed writes at either end (I27)', () => {
    const world = started({ linkHasLog });
    world.cut('r1', 'r3');
    for (const region of ['r1', 'r3']) {
      world.ask(region, set(`${region}/gone`, 'v'));
      world.ask(region, { kind: 'delete', key: `${region}/gone`, consistent: true });
    }
    world.run(5_000);
    expect(world.isConverged()).toBe(true);
    for (const region of world.regions) {
      expect(retainedBytes(world, region)).toBe(0);
      expect(['r1/gone', 'r3/gone'].map((key) => stateOf(world, region).read(key))).toEqual([null, null]);
    }
    const expected = { state: 'up', indirect: { via: ['r2'] }, unconfirmed: { writes: 0 } };
    expect(statusOf(world, 'r1', 'r3')).toMatchObject(expected);
    expect(statusOf(world, 'r3', 'r1')).toMatchObject(expected);
  });

  it('delays a write to all regions by less than 100 ms', () => {
    const world = started({ linkHasLog });
    world.cut('r1', 'r3');
    world.run(3_000);
    const answer = world.settle(world.call('r1', set('k', 'v'), { regions: 'all' }), 100);
    expect(answer).toMatchObject({ valid: true, replicatedTo: ['r1', 'r2', 'r3'] });
  });
});

describe('a follower that has missed heartbeats of another region', () => {
  it.each(['restart', 'lost messages'])("reports that region's status correctly again after: %s", (fault) => {
    const world = started({ nodes: [3, 1] });
    const r1 = world.world('r1');
    const follower = r1.names.find((name) => name !== r1.leader())!;
    if (fault === 'restart') r1.crash(follower);
    else r1.passes = (_from, to, { kind }) => to !== follower || kind !== 'relay';
    world.ask('r1', set('k', 'v'), { node: r1.leader()! });
    world.run(4_000);
    r1.passes = () => true;
    world.startRegion('r1');
    world.run(1_100);
    expect(statusOf(world, 'r1', 'r2', follower)).toMatchObject({ state: 'up', unconfirmed: { writes: 0 } });
  });
});

describe('relayed regions', () => {
  it.each([
    ['both directions', ['r1', 'r3'], ['r3', 'r1']],
    ['one direction', ['r1', 'r3'], ['r1', 'r3']],
  ] as const)(
    'stay up on every node when their link silently drops %s, and are direct again once it works',
    (_, one, other) => {
      const world = started({ nodes: [3, 1, 1] });
      world.blackhole(one[0], one[1]);
      world.blackhole(other[0], other[1]);
      const statuses = (): RegionStatus[] => [
        statusOf(world, 'r3', 'r1'),
        ...['n1', 'n2', 'n3'].map((node) => statusOf(world, 'r1', 'r3', node)),
      ];
      for (let step = 0; step < 50; step++) {
        world.run(100);
        expect(statuses().map(({ state }) => state)).toEqual(['up', 'up', 'up', 'up']);
      }
      expect(statuses().map(({ indirect }) => indirect?.via.join())).toEqual(['r2', 'r2', 'r2', 'r2']);
      world.heal();
      world.until(() => statuses().every(({ indirect }) => indirect === undefined), 1_500);
    },
  );

  it('are reached along a chain that was never fully connected, and converge', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1, 1, 1] });
    world.regions.forEach((a, at) => world.regions.slice(at + 2).forEach((b) => world.cut(a, b)));
    world.run(1_000);
    expect(world.ask('r1', set('k', 'v'), { regions: 'all' })).toMatchObject({ valid: true });
    expect(valueOf(world.ask('r5', get('k')))).toBe('v');
    world.run(4_000);
    expect(statusOf(world, 'r1', 'r5')).toMatchObject({ state: 'up', indirect: { via: ['r2', 'r3', 'r4'] } });
    expect(world.regions.map((region) => retainedBytes(world, region))).toEqual([0, 0, 0, 0, 0]);
  });

  it('are not routed over a link that works only in the other direction', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1, 1] });
    world.cut('r1', 'r4');
    world.blackhole('r2', 'r4');
    world.blackhole('r3', 'r1');
    world.run(4_000);
    expect(statusOf(world, 'r1', 'r4')).toMatchObject({ state: 'up', indirect: { via: ['r2', 'r3'] } });
    expect(statusOf(world, 'r4', 'r1')).toMatchObject({ state: 'up', indirect: { via: ['r3', 'r2'] } });
  });

  it('are up again after the restart of a region that hears them but cannot respond directly', () => {
    const world = started();
    world.blackhole('r1', 'r3');
    world.run(3_000);
    world.stopRegion('r1');
    world.startRegion('r1');
    world.run(5_000);
    expect([statusOf(world, 'r1', 'r3').state, statusOf(world, 'r3', 'r1').state]).toEqual(['up', 'up']);
  });

  it('are reported down within 3.6 s of stopping, because no region repeats their old reports', () => {
    const world = started({ nodes: [1, 1, 1, 1] });
    world.cut('r1', 'r4');
    world.run(3_000);
    world.stopRegion('r4');
    world.run(3_600);
    for (const region of ['r1', 'r2', 'r3']) expect(statusOf(world, region, 'r4').state).toBe('down');
    expect(statusOf(world, 'r1', 'r4').indirect).toBeUndefined();
  });

  it('move to another relay when theirs is lost', () => {
    const world = started({ nodes: [1, 1, 1, 1] });
    world.cut('r1', 'r4');
    world.run(3_000);
    expect(statusOf(world, 'r1', 'r4').indirect).toEqual({ via: ['r2'] });
    world.stopRegion('r2');
    world.ask('r4', set('k', 'v'));
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v', 2_500);
    world.run(2_000);
    expect(statusOf(world, 'r1', 'r4')).toMatchObject({ state: 'up', indirect: { via: ['r3'] } });
  });

  it('report their unconfirmed writes and their clock offset', () => {
    const world = started();
    world.world('r3').setClock('n1', 300);
    world.cut('r1', 'r3');
    world.passes = (_from, to, { kind }) => to !== 'r3' || kind !== 'entries';
    world.ask('r1', set('k', 'v'));
    world.run(20_000);
    const status = statusOf(world, 'r1', 'r3');
    expect(status).toMatchObject({ state: 'up', unconfirmed: { writes: 1 } });
    expect(Math.abs(status.clockOffsetMs! - 300)).toBeLessThan(30);
    expect(statusOf(world, 'r3', 'r1').partitions[0]!.lagMs).toBeGreaterThan(19_000);
    expect(retainedBytes(world, 'r1')).toBeGreaterThan(0);
  });

  it('return by themselves from an eviction', () => {
    const world = started();
    world.cut('r1', 'r3');
    world.run(2_000);
    world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! });
    expect(statusOf(world, 'r1', 'r3').state).toBe('evicted');
    world.until(() => statusOf(world, 'r1', 'r3').state === 'up', 5_000);
  });

  it('take part in the first split', () => {
    const world = started();
    world.cut('r1', 'r3');
    world.run(2_000);
    expect(world.ask('r1', { kind: 'splitPartitions', count: 2 }, { timeoutMs: 10_000 })).toMatchObject({
      kind: 'done',
    });
    const isUp = (): boolean => {
      const { state, partitions } = statusOf(world, 'r3', 'r1');
      return state === 'up' && partitions.length === 2;
    };
    world.until(isUp);
    expect(world.ask('r3', set('k', 'v'), { regions: 'all' })).toMatchObject({ valid: true });
  });
});
