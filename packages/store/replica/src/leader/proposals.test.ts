import { expect, test } from 'vitest';
import { RegionsWorld } from '../testing/regions-world.ts';
import { set, type Call } from '../testing/world.ts';

/**
 * The number of log entries that the first region needs for four writes per millisecond over 300 ms. `sizes` has each
 * region's node count.
 */
function entriesFor(sizes: readonly number[]): number {
  const world = new RegionsWorld({ nodes: [...sizes] });
  world.awaitLeaders();
  world.ask('r1', set('k', 'v'));
  if (sizes.length > 1) world.until(() => world.isConverged(), 5_000, 'the regions to know each other');
  const applied = (): number => world.world('r1').core('n1').status.node().partitions[0]?.applied ?? 0;
  const before = applied();
  const calls: Call[] = [];
  for (let ms = 0; ms < 300; ms++) {
    for (let i = 0; i < 4; i++) calls.push(world.call('r1', set(`k${ms}/${i}`, 'v')));
    world.step();
  }
  const entries = applied() - before;
  for (const call of calls) expect(world.settle(call)).toMatchObject({ valid: true });
  return entries;
}

test.each([[[3]], [[3, 1]]])(
  'concurrent writes are batched into fewer log entries, with regions of %j nodes',
  (sizes) => {
    // Without batching, nearly each of the 300 turns would have its own entry.
    expect(entriesFor(sizes)).toBeLessThan(150);
  },
);
