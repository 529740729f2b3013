import type { Answer, MemberSpec } from '@skerry/api';
import { nodeId, replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import type { MemberChange } from '../members/quorum-guard.ts';
import { set, World, type WorldOptions } from '../testing/world.ts';

const done = { kind: 'done' };
const [n1, n2, n3] = [nodeId('n1'), nodeId('n2'), nodeId('n3')];

function started(options: WorldOptions = {}): World {
  const world = new World(options);
  world.run(options.replication === undefined ? 1_500 : 6_000);
  return world;
}

function specOf(name: string, fields: Partial<MemberSpec> = {}): MemberSpec {
  const urls = { peerUrl: `ws://${name}/peer`, clientUrl: '', adminUrl: '' };
  return { node: nodeId(name), replica: null, learner: false, ...urls, ...fields };
}

function change(world: World, fields: Partial<MemberChange>, limitMs = 1_100): Answer {
  return world.settle(world.call('n1', { kind: 'changeMembers', add: [], remove: [], ...fields }), limitMs);
}

function refusal(text: string): object {
  return { kind: 'error', code: 'BAD_REQUEST', detail: expect.stringContaining(text) as unknown };
}

it.each([
  ['removal', { remove: [n2] }],
  ['replacement', { remove: [n2], add: [specOf('n4')] }],
  ['new data directory', { add: [specOf('n2', { replica: replicaId(102) })] }],
  ['demotion', { add: [specOf('n2', { learner: true })] }],
])('with one of three nodes down, the %s of another is refused, and the region keeps its quorum', (_, fields) => {
  const world = started();
  world.crash('n3');
  expect(change(world, fields)).toEqual(
    refusal('partition 0 without a quorum: of its remaining voters (n1, n3), n3 is down'),
  );
  expect(world.settle(world.call('n1', set('k', 'v')))).toMatchObject({ outcome: 'applied' });
});

it('a paused node counts as down, although its connections are open', () => {
  const world = started();
  world.pause('n3');
  expect(change(world, { remove: [n2] })).toEqual(refusal('n3 is down'));
});

it('the node that is down can be removed, and a node can be added', () => {
  const world = started();
  world.crash('n3');
  expect(change(world, { add: [specOf('n4')] })).toEqual(done);
  expect(change(world, { remove: [n3] })).toEqual(done);
});

it('a forced removal completes when the node that was down returns', () => {
  const world = started();
  world.crash('n3');
  const call = world.call('n1', { kind: 'changeMembers', add: [], remove: [n2], force: true });
  world.run(2_000);
  world.start('n3');
  expect(world.settle(call)).toEqual(done);
});

it('without a quorum, a removal is refused instead of waiting', () => {
  const world = started();
  for (const name of [n2, n3]) world.crash(name);
  expect(change(world, { remove: [n3] })).toEqual(refusal('of its voters (n1, n2, n3), n2, n3 are down'));
});

it('the only voter cannot be replaced in one change', () => {
  const world = started({ nodeCount: 2, votersAtStart: 1 });
  expect(change(world, { remove: [n1], add: [specOf('n2')] })).toEqual(refusal('Add the new node first'));
});

it('with a replication factor, a removal is refused for a partition that the receiving node does not host', () => {
  const world = started({ nodeCount: 5, partitionCount: 8, replication: 3 });
  const { partitions } = world.core('n1').status.node();
  const [down, removed] = partitions.find(({ role }) => role === 'elsewhere')!.voters;
  world.crash(down!);
  const answer = change(world, { remove: [removed!] });
  expect(answer).toEqual(refusal(`${down} is down`));
  expect(answer).not.toEqual(refusal('partition 0'));
});

it('with one replica per partition, a live node is drained, and a node that is down can only be rebuilt', () => {
  const world = started({ nodeCount: 4, partitionCount: 8, replication: 1 });
  expect(change(world, { remove: [n2] }, 10_000)).toEqual(done);
  world.crash('n3');
  expect(change(world, { remove: [n3] })).toEqual(refusal('of its voters (n3), n3 is down'));
  expect(change(world, { add: [specOf('n3', { replica: replicaId(103) })] }, 3_000)).toEqual(done);
});
