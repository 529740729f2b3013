import { describe, expect, it } from 'vitest';
import { del, hasRecord, header, update } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { runCounters } from '../../testing/scenarios/counters.ts';
import { set } from '../../testing/world.ts';

// A region that has collected the tombstone leaves the increments before the delete out of its sum. A region that has
// not includes them, and the reset subtracts them. Later increments are therefore summed separately, as a new
// generation.
it('regions converge on a counter that is recreated after only some of them have collected its tombstone', () => {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing: { tombstoneKeepMs: 100 } });
  const add = update('k', { type: 'counter', action: 'add', amount: 1 });
  const total = (region: string): string | null => {
    const answer = world.ask(region, { kind: 'read', key: 'k', type: 'counter', consistent: true });
    return answer.kind === 'key' && answer.view?.type === 'counter' ? answer.view.total : null;
  };
  world.awaitLeaders();
  world.run(1_000);
  for (let i = 0; i < 2; i++) world.ask('r2', add);
  world.until(() => world.isConverged());
  // r3 does not learn r1's positions, so it keeps the tombstone.
  world.passes = (from, to, m) => !(from === 'r1' && to === 'r3' && m.kind === 'beat');
  world.ask('r2', del('k'));
  world.until(() => !hasRecord(world, 'r1', 'k') && !hasRecord(world, 'r2', 'k'), 30_000, 'collected');
  const l2 = header(world, 'r2').origin;
  world.ask('r2', add);
  world.until(() => header(world, 'r3').origins.get(l2)!.applied === header(world, 'r2').origins.get(l2)!.applied);
  // r1's sum covers a later write of r2 than r3's sum does.
  world.passes = (from, to, m) =>
    !(from === 'r1' && to === 'r3' && m.kind === 'beat') && !(to === 'r3' && m.kind === 'entries' && m.origin === l2);
  world.ask('r2', set('other', '1'));
  world.run(1_000);
  world.ask('r1', add);
  world.run(1_000);
  expect(hasRecord(world, 'r3', 'k')).toBe(true);
  world.passes = () => true;
  world.until(() => world.isConverged(), 60_000, 'convergence');
  world.run(10_000);
  expect(world.regions.map(total)).toEqual(['2', '2', '2']);
});

describe('a counter that is repeatedly incremented, deleted and reset', () => {
  // Set `COUNTERS=first-last` or `COUNTERS=seed` to run other seeds.
  const [first = 1, last = first] = (process.env['COUNTERS'] ?? '1').split('-').map(Number);
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  it.each(seeds)(
    'equals the sum of the increments that no delete saw, in all regions (I9, I11, I12): seed %i',
    (seed) => {
      const { totals, expected } = runCounters(seed);
      expect(totals).toEqual([expected, expected, expected]);
    },
  );
});
