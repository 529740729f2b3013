import { expect, it } from 'vitest';
import { set, World } from '../testing/world.ts';

/** The log entries of one second with 1,000 writes, in which the leader is paused whenever `isThrottled`. */
function entriesPerSecond(isThrottled: (elapsedMs: number) => boolean): number {
  const world = new World();
  const leader = world.awaitLeader();
  world.run(1_000);
  world.slowSyncMs = () => 30;
  const startMs = world.nowMs;
  world.isThrottled = (name) => name === leader && isThrottled(world.nowMs - startMs);
  const writeForOneSecond = (): number => {
    for (let count = 0; count < 1_000; count++) {
      world.call(leader, set(`k${count}`, 'v'));
      world.run(1);
    }
    return world.core(leader).replicasForTests[0]!.log.lastIndex();
  };
  const before = writeForOneSecond();
  return writeForOneSecond() - before;
}

it('a leader that is short of CPU time collects concurrent writes into fewer entries', () => {
  expect(entriesPerSecond((elapsedMs) => elapsedMs % 20 >= 10)).toBeLessThan(30);
});

it.each([
  ['a slow disk', () => false],
  ['a single pause', (elapsedMs: number) => elapsedMs > 850 && elapsedMs < 980],
])('%s does not make writes wait longer for their entry', (_, isThrottled) => {
  expect(entriesPerSecond(isThrottled)).toBeGreaterThan(95);
});
