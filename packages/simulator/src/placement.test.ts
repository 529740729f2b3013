import { randomInt } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { withBank } from './draw-users.ts';
import { withPlacement } from './placement.ts';
import type { Plan } from './plan.ts';
import { runSeed } from './run-seed.ts';
import { withSplits } from './splits.ts';

/** All but the first few failed once. */
const fixedSeeds = [1, 2, 4, 5, 3, 6, 8, 18, 25, 34, 54, 57, 65, 79, 110];
/** New ones each time; the name of a failing test says which. */
const freshSeeds = Array.from({ length: 3 }, () => randomInt(2 ** 31));

describe('regions with more nodes than copies', () => {
  it.each([...fixedSeeds, ...freshSeeds])(
    'keep their promises in the world of seed %i while partitions move',
    async (seed) => {
      const { violations, unknown } = await runSeed(seed, { adjust: withPlacement });
      expect({ seed, violations, unknown }).toEqual({ seed, violations: [], unknown: [] });
    },
    60_000,
  );
});

describe('regions whose partitions split', () => {
  const worlds = {
    plain: withSplits,
    placed: (plan: Plan) => withSplits(withPlacement(plan)),
    bank: (plan: Plan) => withSplits(withBank(plan)),
    placedBank: (plan: Plan) => withSplits(withPlacement(withBank(plan))),
  };
  /** Each failed once, but for the last, which is new each time. */
  const seeds = [
    ['plain', 16],
    ['placed', 9],
    ['placed', 1_023],
    ['placed', 1_028],
    ['bank', 108],
    ['placedBank', 2_003],
    ['placed', randomInt(2 ** 31)],
  ] as const;

  it.each(seeds)(
    'keep their promises in the %s world of seed %i',
    async (kind, seed) => {
      const { violations, unknown } = await runSeed(seed, { adjust: worlds[kind] });
      expect({ seed, violations, unknown }).toEqual({ seed, violations: [], unknown: [] });
    },
    60_000,
  );
});
