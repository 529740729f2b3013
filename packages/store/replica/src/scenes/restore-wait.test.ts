import { partitionOf } from '@skerry/api';
import { nodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import type { StorageRecord } from '../ports/storage.ts';
import { isSplit, manyKeys } from '../testing/splits.ts';
import { get, set, valueOf, World, type WorldOptions } from '../testing/world.ts';

/* Nodes that start with `--restored` wait for all voters, and elect the newest copy of each partition. */

type Copies = Record<string, readonly StorageRecord[]>;

function started(options: WorldOptions = {}): World {
  const world = new World(options);
  for (let partition = 0; partition < (options.partitionCount ?? 1); partition++) world.awaitLeader(partition);
  world.run(300);
  return world;
}

function write(world: World, name: string, key: string): void {
  for (const value of ['old', 'new']) world.settle(world.call(name, set(key, value)));
  world.run(100);
}

function copiesOf(world: World, ...names: string[]): Copies {
  return Object.fromEntries(names.map((name) => [name, world.backup(name)]));
}

function putBack(world: World, copies: Copies): void {
  for (const name of world.names) if (world.isUp(name)) world.crash(name);
  for (const [name, copy] of Object.entries(copies)) world.restore(name, copy);
}

function startRestored(world: World, ...names: string[]): void {
  for (const name of names) world.start(name, { restoredAs: 70 + Number(name.slice(1)) });
  world.run(1_000);
}

/** Stops the region. Only the copy of n3 has the key `k`. */
function withNewestOnN3(options: WorldOptions = {}): World {
  const world = started(options);
  const older = copiesOf(world, 'n1', 'n2');
  write(world, 'n1', 'k');
  putBack(world, older);
  return world;
}

function expectRestored(world: World, keys = ['k']): void {
  world.run(1_000);
  for (const name of world.names.filter((one) => world.isUp(one))) {
    const { outdatedBy, historyConflict, differingPeers, restoreAwaits } = world.core(name).status;
    expect([outdatedBy, historyConflict, differingPeers, restoreAwaits], name).toEqual([null, null, [], []]);
    for (const key of keys) expect(valueOf(world.settle(world.call(name, get(key)))), `${key} on ${name}`).toBe('new');
  }
}

it('two older copies wait for the third, also after a restart without the flag, and then follow it', () => {
  const world = withNewestOnN3();
  startRestored(world, 'n1');
  expect(world.core('n1').status.restoreAwaits).toEqual(['n2', 'n3']);
  startRestored(world, 'n2');
  for (const name of ['n1', 'n2']) {
    world.crash(name);
    world.start(name);
  }
  world.run(1_000);
  expect([world.leader(), world.core('n1').status.restoreAwaits]).toEqual([null, ['n3']]);
  startRestored(world, 'n3');
  expectRestored(world);

  // The wait is over for good.
  for (const name of world.names) world.crash(name);
  for (const name of ['n1', 'n2']) world.start(name);
  expectRestored(world);
});

it('each partition elects its own newest copy', () => {
  const world = started({ partitionCount: 2 });
  const keys = [0, 1].map((partition) => manyKeys.find((key) => partitionOf(key, 2) === partition)!);
  const oldest = copiesOf(world, 'n3');
  world.passes = (from, to, message) =>
    message.kind !== 'raft' || ![from, to].includes(nodeId(message.partition === 0 ? 'n2' : 'n1'));
  world.run(1_000);
  for (const key of keys) write(world, 'n3', key);
  putBack(world, oldest);
  world.passes = () => true;
  startRestored(world, 'n3', 'n1', 'n2');
  expectRestored(world, keys);
});

it.each(['n1', 'n3'])('the newest copy is elected although %s starts without the flag', (name) => {
  const world = withNewestOnN3();
  world.start(name);
  startRestored(world, 'n2');
  expect(world.leader()).toBeNull();
  startRestored(world, name === 'n1' ? 'n3' : 'n1');
  expectRestored(world);
});

it('the wait names the node with the newest copy if that stops before its election', () => {
  const world = withNewestOnN3();
  world.passes = (_from, _to, { kind }) => kind !== 'raft';
  startRestored(world, 'n1', 'n2', 'n3');
  world.crash('n3');
  world.passes = () => true;
  world.run(1_000);
  expect([world.leader(), world.core('n1').status.restoreAwaits]).toEqual([null, ['n3']]);
  world.start('n3');
  expectRestored(world);
});

it('the voters of the newest copy count: not a removed voter, and not a learner', () => {
  const world = started({ nodeCount: 5 });
  const older = copiesOf(world, 'n1', 'n2');
  const urls = { peerUrl: 'ws://n4/peer', clientUrl: '', adminUrl: '' };
  const add = [{ node: nodeId('n4'), replica: null, learner: true, ...urls }];
  world.settle(world.call('n1', { kind: 'changeMembers', add, remove: [nodeId('n5')] }));
  world.run(1_000);
  write(world, 'n1', 'k');
  putBack(world, older);
  startRestored(world, 'n1', 'n2');
  expect(world.core('n1').status.restoreAwaits).toEqual(['n3', 'n4', 'n5']);
  startRestored(world, 'n3');
  expectRestored(world);
});

it('a voter that only the newest copy knows is awaited too', () => {
  const world = started({ nodeCount: 4, votersAtStart: 3 });
  const older = copiesOf(world, 'n1', 'n2');
  const urls = { peerUrl: 'ws://n4/peer', clientUrl: '', adminUrl: '' };
  const add = [{ node: nodeId('n4'), replica: null, learner: false, ...urls }];
  world.settle(world.call('n1', { kind: 'changeMembers', add, remove: [] }));
  world.run(1_000);
  const newer = copiesOf(world, 'n3');
  write(world, 'n1', 'k');
  putBack(world, { ...older, ...newer });
  startRestored(world, 'n1', 'n2', 'n3');
  expect([world.leader(), world.core('n1').status.restoreAwaits]).toEqual([null, ['n4']]);
  startRestored(world, 'n4');
  expectRestored(world);
});

it('a partition that only the newest copy has split off keeps its writes', () => {
  const world = started();
  const older = copiesOf(world, 'n1', 'n2');
  world.settle(world.call('n1', { kind: 'splitPartitions', count: 2 }));
  world.until(() => isSplit(world, 2));
  const key = manyKeys.find((one) => partitionOf(one, 2) === 1)!;
  write(world, 'n1', key);
  putBack(world, older);
  world.passes = (from, _to, message) => from !== 'n3' || message.kind !== 'raft' || message.partition === 0;
  startRestored(world, 'n1', 'n2', 'n3');
  expect(world.leader(1)).toBeNull();
  world.passes = () => true;
  expectRestored(world, [key]);
});

it('--sole-survivor ends the wait', () => {
  const world = withNewestOnN3();
  startRestored(world, 'n3');
  world.crash('n3');
  world.start('n3', { alone: true });
  expectRestored(world);
});

it('a node that starts with the flag in a working region follows its leader', () => {
  const world = started({ nodeCount: 5 });
  write(world, 'n1', 'k');
  for (const name of ['n4', 'n5']) world.crash(name);
  startRestored(world, 'n4');
  expectRestored(world);
});

it('I4: a copied directory helps to elect no leader that lacks an acknowledged write, however long it waits', () => {
  const world = started();
  const older = copiesOf(world, 'n2');
  world.crash('n3');
  write(world, 'n1', 'k');
  putBack(world, older);
  world.start('n2', { directoryId: 'copy' });
  world.start('n3');
  world.skip(60_000);
  world.run(2_000);
  world.crash('n2');
  world.start('n2', { directoryId: 'copy' });
  world.run(2_000);
  expect([world.leader(0), world.core('n2').status.restoreAwaits]).toEqual([null, ['n1']]);
  world.start('n1');
  expectRestored(world);
  // The directory is no longer a copy once it has caught up.
  world.crash('n1');
  world.crash('n2');
  world.start('n2', { directoryId: 'copy' });
  expectRestored(world);
});

it('a majority of copied directories elects a leader after a minute without the other voter', () => {
  const world = started();
  write(world, 'n1', 'k');
  putBack(world, copiesOf(world, 'n1', 'n2'));
  for (const name of ['n1', 'n2']) world.start(name, { directoryId: 'copy' });
  world.skip(55_000);
  world.run(2_000);
  expect(world.leader(0)).toBeNull();
  world.skip(5_000);
  expectRestored(world);
});
