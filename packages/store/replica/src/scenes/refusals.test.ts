/* A refused request is repeated after a pause. A frame takes 1 ms here, so an immediate repeat sends 50 in 100 ms. */
import { describe, expect, it } from 'vitest';
import type { PeerMessage } from '../messages/peer-message.ts';
import { k1, k2, put, region, txn } from '../testing/spanning.ts';
import { get, set, World } from '../testing/world.ts';

/** Returns the times at which messages of this kind are sent from now on. */
function recordSends(world: World, kind: PeerMessage['kind']): number[] {
  const timesMs: number[] = [];
  world.passes = (_from, _to, message) => {
    if (message.kind === kind) timesMs.push(world.nowMs);
    return true;
  };
  return timesMs;
}

describe('a write that is forwarded to a leader that has restarted', () => {
  /** The follower has missed the end of the old process, as after a power failure. */
  function restartLeader(): { world: World; follower: string } {
    const world = new World();
    const leader = world.awaitLeader();
    world.run(100);
    const followers = world.names.filter((name) => name !== leader);
    for (const name of followers) {
      const core = world.core(name);
      const peerDown = core.peerDown.bind(core);
      core.peerDown = (node, _, now) => peerDown(node, false, now);
    }
    world.crash(leader);
    world.start(leader);
    return { world, follower: followers[0] as string };
  }

  it('is repeated with growing pauses, and goes to the next leader without one', () => {
    const { world, follower } = restartLeader();
    const refusals = recordSends(world, 'forwardRefused');
    const calls = ['a', 'b'].map((value) => world.call(follower, set('k', value)));
    world.awaitLeader();
    expect(refusals.length).toBeGreaterThan(1);
    expect(refusals.length).toBeLessThan(10);
    world.run(15);
    expect(calls.map(({ answer }) => answer)).toMatchObject([{ outcome: 'applied' }, { outcome: 'applied' }]);
  });

  it('is not applied if it times out during a pause', () => {
    const { world, follower } = restartLeader();
    const answer = world.settle(world.call(follower, set('k', 'v'), { timeoutMs: 55 }));
    expect(answer).toMatchObject({ timeout: true, outcome: 'notApplied' });
  });

  it('does not make a consistent read repeat its request more than once in a tick', () => {
    const { world, follower } = restartLeader();
    const refusals = recordSends(world, 'raft');
    world.call(follower, get('k'));
    world.run(100);
    expect(refusals.length).toBeLessThanOrEqual(24);
  });
});

it('a write that does not fit into the queue of the leader is repeated at least every 100 ms, but not much more often', () => {
  const world = new World({ limits: { queuedBytesMax: 1_000 } });
  const leader = world.awaitLeader();
  const refusals = recordSends(world, 'forwardRefused');
  world.call(world.names.find((name) => name !== leader) as string, set('k', 'v'.repeat(2_000)));
  world.run(2_000);
  expect(refusals.length).toBeGreaterThan(16);
  expect(refusals.length).toBeLessThan(25);
});

it('a transaction pauses between the reads that an overloaded replica refuses', () => {
  const world = region({ nodeCount: 3, replication: 1, limits: { requestsOpenMax: 1 } });
  const hostOf = (id: number): string[] =>
    world.names.filter((name) => world.core(name).replicasForTests[id]?.hasState);
  world.until(() => [1, 2].every((id) => hostOf(id).length === 1), 60_000);
  world.run(2_000);
  const [home = '', busy = ''] = [...hostOf(1), ...hostOf(2)];
  expect(home).not.toBe(busy);
  const positions = [{ origin: 77 as never, sequence: 1 }];
  const after = { partitions: [{ partition: 2, positions, dots: [] }], waitMs: null };
  const blocker = world.call(busy, get(k2, false), { after });
  const reads = recordSends(world, 'ask');
  const call = world.call(home, txn([put(k1, 'v'), put(k2, 'v')]));
  world.run(500);
  expect([call.answer, reads.length > 1, reads.length < 10]).toEqual([undefined, true, true]);
  world.cancel(busy, blocker);
  expect(world.settle(call, 200)).toMatchObject({ outcome: 'applied' });
});
