import { expect, it } from 'vitest';
import { get, set, valueOf, World } from '../testing/world.ts';

it('a consistent read that reached a node with a full disk completes after that node has become the leader', () => {
  const world = new World();
  expect(world.awaitLeader()).toBe('n1');
  world.crash('n3');
  world.settle(world.call('n1', set('k', 'v')));
  world.crash('n1');
  world.setStorageFull('n2', true);
  const read = world.call('n2', get('k'));
  world.run(100);
  world.setStorageFull('n2', false);
  // n3 lacks the write, so only n2 can win the election.
  world.start('n3');
  expect(valueOf(world.settle(read))).toBe('v');
});

it('a leader accepts writes again although it missed the message that the disks of its followers have space', () => {
  const world = new World();
  expect(world.awaitLeader()).toBe('n1');
  for (const name of ['n2', 'n3']) world.setStorageFull(name, true);
  world.run(100);
  world.passes = (_, __, { kind }) => kind !== 'peerState';
  for (const name of ['n2', 'n3']) world.setStorageFull(name, false);
  world.run(100);
  const write = () => world.settle(world.call('n1', set('k', 'v')));
  expect(write()).toMatchObject({ kind: 'error', code: 'STORAGE_FULL' });
  world.passes = () => true;
  world.run(10_000);
  expect(write()).toMatchObject({ outcome: 'applied' });
});
