import { nodeId, replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import { get, set, valueOf, World } from '../testing/world.ts';

/**
 * n2 loses its disk. During its removal from the members, n3 loses its disk too, and the operator restarts n1 as the
 * sole survivor.
 */
it('a sole voter becomes leader although its log ends with an uncommitted membership change', () => {
  const world = new World();
  expect(world.awaitLeader()).toBe('n1');
  world.settle(world.call('n1', set('k', 'v')));
  world.run(200);
  world.crash('n2');
  let isChanging = false;
  world.passes = (_, __, message) => {
    if (message.kind === 'raft' && message.message.kind === 'append')
      isChanging ||= message.message.entries.some(({ kind }) => kind === 'config');
    return !isChanging;
  };
  world.call('n1', { kind: 'changeMembers', add: [], remove: [nodeId('n2')] });
  world.until(() => isChanging);
  const write = world.call('n1', set('k', 'later'));
  world.run(5);
  expect(write.answer).toBe(undefined);

  for (const name of ['n1', 'n3']) world.crash(name);
  world.start('n1', { alone: true });
  expect(valueOf(world.settle(world.call('n1', get('k'))))).toBe('later');
  expect(world.core('n1').status.node().partitions[0]).toMatchObject({ role: 'leader', voters: ['n1'] });
  world.crash('n1');
  world.start('n1');
  expect(valueOf(world.settle(world.call('n1', get('k'))))).toBe('later');
});

it('a split keeps the members that have joined a sole survivor which still runs with its flag', () => {
  const world = new World();
  world.settle(world.call(world.awaitLeader(), set('k', 'v')));
  world.run(500);
  for (const name of ['n1', 'n2', 'n3']) world.crash(name);
  world.start('n1', { alone: true });
  world.settle(world.call('n1', { kind: 'changeMembers', add: [], remove: [nodeId('n2'), nodeId('n3')] }));
  world.wipe('n2');
  world.start('n2', { join: true });
  const urls = { peerUrl: 'ws://n2/peer', clientUrl: 'ws://n2/client', adminUrl: 'http://n2/admin' };
  const add = [{ node: nodeId('n2'), replica: replicaId(102), learner: false, ...urls }];
  expect(world.settle(world.call('n1', { kind: 'changeMembers', add, remove: [] }))).toEqual({ kind: 'done' });
  world.until(() => world.core('n1').status.node().partitions[0]?.voters.length === 2);

  world.call('n1', { kind: 'splitPartitions', count: 2 });
  const votersOfChild = (): readonly string[] => world.core('n1').status.node().partitions[1]?.voters ?? [];
  world.until(() => votersOfChild().length > 0);
  expect(votersOfChild()).toEqual(['n1', 'n2']);
});

it('a transfer of leadership is refused immediately if the partition has no other voter', () => {
  const world = new World({ nodeCount: 1 });
  world.awaitLeader();
  const answer = world.settle(world.call('n1', { kind: 'transferLeadership', partition: null, to: null }), 100);
  expect(answer).toMatchObject({ code: 'BAD_REQUEST', detail: expect.stringContaining('only one voter') });
});
