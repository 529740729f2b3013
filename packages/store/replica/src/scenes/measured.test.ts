import { expect, it } from 'vitest';
import { set, World } from '../testing/world.ts';

it("a leader's metrics count the elections that it won and the commit latency of its entries", () => {
  const world = new World();
  const leader = world.awaitLeader();
  for (let i = 0; i < 5; i++) world.settle(world.call(leader, set('k', String(i))));
  const countOf = (name: string): number => world.core(name).status.commitLatency.read().upTo.at(-1)?.[1] ?? 0;
  expect(countOf(leader)).toBeGreaterThanOrEqual(5);
  expect(world.core(leader).status.metrics()).toMatchObject({ elections_won_total: 1 });
  for (const name of world.names.filter((name) => name !== leader)) {
    expect(countOf(name)).toBe(0);
    expect(world.core(name).status.metrics()).toMatchObject({ elections_won_total: 0 });
  }
});
