import { regionId } from '@skerry/base';
import { expect, test } from 'vitest';
import { newClientAt, stateOf, writeAsNewClient } from '../../testing/aging.ts';
import { k0, k1, put, region, txn } from '../../testing/spanning.ts';
import { get, set, swap, valueOf, World, type Call } from '../../testing/world.ts';
import { leaseKeysOf, withGrantRecord } from '../../leases/lease-keys.ts';

const timing = { sessionIdleMs: 1_000, sessionIdleQuorumlessMs: 4_000 };

test('a forwarded write whose response was lost is undecided, not refused, once its session has expired', () => {
  const world = region({ nodeCount: 5, replication: 3, timing });
  const hosts = (name: string): boolean => world.core(name).replicasForTests[1]!.hasState;
  world.until(() => world.names.filter(hosts).length === 3 && world.leader(1) !== null, 60_000);
  world.run(1_500);
  const asked = world.names.find((name) => !hosts(name))!;
  // The clients get IDs from this time.
  world.skip(60_000);
  world.passes = (_, to, { kind }) => to !== asked || kind !== 'told';
  const write = world.call(asked, swap(k1, 'a', null));
  world.run(100);
  world.isolate(asked);
  world.skip(120_000);
  world.run(3_000);
  world.passes = () => true;
  world.heal();
  expect(world.settle(write)).toMatchObject({ outcome: 'undecided', ticket: expect.any(String) as string });
  expect(valueOf(world.settle(world.call(asked, get(k1))))).toBe('a');
});

test('every acknowledged quorum-less write of a session that stays busy beyond its idle time is promoted', () => {
  const world = new World({ timing });
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader)!;
  world.delayMs = () => 20;
  const writes: Call[] = [];
  for (let count = 0; count < 700; count++) {
    writes.push(world.call(follower, set(`k${count}`, 'v', false)));
    world.run(10);
  }
  world.run(1_000);
  const acknowledged = writes.flatMap(({ answer }, count) => (answer?.kind === 'key' ? [`k${count}`] : []));
  const { state } = world.core(leader).replicasForTests[0]!;
  expect(acknowledged.length).toBeGreaterThan(100);
  expect(acknowledged.filter((key) => state.read(key) === null)).toEqual([]);
});

test('a request to set a lock region succeeds although it waited for longer than the session expiry time', () => {
  const world = new World({ timing });
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader)!;
  world.settle(world.call(leader, set('k', 'v')));
  world.run(500);
  world.isolate(follower);
  const request = world.call(follower, { kind: 'setLockRegion', prefix: 'locks/', region: regionId('r') });
  world.skip(60_000);
  world.run(3_000);
  world.heal();
  expect(world.settle(request)).toEqual({ kind: 'done' });
});

test("a write is reported as undecided, not refused, if its node catches up by snapshot after the write's session has expired", () => {
  const world = new World({ timing, limits: { logKeepEntries: 2 } });
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader)!;
  world.run(500);
  world.passes = (_, to) => to !== follower;
  const write = world.call(follower, swap('k', 'a', null), { clientId: newClientAt(world, follower) });
  world.run(50);
  world.isolate(follower);
  for (let count = 0; count < 300; count++) writeAsNewClient(world, set('other', 'v'), leader);
  world.run(3_000);
  expect(stateOf(world, 0, leader).read('k')).not.toBeNull();
  expect(world.core(leader).status.node().partitions[0]?.firstIndex).toBeGreaterThan(
    stateOf(world, 0, follower).applied + 1,
  );
  world.passes = () => true;
  world.heal();
  expect(world.settle(write)).toMatchObject({ outcome: 'undecided' });
});

test("a lagging node reports a cross-partition transaction as applied, although the transaction's sessions expired before the node caught up", () => {
  const world = region({ timing });
  world.run(3_000);
  const asked = 'n3';
  for (const partition of [0, 1, 2]) {
    if (world.awaitLeader(partition) === asked)
      world.settle(world.call(asked, { kind: 'transferLeadership', partition, to: world.names[0]! }));
    world.until(() => ![null, asked].includes(world.leader(partition)));
  }
  world.run(100);
  world.passes = (_, to) => to !== asked;
  const call = world.call(asked, txn([put(k0, 'a'), put(k1, 'b')]), { clientId: newClientAt(world, asked) });
  world.run(100);
  world.isolate(asked);
  world.run(4_000);
  // The other participant catches up before the home partition, which has the result.
  world.passes = (_, to, message) =>
    message.kind !== 'forward' && (to !== asked || !('partition' in message) || message.partition !== 0);
  world.heal();
  world.run(1_000);
  world.passes = (_, __, { kind }) => kind !== 'forward';
  expect(world.settle(call)).toMatchObject({ kind: 'txn', outcome: 'applied' });
  expect(valueOf(world.settle(world.call(asked, get(k1, false))))).toBe('b');
});

test('the key named in a lease grant is recorded, even if the command that records it is delayed beyond the session expiry time', () => {
  const world = new World({ timing });
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader)!;
  world.run(500);
  const operation = { kind: 'leaseGrant', lease: 'l', key: 'k', ttlMs: 60_000 } as const;
  const id = { client: newClientAt(world, follower), sequence: 1, answeredBelow: 1, retry: false };
  const request = withGrantRecord({ operation, id, timeoutMs: null });
  // The first forwarded command is the grant, and the second is its record.
  let forwards = 0;
  world.passes = (_, __, { kind }) => kind !== 'forward' || ++forwards === 1;
  world.linkEvent(follower, (core, now) => core.request(1_000, request, now));
  world.run(3_000);
  world.passes = () => true;
  world.run(2_000);
  expect(leaseKeysOf(stateOf(world, 0, leader), 'l', []).grantKey).toBe('k');
});
