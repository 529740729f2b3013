import { SeededRandom } from '@skerry/base';
import { counterTotal } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { del, hasRecord, header, connectOnly, update } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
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

/**
 * Increments, deletes and resets at random, with network partitions and lost heartbeats, so that some regions collect a
 * tombstone long before the others. Each increment is a distinct power of two, so a total shows which increments it
 * includes.
 */
function countsThrough(seed: number): { readonly totals: readonly bigint[]; readonly expected: bigint } {
  const random = new SeededRandom(seed);
  const below = (end: number): number => random.uint32() % end;
  const pick = <T>(from: readonly T[]): T => from[below(from.length)] as T;
  const world = new RegionsWorld({
    nodes: [1, 1, 1],
    seed,
    timing: { tombstoneKeepMs: 100 },
    duplicatesPerMille: pick([0, 100]),
    delayMsMax: pick([1, 20]),
  });
  const totalOf = (region: string): bigint => {
    const [partition] = world.world(region).replica('n1').partitionsForTests;
    return counterTotal(partition?.views.latestView('k') ?? null) ?? 0n;
  };
  world.awaitLeaders();
  world.run(1_000);
  let cuts: (readonly [string, string])[] = [];
  const untold: Set<string> = new Set();
  world.passes = (from, to, { kind }) => !(untold.has(`${from}${to}`) && (kind === 'beat' || kind === 'digests'));
  const join = (): void => {
    world.heal();
    for (const [a, b] of cuts) world.cut(a, b);
  };
  let [added, gone] = [0n, 0n];
  for (let step = 0; step < 40; step++) {
    const region = pick(world.regions);
    const kind = below(10);
    if (kind < 5) {
      const amount = 2 ** step;
      const answer = world.ask(region, {
        ...update('k', { type: 'counter', action: 'add', amount }),
        consistent: below(2) === 0,
      } as Operation);
      if (answer.kind !== 'key' || !answer.valid) throw new Error(`not counted: ${JSON.stringify(answer)}`);
      added |= BigInt(amount);
    } else if (kind < 8) {
      // Isolate the region, so that no increment arrives between the read and the delete.
      connectOnly(world);
      world.run(100);
      gone |= totalOf(region);
      world.ask(region, pick([del('k'), del('k'), update('k', { type: 'counter', action: 'reset' })]));
      join();
    } else {
      cuts = [['r1', 'r2'] as const, ['r1', 'r3'] as const, ['r2', 'r3'] as const].filter(() => below(3) === 0);
      untold.clear();
      for (const from of world.regions)
        for (const to of world.regions) if (from !== to && below(3) === 0) untold.add(`${from}${to}`);
      join();
    }
    world.run(pick([0, 50, 500, 4_000]));
  }
  world.heal();
  world.passes = () => true;
  world.until(() => world.isConverged(), 90_000, 'convergence');
  world.run(10_000);
  return { totals: world.regions.map(totalOf), expected: added & ~gone };
}

// Set `COUNTERS=1-1000` to run that range of seeds.
describe('a counter that is repeatedly incremented, deleted and reset', () => {
  const [first = 1, last = 40] = (process.env['COUNTERS'] ?? '1-8').split('-').map(Number);
  for (let seed = first; seed <= last; seed++)
    it(
      `equals the sum of the increments that no delete saw, in all regions (I9, I11, I12): seed ${seed}`,
      { tags: seed === first ? [] : 'slow' },
      () => {
        const { totals, expected } = countsThrough(seed);
        expect(totals).toEqual([expected, expected, expected]);
      },
    );
});
