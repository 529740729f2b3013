import { expect, test, type TestContext } from 'vitest';
import type { Scenario } from '../../scenarios/lib/scenario.ts';
import { runCheck, runVariant } from './run-check.ts';

const unavailable: Scenario = {
  name: 'unavailable',
  summary: '',
  trials: 1,
  run: async () => ({ figures: [], violations: [], skipped: 'it needs root' }),
};

/** Like vitest's own `skip`, this one ends the test by throwing. */
const context = {
  skip: (condition: boolean, reason: string) => {
    if (condition) throw new Error(`skipped: ${reason}`);
  },
} as unknown as TestContext;

test('a scenario that cannot run here is skipped with its reason, and does not pass', async () => {
  await expect(runCheck(context, unavailable, 1)).rejects.toThrow('skipped: it needs root');
  await expect(runVariant(context, unavailable, { only: 'any' })).rejects.toThrow('skipped: it needs root');
});
