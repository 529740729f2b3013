import { nodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { logIndex, term } from './index.ts';
import { Group } from './testing/group.ts';
import { testTicks } from './testing/test-node.ts';

describe('read index (thesis 6.4)', () => {
  it('all reads that are requested between two takeOutput() calls share one heartbeat round', () => {
    const group = new Group();
    const leader = group.elect('a');
    for (let context = 0; context < 50; context++) leader.raft.readIndex(context);
    leader.run();
    expect(leader.outbox.map((message) => message.kind)).toEqual(['heartbeat', 'heartbeat']);
    group.settle();
    expect(leader.readStates).toEqual(Array.from({ length: 50 }, (_, context) => ({ context, index: 1 })));
  });

  it('a follower forwards all reads that are requested between two takeOutput() calls in one message', () => {
    const group = new Group();
    group.elect('a');
    const follower = group.node('b');
    for (let context = 0; context < 50; context++) follower.raft.readIndex(context);
    follower.run();
    expect(follower.outbox.map((message) => message.kind)).toEqual(['readIndex']);
    group.settle();
    expect(follower.readStates).toHaveLength(50);
  });

  it('a leader completes no read before it has committed an entry in its term', () => {
    const group = new Group();
    group.drop = (message) => message.kind === 'append';
    const leader = group.elect('a');
    leader.raft.readIndex(1);
    group.settle();
    expect(leader.readStates).toEqual([]);
    group.heal();
    group.tick(3);
    expect(leader.readStates).toEqual([{ context: 1, index: 1 }]);
  });

  it('a deposed leader completes no read, and fails its reads when it learns of the new term', () => {
    const group = new Group();
    const old = group.elect('a');
    group.isolate('a');
    group.tick(2 * testTicks.electionTicksMax, ['b', 'c']);
    expect(group.leader()?.id).not.toBe('a');
    old.raft.readIndex(1);
    group.settle();
    expect(old.raft.status().role).toBe('leader');
    expect(old.readStates).toEqual([]);
    group.heal();
    group.tick(3);
    expect(old.readStates).toEqual([{ context: 1, index: null }]);
  });

  it('a round whose heartbeats are lost is retried with the next heartbeat', () => {
    const group = new Group();
    const leader = group.elect('a');
    group.isolate('a');
    leader.raft.readIndex(1);
    group.settle();
    group.heal();
    group.tick(testTicks.heartbeatTicks);
    expect(leader.readStates).toEqual([{ context: 1, index: 1 }]);
  });

  it('a single-node group completes a read immediately', () => {
    const group = new Group({ voters: ['a'] });
    const node = group.elect('a');
    node.raft.readIndex(1);
    node.run();
    expect(node.readStates).toEqual([{ context: 1, index: 1 }]);
  });

  it('a read fails immediately if no leader is known', () => {
    const node = new Group().node('a');
    node.raft.readIndex(1);
    node.run();
    expect(node.readStates).toEqual([{ context: 1, index: null }]);
  });

  it('forwarded reads whose requests are lost wait, and one repeated request completes them all', () => {
    const group = new Group();
    group.elect('a');
    group.drop = (message) => message.kind === 'readIndex';
    const follower = group.node('b');
    for (const context of [1, 2]) {
      follower.raft.readIndex(context);
      group.settle();
    }
    group.tick(2 * testTicks.electionTicksMax);
    expect(follower.readStates).toEqual([]);
    group.heal();
    group.tick(3 * testTicks.heartbeatTicks);
    expect(follower.readStates).toEqual([1, 2].map((context) => ({ context, index: 1 })));
  });

  it('the response to a forwarded read does not complete a later one', () => {
    const group = new Group();
    group.elect('a');
    const follower = group.node('b');
    let requests = 0;
    group.drop = (message) => message.kind === 'readIndex' && ++requests > 1;
    for (const context of [1, 2]) {
      follower.raft.readIndex(context);
      follower.run();
    }
    group.settle();
    expect(follower.readStates).toEqual([{ context: 1, index: 1 }]);
  });

  it('a learner can request a read index', () => {
    const group = new Group({ learners: ['l'] });
    group.elect('a');
    group.node('l').raft.readIndex(4);
    group.settle();
    expect(group.node('l').readStates).toEqual([{ context: 4, index: 1 }]);
  });

  it('a heartbeat response from an older round does not confirm a newer round', () => {
    const group = new Group();
    const leader = group.elect('a');
    leader.raft.readIndex(1);
    leader.run();
    leader.raft.readIndex(2);
    leader.run();
    leader.raft.step({ kind: 'heartbeatResponse', from: nodeId('b'), to: leader.id, term: term(1), round: 1 });
    leader.run();
    expect(leader.readStates).toEqual([{ context: 1, index: logIndex(1) }]);
  });
});
