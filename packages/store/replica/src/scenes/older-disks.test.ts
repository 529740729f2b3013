import { nodeId, replicaId, type NodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import type { StorageRecord } from '../ports/storage.ts';
import { get, set, valueOf, World, type WorldOptions } from '../testing/world.ts';

/* I28: a node that returns with an older copy of its data directory leaves the region until it is rebuilt. */

function write(world: World, name: string, count: number): void {
  for (let i = 0; i < count; i++) world.settle(world.call(name, set(`k${i}`, 'new')));
  world.run(300);
}

function lead(world: World, name: string, partition = 0): void {
  if (world.awaitLeader(partition) !== name)
    world.settle(world.call(world.awaitLeader(partition), { kind: 'transferLeadership', partition, to: nodeId(name) }));
  world.run(300);
}

/** n1 leads all partitions. Returns a copy of n3's disk, after which n3 acknowledges more writes and crashes. */
function afterCopy(options: WorldOptions = {}): { world: World; copy: readonly StorageRecord[] } {
  const world = new World(options);
  for (let partition = 0; partition < (options.partitionCount ?? 1); partition++) lead(world, 'n1', partition);
  const copy = world.backup('n3');
  write(world, 'n1', 20);
  world.crash('n3');
  return { world, copy };
}

function returnWith(world: World, name: string, copy: readonly StorageRecord[]): NodeId | null {
  world.restore(name, copy);
  world.start(name);
  world.run(500);
  return world.core(name).status.outdatedBy;
}

it('a follower with an older disk sends nothing, also after a restart under a leader that cannot tell, until it is rebuilt', () => {
  const { world, copy } = afterCopy();
  expect(returnWith(world, 'n3', copy)).toBe('n1');
  const senders = new Set<string>();
  world.passes = (from) => senders.add(from).size > 0;
  for (const name of ['n3', 'n1']) world.crash(name);
  world.start('n3');
  world.run(2_000);
  expect([world.core('n3').status.outdatedBy, world.leader(), [...senders]]).toEqual(['n1', null, ['n2']]);

  world.start('n1');
  world.wipe('n3');
  const urls = { peerUrl: 'ws://n3/peer', clientUrl: '', adminUrl: '' };
  const add = [{ node: nodeId('n3'), replica: replicaId(103), learner: false, ...urls }];
  expect(world.settle(world.call('n2', { kind: 'changeMembers', add, remove: [] }))).toEqual({ kind: 'done' });
  world.run(1_000);
  world.start('n3', { join: true });
  expect(world.settle(world.call('n3', get('k19')))).toMatchObject({ valid: true });
  expect(world.core('n3').status.outdatedBy).toBeNull();
});

it('an older disk is detected although the leader has compacted the entries that it lacks', () => {
  const { world, copy } = afterCopy({ limits: { logKeepEntries: 4 } });
  write(world, 'n1', 20);
  expect(returnWith(world, 'n3', copy)).toBe('n1');
});

it('a node leaves all partitions if the leader of only one can show that its disk is older', () => {
  const { world, copy } = afterCopy({ partitionCount: 2 });
  lead(world, 'n2', 0);
  expect(returnWith(world, 'n3', copy)).toBe('n1');
  world.crash('n1');
  world.run(2_000);
  expect([world.leader(0), world.leader(1)]).toEqual([null, null]);
});

it('a node with an older disk catches up under a leader to which it has acknowledged nothing, and reuses no write ID', () => {
  const world = new World();
  lead(world, 'n1');
  const copy = world.backup('n3');
  world.settle(world.call('n3', set('before', 'v', false)));
  world.run(300);
  world.crash('n3');
  lead(world, 'n2');
  expect(returnWith(world, 'n3', copy)).toBeNull();
  world.settle(world.call('n3', set('after', 'v', false)));
  world.run(300);
  for (const key of ['before', 'after'])
    expect(world.settle(world.call('n3', get(key)))).toMatchObject({ value: expect.any(Uint8Array) });
});

it('a write that reaches an older disk before its peers do does not reuse the ID of an earlier write', () => {
  for (const isPromoted of [true, false]) {
    const world = new World();
    lead(world, 'n1');
    const copy = world.backup('n3');
    world.passes = (_from, _to, { kind }) => isPromoted || !kind.startsWith('raft');
    world.settle(world.call('n3', set('before', 'v', false)));
    world.run(2_000);
    world.crash('n3');
    if (isPromoted) lead(world, 'n2');
    world.restore('n3', copy);
    world.start('n3');
    const startMs = world.nowMs;
    expect(world.settle(world.call('n3', set('after', 'v', false)))).toMatchObject({ valid: true });
    expect(world.nowMs - startMs).toBeLessThan(100);
    world.passes = () => true;
    world.run(5_000);
    for (const key of ['before', 'after'])
      expect(valueOf(world.settle(world.call('n1', get(key)))), `${key}, promoted: ${isPromoted}`).toBe('v');
  }
});

it('a node that starts alone takes quorum-less writes within their deadline, and at once after half a second', () => {
  const world = new World();
  lead(world, 'n1');
  for (const name of world.names) world.crash(name);
  world.start('n3');
  const writeMs = (options = {}): number => {
    const startMs = world.nowMs;
    expect(world.settle(world.call('n3', set('k', 'v', false), options))).toMatchObject({ valid: true });
    return world.nowMs - startMs;
  };
  expect(writeMs({ timeoutMs: 200 })).toBeLessThan(100);
  expect(writeMs()).toBeLessThan(550);
  expect(writeMs()).toBeLessThan(20);
});

it('a disk that is older than its replica of a partition is detected', () => {
  const world = new World({ nodeCount: 4, partitionCount: 4, replication: 3 });
  world.run(6_000);
  const statusOf = (name: string) => world.core(name).status.node().partitions;
  const name = world.names.find((one) => statusOf(one).some(({ role }) => role === 'elsewhere'))!;
  const copy = world.backup(name);
  const [removed, ...others] = world.names.filter((one) => one !== name) as [NodeId, NodeId, NodeId];
  const { partition } = statusOf(name).find(({ role }) => role === 'elsewhere')!;
  world.settle(world.call(name, { kind: 'changeMembers', add: [], remove: [removed] }));
  world.crash(removed);
  lead(world, others[0], partition);
  world.crash(name);
  // Only the leader of the forgotten partition reaches the node.
  world.passes = (_, to, message) =>
    to !== name || (message.kind !== 'raft' && message.kind !== 'raftOf') || message.partition === partition;
  expect(returnWith(world, name, copy)).toBeNull();
  world.run(5_000);
  expect(world.core(name).status.outdatedBy).not.toBeNull();
});

it('an older disk can continue the region as its sole survivor', () => {
  const { world, copy } = afterCopy();
  expect(returnWith(world, 'n3', copy)).toBe('n1');
  for (const name of world.names) world.crash(name);
  world.start('n3', { alone: true });
  const remove = [nodeId('n1'), nodeId('n2')];
  expect(world.settle(world.call('n3', { kind: 'changeMembers', add: [], remove }))).toEqual({ kind: 'done' });
  world.crash('n3');
  world.start('n3');
  expect(world.core('n3').status.outdatedBy).toBeNull();
});
