import { expect, it } from 'vitest';
import type { SimulatorSeed } from '../../../../../test/support/simulator-seeds.ts';
import { drawPlan, optionsOfFlags } from '../options.ts';
import { runPlan, type RunResult } from '../runner.ts';

/** Runs a seed as `npm run sim -- --seed SEED FLAGS` does, and requires every invariant to hold. */
export async function expectNoViolation(seed: number, flags = ''): Promise<RunResult> {
  const result = await runPlan(drawPlan(seed, optionsOfFlags(flags)));
  const { violations, unknown } = result;
  expect({ violations, unknown }).toEqual({ violations: [], unknown: [] });
  if (/--returns|--evictions/.test(flags)) expect(result.sometimes['region evicted']).toBeGreaterThan(0);
  return result;
}

/** Declares one test per seed. */
export function testSeeds(seeds: readonly SimulatorSeed[]): void {
  for (const { seed, flags, reaches = [] } of seeds)
    it(`every invariant holds in: npm run sim -- --seed ${seed} ${flags}`.trim(), async () => {
      const { sometimes } = await expectNoViolation(seed, flags);
      for (const event of reaches) expect(sometimes[event], event).toBeGreaterThan(0);
    });
}

/** Lists seeds that need not reach particular events. The keys are flags of `npm run sim`. */
export function seedsOf(seedsByFlags: Readonly<Record<string, readonly number[]>>): SimulatorSeed[] {
  return Object.entries(seedsByFlags).flatMap(([flags, seeds]) => seeds.map((seed) => ({ seed, flags })));
}
