import { describe, expect, it } from 'vitest';
import { k1, partitionCount, region } from '../testing/spanning.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

describe('on slow links (I15)', () => {
  it.each([45, 500])('every node reads and writes with %i ms each way', (delayMs) => {
    const world = new World();
    world.delayMs = () => delayMs;
    for (const name of world.names) {
      expect(world.settle(world.call(name, set('k', name)), 30_000)).toMatchObject({ outcome: 'applied' });
      expect(valueOf(world.settle(world.call(name, get('k'))))).toBe(name);
    }
  });

  it('a read takes one round, however far its node is from the leader', () => {
    const world = new World();
    const leader = world.awaitLeader();
    const far = world.names.find((name) => name !== leader)!;
    world.settle(world.call(far, set('k', 'v')));
    // Only the responses are slow, so the follower has no reason to doubt its leader.
    world.delayMs = (from) => (from === far ? 700 : 1);
    expect(valueOf(world.settle(world.call(far, get('k')), 750))).toBe('v');
  });

  it('a read completes although its first request to the leader is lost', () => {
    const world = new World();
    const leader = world.awaitLeader();
    const follower = world.names.find((name) => name !== leader)!;
    world.settle(world.call(follower, set('k', 'v')));
    let requests = 0;
    world.passes = (_, __, said) => said.kind !== 'raft' || said.message.kind !== 'readIndex' || ++requests > 1;
    expect(valueOf(world.settle(world.call(follower, get('k')), 300))).toBe('v');
  });

  it('a leader is elected although two syncs take longer than an election timeout', () => {
    const world = new World();
    world.syncEveryMs = 600;
    expect(world.settle(world.call('n1', set('k', 'v')), 30_000)).toMatchObject({ outcome: 'applied' });
  });

  it('a pause of the followers does not slow down the next failover', () => {
    const world = new World();
    const leader = world.awaitLeader();
    const followers = world.names.filter((name) => name !== leader);
    world.run(2_500);
    world.pause(followers[0]!);
    world.run(4_000);
    world.resume(followers[0]!);
    world.run(20);
    world.isolate(leader);
    world.until(() => followers.some((name) => name === world.leader()), 900);
  });

  it('a node that does not host a partition can read from it, and no member is declared dead', () => {
    const world = region({ nodeCount: 4, replication: 3 });
    const isAway = (name: string): boolean => world.core(name).status.node().partitions[1]?.role === 'elsewhere';
    world.until(() => world.names.some(isAway));
    const outsider = world.names.find(isAway)!;
    world.settle(world.call(outsider, set(k1, 'v')));
    world.delayMs = () => 600;
    world.run(10_000);
    for (let partition = 0; partition < partitionCount; partition++) world.awaitLeader(partition);
    const call = world.call(outsider, get(k1));
    world.until(() => {
      for (const name of world.names)
        if (world.core(name).status.node().peers.length < 3) throw new Error(`${name} lost a peer`);
      return call.answer !== undefined;
    });
    expect(valueOf(call.answer)).toBe('v');
  });
});
