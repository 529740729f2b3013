import { describe, expect, it, vi } from 'vitest';
import type { Operation } from '@skerry/api';
import { dayMs, read, recordCount, stateOf } from '../../testing/aging.ts';
import { keyNames } from '../../testing/leases.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { setOn } from '../../testing/splits.ts';
import { set, World } from '../../testing/world.ts';

const grant = (lease: string, ttlMs: number): Operation => ({ kind: 'leaseGrant', lease, ttlMs, key: 'k' });
const stallsOf = (world: World) => world.core('n1').status.housekeepingStalls();

/** Makes the partition refuse every command with a session, as if the sessions had expired. */
const refuseClients = (world: World) => vi.spyOn(stateOf(world), 'retryRecordOf').mockReturnValue(null);

/** Lets time pass in steps of five seconds, most of which are skipped. */
function pass(world: World | RegionsWorld, ms: number): void {
  for (let left = ms; left > 0; left -= 5_000) {
    world.skip(4_700);
    world.run(300);
  }
}

function single(options = {}): World {
  const world = new World({ nodeCount: 1, ...options });
  world.awaitLeader();
  return world;
}

describe('a leader whose internal commands are refused', () => {
  it('backs off, reports the overdue lease with the reason, and recovers by itself', () => {
    const regions = new RegionsWorld({ nodes: [1, 1] });
    regions.awaitLeaders();
    regions.run(1_000);
    const world = regions.world('r1');
    regions.ask('r1', grant('l', 500));
    regions.ask('r1', setOn('l', 'lock'));
    const refusing = refuseClients(world);
    const { applied } = stateOf(world);
    regions.run(5_000);
    expect(stateOf(world).applied - applied).toBeLessThan(25);
    pass(regions, 15_000);
    expect(stallsOf(world)).toMatchObject([{ partition: 0, task: 'leases', refusal: 'SESSION_EXPIRED' }]);
    expect(world.core('n1').status.metrics()['lease_overdue_seconds']).toBeCloseTo(19.5, 0);
    expect(world.core('n1').status.metrics()['housekeeping_stalled_seconds']).toBeGreaterThan(10);
    refusing.mockRestore();
    pass(regions, 20_000);
    expect([read(world, 'lock'), stallsOf(world)]).toEqual([null, []]);
    expect(world.core('n1').status.metrics()).toMatchObject({
      lease_overdue_seconds: 0,
      housekeeping_stalled_seconds: 0,
    });
  });

  it('reports a revocation that makes no progress, and keeps expiring other leases', () => {
    const world = single();
    world.settle(world.call('n1', grant('large', dayMs)));
    for (const call of keyNames(200).map((key) => world.call('n1', setOn('large', key)))) world.settle(call);
    world.settle(world.call('n1', grant('small', 500)));
    const refusing = refuseClients(world);
    const { applied } = stateOf(world);
    const revocation = world.call('n1', { kind: 'leaseRevoke', lease: 'large', key: 'k' });
    world.run(3_000);
    expect(stateOf(world).applied - applied).toBeLessThan(20);
    expect(stateOf(world).leases.find('small')).toBeNull();
    pass(world, 15_000);
    expect(stallsOf(world)).toMatchObject([{ task: 'revocations', refusal: 'SESSION_EXPIRED' }]);
    refusing.mockRestore();
    expect(world.settle(revocation, 15_000)).toMatchObject({ outcome: 'applied' });
  });
});

describe('retention that has no effect backs off and is reported', () => {
  it.each([
    ['sessions', (world: World) => vi.spyOn(stateOf(world).retries, 'remove').mockReturnValue()],
    ['tombstones', (world: World) => vi.spyOn(stateOf(world).values.tombstones, 'collect').mockReturnValue(null)],
    [
      'history',
      (world: World) => vi.spyOn(stateOf(world).values.history.log, 'chunksAfter').mockReturnValue([] as never),
    ],
  ])('for %s', (task, disable) => {
    const world = single({ history: true });
    world.settle(world.call('n1', set('k', 'v')));
    world.settle(world.call('n1', { kind: 'delete', key: 'k', consistent: true }));
    const disabled = disable(world);
    const { applied } = stateOf(world);
    world.skip(8 * dayMs);
    world.run(5_000);
    expect(stateOf(world).applied - applied).toBeLessThan(20);
    pass(world, 100_000);
    expect(stallsOf(world)).toMatchObject([{ partition: 0, task }]);
    disabled.mockRestore();
    pass(world, 20_000);
    expect(stallsOf(world)).toEqual([]);
    expect(['c', 'v', 'H'].map((kind) => recordCount(stateOf(world), kind))).toEqual([0, 0, 0]);
  });
});

it('a region log that is not trimmed is reported, unless it waits for a region that is down', () => {
  const regions = new RegionsWorld({ nodes: [1, 1] });
  regions.awaitLeaders();
  regions.run(1_000);
  const world = regions.world('r1');
  vi.spyOn(stateOf(world).values.log, 'trim').mockReturnValue();
  regions.cut('r1', 'r2');
  regions.ask('r1', set('k', 'v'));
  pass(regions, 100_000);
  expect(stallsOf(world)).toEqual([]);
  regions.heal();
  regions.until(() => regions.isConverged());
  pass(regions, 110_000);
  expect(stallsOf(world)).toMatchObject([{ task: 'regionLogs' }]);
});

it('a short lease that is granted again and again under one name expires on time', () => {
  const world = single();
  for (let round = 0; round < 8; round++) {
    expect(world.settle(world.call('n1', grant('l', 100)))).toMatchObject({ outcome: 'applied' });
    world.until(() => stateOf(world).leases.find('l') === null, 250, `the expiry in round ${round}`);
  }
});
