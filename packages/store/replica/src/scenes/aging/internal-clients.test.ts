import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { encodeHeader } from '../../state/header.ts';
import { dayMs, hourMs, recordCount, stateOf } from '../../testing/aging.ts';
import { evict } from '../../testing/evictions.ts';
import { keyNames } from '../../testing/leases.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { setOn } from '../../testing/splits.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';

const grant = (lease: string, ttlMs: number): Operation => ({ kind: 'leaseGrant', lease, ttlMs, key: 'k' });
const revoke = (lease: string): Operation => ({ kind: 'leaseRevoke', lease, key: 'k' });
const see = (world: RegionsWorld, key: string, region = 'r1') => valueOf(world.ask(region, get(key)));

function started(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1], ...options });
  world.awaitLeaders();
  world.run(1_000);
  return world;
}

function hold(world: RegionsWorld, lease: string, { keys = [lease], ttlMs = 300, region = 'r1' } = {}): void {
  expect(world.ask(region, grant(lease, ttlMs))).toMatchObject({ outcome: 'applied' });
  const calls = keys.map((key) => world.call(region, setOn(lease, key)));
  for (const call of calls) expect(world.settle(call)).toMatchObject({ outcome: 'applied' });
}

function expectExpiry(world: RegionsWorld, key: string): void {
  hold(world, key);
  world.run(600);
  expect([see(world, key), see(world, key, 'r2')]).toEqual([null, null]);
}

function idle(world: RegionsWorld, ms: number): void {
  world.run(1_000);
  world.skip(ms);
  world.run(2_500);
}

describe('under one leader', () => {
  it('a lease still expires after the cluster was idle for a day, and an idle cluster then commits no more entries', () => {
    const world = started();
    expectExpiry(world, 'first');
    idle(world, 25 * hourMs);
    expectExpiry(world, 'lock');
    idle(world, 31 * dayMs);
    const state = stateOf(world.world('r1'));
    expect(['c', 'v', 'k'].map((kind) => recordCount(state, kind))).toEqual([0, 0, 0]);
    const { applied } = state;
    idle(world, 40 * dayMs);
    expect(state.applied).toBe(applied);
  });

  it('a lease with 200 keys is revoked without conflicts, 31 days after the last leased key ended', () => {
    const world = started();
    hold(world, 'lock', { ttlMs: 60_000 });
    world.ask('r1', revoke('lock'));
    idle(world, 31 * dayMs);
    const keys = keyNames(200);
    hold(world, 'large', { keys, ttlMs: 60_000 });
    expect(world.settle(world.call('r1', revoke('large')), 2_000)).toMatchObject({ outcome: 'applied' });
    world.until(() => world.isConverged());
    expect(keys.filter((key) => see(world, key, 'r2') !== null)).toEqual([]);
    expect(stateOf(world.world('r1')).header.conflicts.next).toBe(0);
    expectExpiry(world, 'later');
  });

  it('evicting a region frees its locks, even 31 days after the previous eviction', () => {
    const world = started({ nodes: [1, 1, 1] });
    for (const region of ['r2', 'r3']) {
      hold(world, region, { region, ttlMs: 60_000 });
      world.until(() => see(world, region) !== null);
      world.stopRegion(region);
      evict(world, 'r1', region);
      world.until(() => see(world, region) === null, 3_000, `a free lock of ${region}`);
      idle(world, 31 * dayMs);
    }
  });

  it('leases keep expiring if sessions are kept for less than a second', () => {
    const world = started({ timing: { sessionIdleMs: 400, sessionIdleQuorumlessMs: 800 } });
    for (const key of ['a', 'b', 'c']) {
      // A skip gives the test's own client a new ID.
      idle(world, 60_000);
      expectExpiry(world, key);
    }
    expect(stateOf(world.world('r1')).header.conflicts.next).toBe(0);
  });
});

it('a single region expires a large lease after an idle day', () => {
  const world = new World({ nodeCount: 1 });
  world.awaitLeader();
  for (const lease of ['first', 'second']) {
    world.settle(world.call('n1', grant(lease, 500)));
    for (const call of keyNames(200).map((key) => world.call('n1', setOn(lease, key)))) world.settle(call);
    world.run(1_000);
    expect(stateOf(world).leases.find(lease)).toBeNull();
    world.skip(25 * hourMs);
    world.run(2_000);
  }
});

it('a batch of renewals succeeds after a pause that exceeds a short session retention', () => {
  const world = new World({ nodeCount: 1, timing: { sessionIdleMs: 2_000 } });
  world.awaitLeader();
  world.settle(world.call('n1', grant('l', hourMs)));
  for (let round = 0; round < 2; round++) {
    const renewal = world.call('n1', { kind: 'renewLeases', leases: ['l'], key: 'k' });
    expect(world.settle(renewal)).toEqual({ kind: 'renewed', ended: [], timeout: false });
    world.skip(10_000);
    world.run(2_000);
  }
});

describe("the list of writer IDs in a partition's state header", () => {
  const writers = (world: RegionsWorld, region: string) => stateOf(world.world(region)).header.replicaRegions.size;

  it('does not grow with each Raft term in which leased keys expire', () => {
    const world = started();
    const sizes = Array.from({ length: 6 }, (_, term) => {
      expectExpiry(world, `k${term}`);
      world.stopRegion('r1');
      world.startRegion('r1');
      world.awaitLeaders();
      // A write before r2 has confirmed the restart would take a new writer ID.
      world.run(1_000);
      return {
        count: writers(world, 'r1') + writers(world, 'r2'),
        bytes: encodeHeader(stateOf(world.world('r2')).header).length,
      };
    });
    expect(sizes.at(-1)?.count).toBe(sizes[0]?.count);
    // Some numbers in the header gain a byte.
    expect(sizes.at(-1)!.bytes - sizes[1]!.bytes).toBeLessThan(8);
  });
});

it('an expired lease does not delete a write that an unreachable region made before the expiry', () => {
  const world = started();
  hold(world, 'lock', { ttlMs: 1_000 });
  world.until(() => world.isConverged());
  world.cut('r1', 'r2');
  world.ask('r2', set('lock', 'r2'));
  world.until(() => see(world, 'lock') === null);
  world.heal();
  world.until(() => world.isConverged());
  expect([see(world, 'lock'), see(world, 'lock', 'r2')]).toEqual(['r2', 'r2']);
});
