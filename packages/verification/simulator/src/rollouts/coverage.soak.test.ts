import { expect, it } from 'vitest';
import { drawPlan } from '../options.ts';
import { sometimesNames } from '../sometimes.ts';
import { expectNoViolation } from '../testing/plans.ts';

const seedsMax = 500;

it(
  `the rollouts mode reaches each of its coverage events within ${seedsMax} seeds`,
  { timeout: 1_200_000 },
  async () => {
    let missing = sometimesNames.slice(
      sometimesNames.indexOf('candidate run'),
      sometimesNames.indexOf('version checked'),
    );
    expect(missing).toContain('promotion with an untested key');
    for (let seed = 1; seed <= seedsMax && missing.length > 0; seed++) {
      const { sometimes } = await expectNoViolation(drawPlan(seed, ['rollouts']));
      missing = missing.filter((event) => sometimes[event] === 0);
    }
    expect(missing).toEqual([]);
  },
);
