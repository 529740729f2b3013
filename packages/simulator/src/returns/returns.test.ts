import { randomInt } from 'node:crypto';
import { expect, it } from 'vitest';
import { runSeed } from '../run-seed.ts';
import { withReturns } from './plan.ts';

/** All but the first two failed once. */
const seeds = [
  1,
  randomInt(2 ** 31),
  98,
  247,
  1_400,
  50_001_001,
  50_001_638,
  60_002_037,
  70_000_210,
  70_000_310,
  70_001_240,
  74_000_137,
];

it.each(seeds)(
  'regions that evict each other, meet late or are put back come to what the model does, in the world of seed %i',
  async (seed) => {
    const { violations, unknown, sometimes } = await runSeed(seed, { adjust: withReturns });
    expect({ seed, violations, unknown }).toEqual({ seed, violations: [], unknown: [] });
    expect(sometimes['region evicted']).toBeGreaterThan(0);
  },
  60_000,
);
