import { partitionOf } from '@skerry/api';
import { expect, test } from 'vitest';
import { set, World } from '../../testing/world.ts';

test('a node notices the consistent writes of other nodes, by partition, but not its own or quorum-less ones', () => {
  const world = new World({ partitionCount: 2 });
  for (const partition of [0, 1]) world.awaitLeader(partition);
  const [first, second] = [0, 1].map((id) => ['a', 'b', 'c', 'd'].find((key) => partitionOf(key, 2) === id));
  world.settle(world.call('n1', set(first!, 'v')));
  world.settle(world.call('n1', set(second!, 'v', false)));
  world.run(100);
  const noticed = (node: string) => [0, 1, null].map((id) => world.core(node).status.msSinceOtherWriter(id) < 1_000);
  expect(noticed('n1')).toEqual([false, false, false]);
  expect(noticed('n2')).toEqual([true, false, true]);
  world.run(1_000);
  expect(noticed('n2')).toEqual([false, false, false]);
});
