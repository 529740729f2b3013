import { partitionOf } from '@skerry/api';
import { expect, it } from 'vitest';
import { k0, k1, k2, partitionCount, put, region, txn } from '../testing/spanning.ts';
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

it('a transaction that waits for a lost partition leaves the room of a nearly full disk to the others', () => {
  const world = region();
  world.storage('n1').reserveBytes = 1_024;
  world.settle(world.call('n1', txn([put(k0, 'first'), put(k1, 'first')])));
  world.passes = (_, __, message) => !('partition' in message && message.partition === 1);
  const waiting = world.call('n1', txn([put(k0, 'waits'), put(k1, 'waits')]));
  world.run(5_000);
  const other = txn([{ kind: 'get', key: keyBeside(k0) }, put(k2, 'v')]);
  expect(world.settle(world.call('n1', other))).toMatchObject({ kind: 'txn', succeeded: true });
  world.passes = () => true;
  expect(world.settle(waiting)).toMatchObject({ kind: 'txn', succeeded: true });
});

/** Another key in the same partition, which no lock covers. */
function keyBeside(key: string): string {
  for (let other = `${key}'`; ; other += "'")
    if (partitionOf(other, partitionCount) === partitionOf(key, partitionCount)) return other;
}
