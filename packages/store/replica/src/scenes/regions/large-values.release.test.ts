import { expect, it } from 'vitest';
import { largeSet, World } from '../../testing/world.ts';

it('a region commits 200 pending writes of 512 KiB without losing its leader, and logs each once', () => {
  const world = new World();
  world.awaitLeader();
  world.crash('n2');
  world.crash('n3');
  for (let i = 0; i < 200; i++) world.settle(world.call('n1', largeSet(`k${i}`, false)));
  world.start('n2');
  world.start('n3');
  world.until(() => world.core('n1').status.node().partitions[0]?.pending === 0, 20_000, 'promotion of all');
  const { term, lastIndex } = world.core('n1').status.node().partitions[0] as { term: number; lastIndex: number };
  expect(term).toBeLessThan(6);
  expect(lastIndex).toBeLessThan(260);
  expect(world.core('n1').status.metrics()['receipts_settled_total']).toBe(200);
});

it('a follower accepts 100 concurrent consistent writes of 512 KiB', () => {
  const world = new World();
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader) as string;
  const calls = Array.from({ length: 100 }, (_, i) => world.call(follower, largeSet(`k${i}`, true)));
  world.until(() => calls.every((call) => call.answer !== undefined), 20_000, 'all answers');
  for (const call of calls) expect(call.answer).toMatchObject({ outcome: 'applied' });
  expect(world.core(leader).status.metrics()['raft_log_bytes']).toBeLessThan(60 * 1_024 * 1_024);
});
