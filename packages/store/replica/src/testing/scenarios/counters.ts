import { SeededRandom } from '@skerry/base';
import type { Operation } from '@skerry/api';
import { connectOnly, del, update } from '../evictions.ts';
import { RegionsWorld } from '../regions-world.ts';
import { counterTotal } from '../views.ts';

/**
 * Increments, deletes and resets at random, with network partitions and lost heartbeats, so that some regions collect a
 * tombstone long before the others. Each increment is a distinct power of two, so a total shows which increments it
 * includes.
 */
export function runCounters(seed: number): { readonly totals: readonly bigint[]; readonly expected: bigint } {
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
    const [replica] = world.world(region).core('n1').replicasForTests;
    return counterTotal(replica?.views.latestView('k') ?? null) ?? 0n;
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
