import { expect, it } from 'vitest';
import { k1, region } from '../../testing/spanning.ts';
import { get, set, valueOf } from '../../testing/world.ts';

it('a restarted node does not read from its old replica of a partition that has moved away', () => {
  const world = region({ replication: 1 });
  world.settle(world.call('n1', set(k1, 'old')));
  // Drop the requests to leave, so that a departing node keeps its replica.
  world.passes = (_, __, message) => message.kind !== 'leave';
  const voters = (): readonly string[] => world.core(world.leader(1) ?? 'n1').status.node().partitions[1]?.voters ?? [];
  world.until(() => world.leader(1) !== null && voters().length === 1, 60_000);
  world.run(1_500);
  const left = world.names.find((name) => !voters().includes(name))!;
  expect(world.core(left).replicasForTests[1]!.hasState).toBe(true);
  world.settle(world.call(left, set(k1, 'new', false)));
  world.crash(left);
  world.start(left);
  expect(valueOf(world.settle(world.call(left, get(k1, false))))).toBe('new');
});
