import type { Operation } from '@skerry/api';
import { expect, test, vi } from 'vitest';
import type { Replica } from '../replica.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

const partitionCount = 12;

/** A region whose elections and first entries are over. Its cluster version keeps it from falling quiet. */
/** With these election timeouts, no partition falls quiet. */
const neverQuiet = { electionTicksMax: 130 };

function idleWorld(count = partitionCount): World {
  const world = new World({ partitionCount: count, ticksIdleNodes: true, timing: neverQuiet });
  for (let partition = 0; partition < count; partition++) world.awaitLeader(partition);
  world.run(1_500);
  return world;
}

/** Counts how often the parts of each replica are flushed and ticked, and returns the largest count for each partition. */
function countVisits(world: World, run: () => void): number[] {
  const spies = world.names.map((name) =>
    world
      .core(name)
      .replicasForTests.map(({ promotions }) => [vi.spyOn(promotions, 'sendToLeader'), vi.spyOn(promotions, 'tick')]),
  );
  run();
  return Array.from({ length: partitionCount }, (_, id) =>
    Math.max(...spies.flatMap((ofNode) => ofNode[id]?.map(({ mock }) => mock.calls.length) ?? [])),
  );
}

test('the heartbeats of all partitions that a node leads share one frame per peer', () => {
  const world = idleWorld();
  const frames = vi.spyOn(world, 'delayMs');
  world.run(1_000);
  // In each direction between two nodes: 20 heartbeats and one clock request, and the responses.
  expect(frames.mock.calls.length).toBeLessThanOrEqual(6 * 2 * 21);
});

test('the leader of an idle partition is heard every 50 ms', () => {
  const world = idleWorld();
  for (let ms = 0; ms < 500; ms++) {
    world.step();
    for (const name of world.names)
      for (const { staleness } of world.core(name).replicasForTests) expect(staleness.ms).toBeLessThanOrEqual(50);
  }
});

test("the components of an idle partition are polled four times a second, however often the node's event loop runs", () => {
  const world = idleWorld();
  expect(countVisits(world, () => world.run(1_000))).toEqual(Array.from({ length: partitionCount }, () => 4));
});

test('writes to one partition cause no work in the others', () => {
  const world = idleWorld();
  world.settle(world.call('n1', set('k', 'v')));
  world.run(1_000);
  const endMs = world.nowMs + 1_000;
  const visits = countVisits(world, () => {
    while (world.nowMs < endMs) world.settle(world.call('n1', set('k', 'v')));
  });
  expect(visits.filter((count) => count > 5)).toHaveLength(1);
});

test('an idle leader does not scan its storage for expired records every second', () => {
  const world = idleWorld(1);
  world.run(2_000);
  const [replica] = world.core(world.awaitLeader()).replicasForTests;
  const scans = vi.spyOn((replica as Replica).state.retries, 'firstIdle');
  world.run(3_000);
  expect(scans).not.toHaveBeenCalled();
});

test.each([1_010, 1_130, 1_240])('a lease of %i ms in an idle partition ends within two ticks', (ttlMs) => {
  const world = idleWorld(1);
  const leader = world.awaitLeader();
  const endMs = world.nowMs + ttlMs;
  world.settle(world.call(leader, { kind: 'leaseGrant', lease: 'l', ttlMs, key: 'k' }));
  world.settle(world.call(leader, { ...set('k', 'v'), lease: 'l' } as Operation));
  world.run(endMs - 10 - world.nowMs);
  expect(valueOf(world.settle(world.call(leader, get('k', false))))).toBe('v');
  world.run(30);
  expect(valueOf(world.settle(world.call(leader, get('k', false))))).toBeNull();
});

test('a missed wake-up for a write is detected, and the next periodic upkeep commits the write', () => {
  const world = idleWorld(1);
  const leader = world.awaitLeader();
  const core = world.core(leader);
  for (const { nodeContext } of core.replicasForTests) vi.spyOn(nodeContext.schedule, 'markBusy').mockReturnValueOnce();
  const call = world.call(leader, set('k', 'v'));
  expect(() => world.run(2)).toThrow('a replica with work is marked busy');
  vi.spyOn(core, 'assertWorkIsScheduled').mockReturnValue();
  expect(world.settle(call, 260)).toMatchObject({ valid: true });
});

test('the leftover timeout of a finished call does not wake an idle node until that timeout is due', () => {
  const restsWith = (timeoutMs: number | null): number[] => {
    const world = new World({ nodeCount: 1, ticksIdleNodes: true, timing: { heartbeatTicks: 19 } });
    const node = world.awaitLeader();
    world.run(1_500);
    const list = { kind: 'list', prefix: '', after: '', limit: 1, keysOnly: true, consistent: true } as const;
    world.settle(world.call(node, list, { timeoutMs }));
    return Array.from({ length: 110 }, () => (world.run(10), world.core(node).idleTicks()));
  };
  const [without, pending] = [restsWith(null), restsWith(1_100)];
  expect(pending.slice(0, 90)).toEqual(without.slice(0, 90));
  expect([pending.at(-1), Math.min(2, without.at(-1) ?? 0)]).toEqual([1, 2]);
});
