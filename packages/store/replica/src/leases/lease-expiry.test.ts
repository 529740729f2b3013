import { SeededRandom, randomInt } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { commandBytes } from '../state/command.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

/** The maximum number of leases and keys that a node may remove in one turn. */
const turnMax = 130;

const grant = (lease: string, ttlMs: number): Operation =>
  ({ kind: 'leaseGrant', lease, ttlMs, key: 'k' }) as Operation;
const keepAlive = (lease: string): Operation => ({ kind: 'leaseKeepAlive', lease, key: 'k' }) as Operation;
const onLease = (key: string, lease: string): Operation => ({ ...set(key, 'v'), lease }) as Operation;

/** Sends the operations concurrently, and returns when all have a response. */
function all(world: World, operations: readonly Operation[]): void {
  const calls = operations.map((operation) => world.call('n1', operation));
  world.until(() => calls.every(({ answer }) => answer !== undefined));
}

/** The number of leases on a node, plus the keys attached to the first of them. */
function left(world: World, name = 'n1'): number {
  const { leases } = world.core(name).replicasForTests[0]!.state;
  const found = leases.listExpired(2 ** 47, 10_000);
  return found.length + (found[0] === undefined ? 0 : leases.keysOf(found[0]).length);
}

/** Runs until all leases and keys are gone, and returns the most that were removed in one step. */
function largestStep(world: World): number {
  let largest = 0;
  let before = left(world);
  world.until(() => {
    const now = left(world);
    largest = Math.max(largest, before - now);
    before = now;
    return now === 0;
  });
  return largest;
}

describe('ending leases with many keys', () => {
  it.each([
    ['many leases', 600, 1],
    ['one lease with many keys', 1, 600],
  ])('deletes a bounded number of keys per turn: %s', (_, leaseCount, keyCount) => {
    const world = new World({ nodeCount: 1 });
    world.awaitLeader();
    const leases = Array.from({ length: leaseCount }, (__, i) => `l${i}`);
    all(
      world,
      leases.map((lease) => grant(lease, 1_000)),
    );
    all(
      world,
      leases.flatMap((lease) => Array.from({ length: keyCount }, (__, i) => onLease(`${lease}/${i}`, lease))),
    );
    expect(left(world)).toBe(601);
    expect(largestStep(world)).toBeLessThanOrEqual(turnMax);
    expect(world.settle(world.call('n1', keepAlive('l0')))).toMatchObject({ kind: 'error', code: 'LEASE_NOT_FOUND' });
  });

  it.each([
    ['waits', null],
    ['has timed out', 5],
  ])('completes a revocation in bounded steps if its client %s', (_, timeoutMs) => {
    const world = new World({ nodeCount: 1 });
    world.awaitLeader();
    all(world, [grant('l', 60_000)]);
    all(
      world,
      Array.from({ length: 600 }, (__, i) => onLease(`${i}`, 'l')),
    );
    const call = world.call('n1', { kind: 'leaseRevoke', lease: 'l', key: 'k' }, { timeoutMs });
    if (timeoutMs === null) expect(largestStep(world)).toBeLessThanOrEqual(turnMax);
    expect(world.settle(call)).toMatchObject({ kind: 'lease', outcome: 'applied' });
    world.until(() => left(world) === 0);
  });

  it.each([
    ['n1', 'undecided'],
    ['n2', 'applied'],
  ])('never reports a partial revocation at %s as not applied when n1 loses its majority', (name, outcome) => {
    const world = new World();
    expect(world.awaitLeader()).toBe('n1');
    all(world, [grant('l', 60_000)]);
    all(
      world,
      Array.from({ length: 600 }, (_, i) => onLease(`${i}`, 'l')),
    );
    const call = world.call(name, { kind: 'leaseRevoke', lease: 'l', key: 'k' }, { timeoutMs: 2_000 });
    world.until(() => left(world) < 601);
    world.isolate('n1');
    const answer = world.settle(call);
    expect(answer).toMatchObject({ kind: 'lease', outcome });
    // The current leader finishes a revocation that has begun, and reports it as applied.
    world.until(() => left(world, 'n2') === 0);
    if (!('ticket' in answer) || answer.ticket === undefined) return;
    const resolved = world.settle(world.call('n2', { kind: 'resolve', ticket: answer.ticket }));
    expect(resolved).toMatchObject({ outcome: 'applied' });
  });

  it('resolves the ticket of a revocation as applied if its leader crashed midway', () => {
    const world = new World();
    expect(world.awaitLeader()).toBe('n1');
    all(world, [grant('l', 60_000)]);
    all(
      world,
      Array.from({ length: 600 }, (_, i) => onLease(`${i}`, 'l')),
    );
    world.until(() => left(world, 'n2') === 601);
    world.call('n1', { kind: 'leaseRevoke', lease: 'l', key: 'k' }, { client: 'gone', sequence: 1 });
    world.until(() => left(world, 'n2') < 590);
    world.crash('n1');
    const ticket = `r:0:${world.clientIdOf('gone')}:1`;
    expect(world.settle(world.call('n2', { kind: 'resolve', ticket }))).toMatchObject({ outcome: 'applied' });
    world.until(() => left(world, 'n2') === 0);
  });

  it.each(['a late copy', 'a leftover progress record'])(
    'does not let %s of a revocation delete the keys of a later lease with the same name',
    (what) => {
      const world = new World();
      expect(world.awaitLeader()).toBe('n1');
      const id = { client: world.clientIdOf('a'), sequence: 1_000, answeredBelow: 0 };
      const fill = (): void => {
        all(world, [grant('l', 60_000)]);
        all(
          world,
          Array.from({ length: 300 }, (_, i) => onLease(`${i}`, 'l')),
        );
      };
      fill();
      world.settle(world.call('n1', { kind: 'leaseRevoke', lease: 'l', key: 'k' }, { sequence: id.sequence }));
      world.until(() => left(world) === 0);
      fill();
      const { proposals } = world.core('n1').replicasForTests[0]!;
      if (what === 'a late copy') proposals.add(commandBytes({ kind: 'leaseRevoke', id, lease: 'l' }), null);
      else {
        const own = { client: world.clientIdOf('b'), sequence: 1, answeredBelow: 0 };
        const note = `~${id.client}~${id.sequence}~l`;
        proposals.add(commandBytes({ kind: 'leaseGrant', id: own, lease: note, ttlMs: 60_000 }), null);
        world.run(100);
        world.crash('n1');
      }
      world.run(1_000);
      const { leases } = world.core('n2').replicasForTests[0]!.state;
      expect(leases.keysOf('l')).toHaveLength(300);
      expect(leases.namesFrom('~')).toEqual([]);
    },
  );

  it('does not delete a key that was overwritten in the meantime', () => {
    const world = new World();
    const leader = world.awaitLeader();
    all(world, [grant('l', 500)]);
    const keys = Array.from({ length: 400 }, (_, i) => `k${i}`);
    all(
      world,
      keys.map((key) => onLease(key, 'l')),
    );
    world.until(() => left(world, leader) < 401);
    const anew = keys.filter((_, i) => i % 7 === 0);
    all(
      world,
      anew.map((key) => set(key, 'anew')),
    );
    world.until(() => left(world, leader) === 0);
    world.run(500);
    for (const key of keys)
      expect(valueOf(world.settle(world.call('n1', get(key))))).toBe(anew.includes(key) ? 'anew' : null);
  });

  it.each([1, 2, 3])(
    'spares every lease whose renewal was acknowledged, also across a leader change (seed %i)',
    (seed) => {
      const ttlMs = 1_000;
      const world = new World({ seed });
      const random = new SeededRandom(seed);
      world.awaitLeader();
      const leases = Array.from({ length: 500 }, (_, i) => `l${i}`);
      all(
        world,
        leases.map((lease) => grant(lease, ttlMs)),
      );
      const grantedMs = world.nowMs;
      all(
        world,
        leases.map((lease) => onLease(lease, lease)),
      );
      const renewals = leases
        .slice(0, 250)
        .map((lease) => ({ lease, atMs: grantedMs + ttlMs + randomInt(random, -200, 60) }));
      const calls = new Map<string, { readonly sentMs: number; readonly call: ReturnType<World['call']> }>();
      while (world.nowMs < grantedMs + ttlMs + 100) {
        for (const { lease, atMs } of renewals)
          if (atMs <= world.nowMs && !calls.has(lease))
            calls.set(lease, { sentMs: world.nowMs, call: world.call('n2', keepAlive(lease), { client: lease }) });
        if (world.nowMs === grantedMs + ttlMs + 20 && seed > 1)
          world.call('n1', { kind: 'transferLeadership', partition: null, to: null });
        world.step();
      }
      world.until(() => [...calls.values()].every(({ call }) => call.answer !== undefined));
      const renewed = [...calls].filter(([, { call }]) => call.answer?.kind === 'lease');
      expect(renewed.length).toBeGreaterThan(10);
      expect(renewed.length).toBeLessThan(250);
      for (const [lease, { sentMs }] of renewed) {
        if (world.nowMs >= sentMs + ttlMs) continue;
        const answer = world.call('n2', get(lease, false)).answer;
        expect([lease, valueOf(answer ?? world.settle(world.call('n2', get(lease))))]).toEqual([lease, 'v']);
      }
      world.until(() => world.names.every((name) => left(world, name) === 0));
    },
  );
});
