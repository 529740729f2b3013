/* The command `leaseRenewals` and the expiry table. `renewals.test.ts` covers how long renewals wait. */
import { noKey } from '@skerry/api';
import { describe, expect, it, vi } from 'vitest';
import { grant, stateAt } from '../../testing/leases.ts';
import { isRenewed, renew, withLeases } from '../../testing/renewals.ts';
import { isSplit, split } from '../../testing/splits.ts';
import { set, type World } from '../../testing/world.ts';

const renewAll = (leases: readonly string[]) => ({ kind: 'renewLeases', leases, key: 'k' }) as const;
const expiryAt = (world: World, node: string, lease = 'l0') => stateAt(world, node).leases.find(lease)?.expiresMs;
const partitionsIn = (world: World) => world.names.flatMap((node) => world.core(node).replicasForTests);
const notFound = { code: 'LEASE_NOT_FOUND' };

function pagesAt(world: World, node: string): number {
  const { store, keys } = stateAt(world, node);
  return [...store.scan(keys.range('Y'))].length;
}

describe('the expiry of a renewed lease', () => {
  it.each([0, 3_000])('survives a crash of all nodes %i ms after the response, and then ends the lease', (afterMs) => {
    const { world, follower, leases } = withLeases(300, 6_000);
    world.run(1_000);
    world.settle(world.call(follower, renewAll(leases)));
    const expiresMs = stateAt(world, follower).header.clusterMs + 6_000;
    world.run(afterMs);
    for (const node of world.names) world.crash(node);
    for (const node of world.names) world.start(node);
    const leader = world.awaitLeader();
    world.run(100);
    for (const { state } of partitionsIn(world))
      expect([state.leases.find('l299')?.expiresMs, state.leases.hasShortLease]).toEqual([expiresMs, true]);
    expect(pagesAt(world, leader)).toBe(2);
    world.until(() => stateAt(world, leader).leases.isEmpty);
    expect(stateAt(world, leader).header.clusterMs - expiresMs).toSatisfy((ms: number) => ms >= 0 && ms < 200);
    expect([pagesAt(world, leader), stateAt(world, leader).leases.hasShortLease]).toEqual([0, false]);
  });

  it('arrives in a snapshot, after which the replicas have the same hashes', () => {
    const { world, leader, follower, leases } = withLeases(5, 60_000, { limits: { logKeepEntries: 4 } });
    world.crash(follower);
    world.settle(world.call(leader, renewAll(leases)));
    for (let i = 0; i < 20; i++) world.settle(world.call(leader, set('k', 'v')));
    world.run(3_000);
    world.start(follower);
    world.until(() => expiryAt(world, follower) === expiryAt(world, leader));
    expect(partitionsIn(world).some(({ nodeContext }) => nodeContext.counters.snapshotBytesSent > 0)).toBe(true);
    world.run(5_000);
    world.settle(world.call(follower, renewAll(leases.slice(2))));
    expect(
      stateAt(world, follower)
        .checkpoints.latest()
        .findLast(({ covers }) => covers === 'writes'),
    ).toEqual(
      stateAt(world, leader)
        .checkpoints.latest()
        .findLast(({ covers }) => covers === 'writes'),
    );
  });

  it('changes the hash of a replica that computes another time (I36)', () => {
    const { world, leader, follower } = withLeases(1, 60_000);
    const { leases } = stateAt(world, follower);
    const correct = leases.renew.bind(leases);
    leases.renew = (lease, stored, clusterMs) => correct(lease, stored, clusterMs - 1);
    world.settle(world.call(follower, renew('l0')));
    const [one, other] = [leader, follower].map((node) =>
      stateAt(world, node)
        .checkpoints.latest()
        .findLast(({ covers }) => covers === 'writes'),
    );
    expect([one?.index === other?.index, one?.hash === other?.hash]).toEqual([true, false]);
  });

  it('is in both halves of a split', () => {
    const { world, leader } = withLeases(1, 9_000);
    world.settle(world.call(leader, renew('l0')));
    const expiresMs = expiryAt(world, leader);
    split(world, 2);
    world.until(() => isSplit(world, 2));
    for (const { state } of partitionsIn(world))
      expect([state.leases.find('l0')?.expiresMs, state.leases.hasShortLease]).toEqual([expiresMs, true]);
  });

  it('is rolled back with an entry that halts the replica', () => {
    const { world, leader, follower } = withLeases(1, 60_000, { allowsHalts: true });
    world.settle(world.call(follower, renew('l0')));
    const state = stateAt(world, follower);
    const expiresMs = expiryAt(world, follower);
    vi.spyOn(state.checkpoints, 'endEntry').mockImplementation(() => {
      throw new Error('a bug');
    });
    world.call(leader, renew('l0'));
    world.until(() => stateAt(world, follower) !== state);
    expect([expiryAt(world, follower), pagesAt(world, follower)]).toEqual([expiresMs, 1]);
  });
});

describe('a shared renewal', () => {
  it('has no response before its commit, and no ticket at its timeout', () => {
    const { world, leader } = withLeases(1, 15_000);
    world.passes = (_, to) => to !== leader;
    const { writes, nodeContext } = world.core(leader).replicasForTests[0]!;
    const call = world.call(leader, renew('l0'), { timeoutMs: 100, needsTicket: false });
    const arrivedMs = nodeContext.now.monoMs;
    world.run(90);
    expect([call.answer, writes.oldestRenewalMs, writes.hasWork]).toEqual([undefined, arrivedMs, false]);
    expect(world.settle(call, 40)).toEqual({ kind: 'lease', timeout: true, outcome: 'undecided', ttlMs: 0 });
    expect(writes.oldestRenewalMs).toBeNull();
  });

  it('is not used if the caller may get a ticket, which then resolves truthfully (I8)', () => {
    const { world, leader, follower } = withLeases(1, 60_000);
    world.settle(world.call(follower, renew('l0')));
    const before = expiryAt(world, leader)!;
    world.passes = (_, to) => to !== follower;
    const { ticket } = world.settle(world.call(follower, renew('l0'), { timeoutMs: 300 })) as { ticket: string };
    expect(world.settle(world.call(leader, { kind: 'resolve', ticket }))).toMatchObject({ outcome: 'applied' });
    expect(expiryAt(world, leader)).toBeGreaterThan(before);
  });

  it('of a lease that is being removed does not delay its batch, and the next leader cannot revive the lease', () => {
    const { world, leader, follower, leases } = withLeases(2_000, 1_000);
    world.settle(world.call(leader, grant('alive')));
    world.until(() => expiryAt(world, leader) === undefined);
    const last = leases.toSorted().at(-1)!;
    const answer = world.settle(world.call(follower, renewAll([last, 'alive', 'unknown'])));
    expect(answer).toEqual({ kind: 'renewed', ended: [last, 'unknown'], timeout: false });
    world.crash(leader);
    expect(stateAt(world, follower).leases.find(last)).toMatchObject({ ttlMs: 0 });
    const calls = [false, true].map((needsTicket) => world.call(follower, renew(last), { needsTicket }));
    expect(calls.map((call) => world.settle(call))).toMatchObject([notFound, notFound]);
  });

  it('continues on the reserve of full disks', () => {
    const { world, follower } = withLeases(1, 15_000);
    for (const node of world.names) world.linkEvent(node, (core, now) => core.setStorageFull(true, now, false));
    world.run(50);
    expect(world.settle(world.call(follower, set('k', 'v')))).toMatchObject({ code: 'STORAGE_FULL' });
    expect(world.settle(world.call(follower, renew('l0')))).toMatchObject({ outcome: 'applied' });
  });

  it('succeeds although its message is lost, and a later batch overtakes it', () => {
    const { world, follower } = withLeases(2, 15_000);
    world.passes = (_from, _to, { kind }) => kind !== 'forward';
    const lost = world.call(follower, renew('l0'));
    world.run(5);
    world.passes = () => true;
    world.settle(world.call(follower, renew('l1')));
    world.settle(lost);
    expect(isRenewed(lost)).toBe(true);
  });

  it('that a stale node has authorized does not renew a later lease of the same name (I17)', () => {
    const { world, leader, follower } = withLeases(0, 0);
    world.settle(world.call(follower, grant('l0'), { author: 'first' }));
    world.settle(world.call(follower, set('k', 'v')));
    world.passes = (_, to) => to !== follower;
    world.settle(world.call(leader, { kind: 'leaseRevoke', lease: 'l0', key: noKey }));
    world.settle(world.call(leader, grant('l0'), { author: 'second' }));
    const expiresMs = expiryAt(world, leader);
    const { reports, request } = world.core(follower).localLeaseKeys({ operation: renewAll(['l0']), timeoutMs: null })!;
    expect(reports).toMatchObject([{ owned: { owner: 'first' } }]);
    const call = world.call(follower, request.operation, { authorizedAtMs: request.authorizedAtMs! });
    world.passes = () => true;
    expect(world.settle(call)).toMatchObject({ timeout: true });
    expect(expiryAt(world, leader)).toBe(expiresMs);
  });

  it('leaves gaps in the sequence numbers of its session, which stay bounded', () => {
    const { world, leader } = withLeases(0, 0);
    for (let sequence = 1; sequence < 15_000; sequence += 10)
      world.call(leader, set('k', 'v'), { sequence, answeredBelow: sequence });
    world.run(200);
    expect(stateAt(world, leader).retries.find(world.clientIdOf('a'))?.done.rangeCount).toBeLessThan(1_000);
  });
});
