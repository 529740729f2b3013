import type { Operation } from '@skerry/api';
import type { NodeId } from '@skerry/base';
import { expect, test, vi } from 'vitest';
import type { PeerMessage } from '../messages/peer-message.ts';
import { RegionsWorld } from '../testing/regions-world.ts';
import { get, set, World, type WorldOptions } from '../testing/world.ts';

const isQuiet = (world: World): boolean => world.names.every((name) => !world.isUp(name) || world.core(name).isQuiet);
const termOf = (world: World, name: string) => world.core(name).replicasForTests[0]?.currentTerm;
const raftKindOf = (message: PeerMessage) => (message.kind === 'raft' ? message.message.kind : null);
const grant = (ttlMs: number): Operation => ({ kind: 'leaseGrant', lease: 'l', ttlMs, key: 'k' });
const renewal: Operation = { kind: 'leaseKeepAlive', lease: 'l', key: 'k' };
/** Moments within the interval of the quiet heartbeat. */
const phasesMs = [30, 150, 270, 390, 490];

function quietWorld(options: WorldOptions = {}) {
  const world = new World(options);
  world.awaitLeader();
  world.run(4_000 - world.nowMs);
  const leader = world.awaitLeader();
  const [follower, other] = world.names.filter((name) => name !== leader) as [NodeId, NodeId];
  return { world, leader, follower, other };
}

function durationOf(world: { readonly nowMs: number }, run: () => unknown): number {
  const startMs = world.nowMs;
  run();
  return world.nowMs - startMs;
}

/** The milliseconds, out of `ms`, in which the node was quiet. */
function quietMsOf(world: World, name: string, ms: number): number {
  return Array.from({ length: ms }, () => (world.step(), world.core(name).isQuiet)).filter(Boolean).length;
}

test.each([1, 12])('a quiet region of %i partitions exchanges two heartbeats a second between two nodes', (count) => {
  const { world } = quietWorld({ partitionCount: count });
  const leaderCount = new Set(Array.from({ length: count }, (_, id) => world.leader(id))).size;
  const frames = vi.spyOn(world, 'delayMs');
  expect(quietMsOf(world, 'n1', 10_000)).toBe(10_000);
  // Each node also sends two clock requests, two responses and one time report to each peer.
  expect(frames.mock.calls.length).toBeLessThanOrEqual(leaderCount * 2 * 2 * 20 + 6 * 5);
});

test('a partition stays awake with election timeouts that leave no time to spare', () => {
  const { world, leader } = quietWorld({ timing: { electionTicksMax: 130 } });
  expect(quietMsOf(world, leader, 3_000)).toBe(0);
});

test('a request wakes only its partition, on every node', () => {
  const { world } = quietWorld({ partitionCount: 4 });
  world.settle(world.call('n1', get('k', false)));
  world.run(900);
  expect(world.names.map((name) => world.core(name).status.metrics()['partitions_quiet'])).toEqual([3, 3, 3]);
  world.until(() => isQuiet(world), 500);
});

test('local reads on a follower keep the partition awake, and never wait', () => {
  const { world, leader, follower } = quietWorld();
  world.settle(world.call(follower, get('k', false)));
  for (let round = 0; round < 8; round++) {
    expect(quietMsOf(world, leader, 700)).toBeLessThanOrEqual(3);
    expect(durationOf(world, () => world.settle(world.call(follower, get('k', false))))).toBe(1);
  }
});

test.each(phasesMs)('a write replaces a leader that froze %i ms after its quiet heartbeat in the usual time', (ms) => {
  const { world, leader, follower } = quietWorld({ seed: ms });
  world.run(ms);
  world.pause(leader);
  expect(world.settle(world.call(follower, set('k', 'v')), 400)).toMatchObject({ valid: true });
});

test('a node without a replica wakes the replicas of a frozen leader', () => {
  const { world } = quietWorld({ nodeCount: 5, votersAtStart: 5, partitionCount: 4, replication: 3 });
  world.run(20_000);
  world.until(() => isQuiet(world));
  const slices = world.core('n1').replicasForTests[0]?.nodeContext.slices;
  const key = ['a', 'b', 'c', 'd', 'e'].find((one) => slices?.partitionOf(one) !== 0) as string;
  const id = slices?.partitionOf(key) as number;
  const outsider = world.names.find((name) => world.core(name).replicasForTests[id]?.isRemote) as NodeId;
  world.run(530 - (world.nowMs % 500));
  world.pause(world.awaitLeader(id));
  expect(world.settle(world.call(outsider, set(key, 'v')), 700)).toMatchObject({ valid: true });
});

test.each(phasesMs)('without requests, a leader that froze after %i ms lasts at most 1.2 s', (ms) => {
  const { world, leader, follower } = quietWorld({ seed: ms });
  const term = termOf(world, follower);
  world.run(ms);
  world.pause(leader);
  expect(durationOf(world, () => world.until(() => termOf(world, follower) !== term))).toBeLessThan(1_200);
});

test('a killed leader is replaced at once, and the two remaining nodes fall quiet again', () => {
  const { world, leader, follower } = quietWorld();
  world.crash(leader);
  expect(durationOf(world, () => world.awaitLeader())).toBeLessThan(80);
  world.run(3_000);
  expect(quietMsOf(world, follower, 2_000)).toBe(2_000);
});

test('a quiet leader whose timer fires late keeps its term', () => {
  const { world, leader } = quietWorld();
  const term = termOf(world, leader);
  world.run(100);
  world.jumpMonotonicClock(leader, 80);
  world.run(2_000);
  expect(termOf(world, leader)).toBe(term);
});

test('a quiet leader that hears from nobody steps down within a second', () => {
  const { world, leader } = quietWorld();
  world.passes = (_from, to) => to !== leader;
  world.run(1_000);
  expect(world.core(leader).replicasForTests[0]?.isLeader).toBe(false);
});

test('neither a lost announcement nor a lost request to wake makes a follower campaign', () => {
  const { world, leader, follower } = quietWorld();
  const lost = new Set<string>();
  const kinds = new Set<string | null>();
  world.run(100);
  world.passes = (from, to, message) => {
    const kind = raftKindOf(message);
    kinds.add(kind);
    const isAnnouncement = message.kind === 'raft' && 'isQuiet' in message.message;
    if ((!isAnnouncement && (kind !== 'wake' || to !== leader)) || lost.has(from + to)) return true;
    lost.add(from + to);
    return false;
  };
  world.call(follower, get('k', false));
  world.run(3_000);
  expect([lost.size, kinds.has('preVote'), isQuiet(world)]).toEqual([4, false, true]);
});

test('a region with a round trip of 300 ms falls quiet and wakes without an election', () => {
  const { world, follower } = quietWorld();
  world.delayMs = () => 150;
  world.run(10_000);
  const term = termOf(world, follower);
  for (let round = 0; round < 3; round++) {
    world.run(6_100);
    expect(isQuiet(world)).toBe(true);
    expect(world.settle(world.call(follower, set('k', 'v')))).toMatchObject({ valid: true });
  }
  expect(termOf(world, follower)).toBe(term);
});

const localList = { kind: 'list', prefix: '', after: '', limit: 1, keysOnly: true, consistent: false } as const;

test.each([get('k', false), localList])('a local $kind on a quiet partition is fresh after one round', (read) => {
  const { world, leader, follower } = quietWorld();
  for (const name of [leader, follower]) {
    world.run(3_400 - (world.nowMs % 500));
    expect(isQuiet(world)).toBe(true);
    expect(world.settle(world.call(name, read), 5)).toMatchObject({ stalenessMs: 0 });
  }
});

test('a local read waits at most one ordinary heartbeat for a frozen leader, and reports its true staleness', () => {
  const { world, leader, follower } = quietWorld();
  world.run(403);
  world.pause(leader);
  const answer = world.settle(world.call(follower, get('k', false)), 50);
  expect(answer).toMatchObject({ valid: true, stalenessMs: expect.toSatisfy((ms: number) => ms > 400) });
});

test('watches and the renewals of a lease of 10 s leave the partition quiet', () => {
  const { world, leader, follower } = quietWorld();
  world.settle(world.call(leader, grant(10_000)));
  world.run(2_000);
  world.call(follower, { kind: 'watch', key: 'k', prefix: false, cursor: null });
  for (const name of [leader, follower, leader, follower]) {
    const call = world.call(name, renewal);
    expect(quietMsOf(world, leader, 3_000)).toBe(3_000);
    expect(call.answer).toMatchObject({ kind: 'lease', timeout: false });
  }
});

test('renewals leave their partitions quiet, even if a turn has no time to apply all of them', () => {
  const { world, follower } = quietWorld({ partitionCount: 4 });
  const leases = Array.from({ length: 12 }, (_, i) => ({ lease: `l${i}`, key: `k${i}` }));
  for (const lease of leases) world.settle(world.call(follower, { kind: 'leaseGrant', ttlMs: 10_000, ...lease }));
  world.run(2_000);
  world.piecesPerTurn = 1;
  const calls = leases.map((lease) => world.call(follower, { kind: 'leaseKeepAlive', ...lease }));
  expect(quietMsOf(world, follower, 2_000)).toBe(2_000);
  for (const call of calls) expect(call.answer).toMatchObject({ kind: 'lease', timeout: false });
});

test.each([null, 5_000])('a stalled renewal with a timeout of %s ms wakes the partition after 400 ms', (timeoutMs) => {
  const { world, leader, follower } = quietWorld();
  world.settle(world.call(leader, grant(10_000)));
  world.run(2_030);
  world.pause(leader);
  const call = world.call(follower, renewal, { timeoutMs });
  expect(quietMsOf(world, follower, 500)).toSatisfy((ms: number) => ms >= 390 && ms <= 420);
  expect(world.settle(call, 400)).toMatchObject({ kind: 'lease', timeout: false });
});

test('a lease of less than 10 s keeps its partition awake until it ends', () => {
  const { world, leader } = quietWorld();
  world.settle(world.call(leader, grant(9_000)));
  expect(quietMsOf(world, leader, 9_000)).toBe(0);
  world.until(() => isQuiet(world), 2_000);
});

test('a lease that spans a quiet period ends within two ticks of its time', () => {
  const { world, leader } = quietWorld();
  world.settle(world.call(leader, grant(10_130)));
  expect(quietMsOf(world, leader, 10_100)).toBeGreaterThan(6_000);
  const hasEnded = () => world.core(leader).replicasForTests[0]?.state.leases.isEmpty === true;
  expect(durationOf(world, () => world.until(hasEnded))).toSatisfy((ms: number) => ms >= 20 && ms <= 50);
});

function quietRegions(options: ConstructorParameters<typeof RegionsWorld>[0] = {}) {
  const regions = new RegionsWorld({ nodes: [3, 3], ...options });
  regions.awaitLeaders();
  regions.run(10_000 - regions.nowMs);
  const [near, far] = regions.regions.map((region) => regions.world(region)) as [World, World];
  return { regions, near, far };
}

test.each([
  { linkHasLog: false, linkHeartbeatMs: 250 },
  { linkHasLog: true, linkHeartbeatMs: 250 },
  { linkHasLog: false, linkHeartbeatMs: 100 },
])('linked regions stay quiet, and their beats keep their times (%o)', ({ linkHasLog, linkHeartbeatMs }) => {
  const { regions, near, far } = quietRegions({ linkHasLog, timing: { linkHeartbeatMs } });
  const sentMs: number[] = [];
  regions.passes = (from, _to, { kind }) => {
    if (kind === 'beat' && from === regions.regions[0]) sentMs.push(regions.nowMs);
    return true;
  };
  for (let ms = 0; ms < 20_000; ms += 100) {
    regions.run(100);
    expect(isQuiet(near) && isQuiet(far)).toBe(true);
  }
  expect(sentMs).toHaveLength(10_000 / linkHeartbeatMs);
  expect(Math.max(...sentMs.map((ms) => ms % (2 * linkHeartbeatMs)))).toBeLessThanOrEqual(25);
});

test.each(phasesMs)('a region whose quiet leader froze after %i ms never counts as down', (ms) => {
  const { regions, near, far } = quietRegions({ seed: ms });
  regions.run(ms);
  near.pause(near.awaitLeader());
  const { heartbeats } = far.core(far.awaitLeader()).replicasForTests[0]?.links ?? {};
  for (let step = 0; step < 50; step++) {
    regions.run(100);
    expect(regions.nowMs - (heartbeats?.lastReceivedMs(regions.regions[0] as never) ?? 0)).toBeLessThan(1_500);
  }
});
