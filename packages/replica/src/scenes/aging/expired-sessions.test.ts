import { regionId } from '@skerry/base';
import { expect, test } from 'vitest';
import { k1, region } from '../testing/spanning.ts';
import { get, set, swap, valueOf, World, type Call } from '../testing/world.ts';

const timing = { sessionIdleMs: 1_000, sessionIdleQuorumlessMs: 4_000 };

test('a forwarded write whose response was lost is undecided, not refused, once its session has expired', () => {
  const world = region({ nodeCount: 5, replication: 3, timing });
  const hosts = (name: string): boolean => world.replica(name).partitionsForTests[1]!.hasState;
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
  const { state } = world.replica(leader).partitionsForTests[0]!;
  expect(acknowledged.length).toBeGreaterThan(100);
  expect(acknowledged.filter((key) => state.read(key) === null)).toEqual([]);
});

test('a lock region is set by a request that waited for longer than the idle time of sessions', () => {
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
