import { partitionOf } from '@skerry/api';
import { nodeId, replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import { get, set, valueOf, World, type WorldOptions } from '../testing/world.ts';

/* I36: a node whose committed entries conflict with the majority's stands aside with its data, and the majority continues. */

interface Fork extends WorldOptions {
  /** The writes that only n1 keeps. */
  readonly lost?: number;
  /** The writes of the majority without n1. */
  readonly further?: number;
  /** How often n1 is elected after the copy of n2. After one election, both histories continue in the same term. */
  readonly elections?: number;
}

const keyOf = (name: string, i: number, partitionCount = 1): string => {
  for (let n = 0; ; n++)
    if (partitionOf(`${name}${i}-${n}`, partitionCount) === partitionCount - 1) return `${name}${i}-${n}`;
};

function lead(world: World, name: string, partition = 0): void {
  const leader = world.awaitLeader(partition);
  if (leader !== name) world.settle(world.call(leader, { kind: 'transferLeadership', partition, to: nodeId(name) }));
  world.run(30);
}

/** n1 and n2, and n4 of five nodes, commit writes to the last partition. n1 and n4 stop, and n2 returns with an older disk. */
function fork({ lost = 20, further = 3, elections = 0, ...options }: Fork): World {
  const world = new World(options);
  const { partitionCount = 1 } = options;
  for (let partition = 0; partition < partitionCount; partition++) lead(world, 'n1', partition);
  world.run(300);
  const copy = world.backup('n2');
  const lagging = world.names.filter((name) => name === 'n3' || name === 'n5');
  for (const name of lagging) world.crash(name);
  for (let i = 0; i < elections; i++) {
    world.crash('n2');
    world.until(() => world.leader() === null);
    world.passes = (from, _, message) => from === 'n1' || message.kind !== 'raft' || message.message.kind !== 'preVote';
    world.start('n2');
    world.awaitLeader();
    world.passes = () => true;
  }
  for (let i = 0; i < lost; i++) world.settle(world.call('n1', set(keyOf('lost', i, partitionCount), 'v')));
  if (options.limits !== undefined) world.run(600);
  for (const name of world.names) if (world.isUp(name)) world.crash(name);
  world.restore('n2', copy);
  for (const name of ['n2', ...lagging]) world.start(name);
  for (let partition = 0; partition < partitionCount; partition++) world.awaitLeader(partition);
  for (let i = 0; i < further; i++) world.settle(world.call('n2', set(keyOf('new', i, partitionCount), 'v')));
  world.run(options.limits === undefined ? 30 : 600);
  return world;
}

function standingAside(world: World): string[] {
  return world.names.filter((name) => world.isUp(name) && world.core(name).status.historyConflict !== null);
}

const partitionOn = (world: World, name: string, partition = 0) => world.core(name).replicasForTests[partition]!;

/** Restarts n1, as its server does, and expects all the writes that it had acknowledged and none of the others. */
function expectIntact(world: World, { lost = 20, partitionCount = 1 }: Fork): void {
  world.crash('n1');
  world.start('n1');
  world.run(50);
  const { values } = partitionOn(world, 'n1', partitionCount - 1).state;
  const has = (key: string): boolean => values.read(key) !== null;
  expect(Array.from({ length: lost }, (_, i) => keyOf('lost', i, partitionCount)).filter((key) => !has(key))).toEqual(
    [],
  );
  expect(has(keyOf('new', 0, partitionCount))).toBe(false);
}

function expectMajorityContinues(world: World, { further = 3, partitionCount = 1 }: Fork): void {
  expect(world.names.filter((name) => world.isUp(name) && world.core(name).status.outdatedBy !== null)).toEqual([]);
  expect(world.settle(world.call('n3', set('after', 'v')))).toMatchObject({ outcome: 'applied' });
  if (further > 0)
    expect(valueOf(world.settle(world.call('n2', get(keyOf('new', further - 1, partitionCount)))))).toBe('v');
}

const shortLog = { limits: { logKeepEntries: 8 } };

it.each<[string, Fork]>([
  ['has written more', { further: 60 }],
  ['has written less', {}],
  ['has written nothing', { further: 0 }],
  ['has written more in the same term', { elections: 1, further: 30 }],
  ['has written less in the same term', { elections: 1 }],
  ['has written as much in the same term', { elections: 1, lost: 4 }],
  ['has a lower term', { elections: 3 }],
  ['has a lower term, and the node has compacted the conflict', { elections: 3, ...shortLog }],
  ['has a higher term, and the node has compacted the conflict', shortLog],
  ['would send a snapshot', { further: 22, ...shortLog }],
  ['differs in one of three partitions', { partitionCount: 3 }],
])('a returning node stands aside with its data, and disturbs no leader, if the majority %s', (_, options) => {
  const world = fork(options);
  const partition = (options.partitionCount ?? 1) - 1;
  const { currentTerm } = partitionOn(world, 'n2', partition);
  world.start('n1');
  world.run(1_500);
  expect(standingAside(world)).toEqual(['n1']);
  expect(world.core('n1').status.historyConflict).toMatchObject([{ partition, leader: world.leader(partition) }]);
  expect(partitionOn(world, 'n2', partition).currentTerm).toBe(currentTerm);
  expectMajorityContinues(world, options);
  expectIntact(world, options);
});

it('two of five nodes stand aside, although they agree with each other', () => {
  const world = fork({ nodeCount: 5, elections: 2 });
  for (const name of ['n1', 'n4']) world.start(name);
  world.run(1_500);
  expect(standingAside(world)).toEqual(['n1', 'n4']);
  expectMajorityContinues(world, {});
});

it('two nodes that differ elect neither, until a third one shows which side has the majority', () => {
  const world = fork({ elections: 3 });
  for (const name of ['n2', 'n3']) world.crash(name);
  for (const name of ['n1', 'n2']) world.start(name);
  world.run(2_000);
  expect([world.leader(), standingAside(world), world.core('n2').status.differingPeers]).toEqual([null, [], ['n1']]);
  world.start('n3');
  world.run(2_000);
  expect(standingAside(world)).toEqual(['n1']);
  expectMajorityContinues(world, {});
});

it('a node that stands aside sends nothing after a restart, and a rebuild brings it back', () => {
  const world = fork({});
  world.start('n1');
  world.run(1_500);
  world.crash('n1');
  const senders = new Set<string>();
  world.passes = (from) => senders.add(from).size > 0;
  world.start('n1');
  world.run(500);
  expect([standingAside(world), senders.has('n1')]).toEqual([['n1'], false]);
  expect(world.core('n1').status.node().partitions).toMatchObject([{ role: 'conflicting' }]);

  world.wipe('n1');
  const urls = { peerUrl: 'ws://n1/peer', clientUrl: '', adminUrl: '' };
  const add = [{ node: nodeId('n1'), replica: replicaId(101), learner: false, ...urls }];
  expect(world.settle(world.call('n2', { kind: 'changeMembers', add, remove: [] }))).toEqual({ kind: 'done' });
  world.run(500);
  world.start('n1', { join: true });
  expect(valueOf(world.settle(world.call('n1', get(keyOf('new', 0)))))).toBe('v');
});

it('a node that stands aside can continue its own history as the sole survivor', () => {
  const world = fork({});
  world.start('n1');
  world.run(1_500);
  for (const name of world.names) world.crash(name);
  world.start('n1', { alone: true });
  expect(valueOf(world.settle(world.call('n1', get(keyOf('lost', 19)))))).toBe('v');
});
