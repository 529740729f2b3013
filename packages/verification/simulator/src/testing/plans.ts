import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { pathOf, PlanStore, type PlanTier } from '../../../../../test/support/stored-plans.ts';
import { planFromJson } from '../framework/plan-json.ts';
import type { Plan } from '../plan.ts';
import { runPlan, type RunResult } from '../runner.ts';

const store = new PlanStore(fileURLToPath(new URL('../../../../..', import.meta.url)));

export async function expectNoViolation(plan: Plan): Promise<RunResult> {
  const result = await runPlan(plan);
  const { violations, unknown } = result;
  expect({ violations, unknown }).toEqual({ violations: [], unknown: [] });
  return result;
}

/** Declares one test per stored plan of a tier. Several files can share a tier, so that it runs on several cores. */
export function testPlans(tier: PlanTier, { part, of } = { part: 1, of: 1 }): void {
  for (const stored of store.list([tier]).filter((_, at) => at % of === part - 1))
    it(`every invariant holds with --${stored.plan.options.join(' --')}: npm run sim -- --replay ${pathOf(stored)}`, async () => {
      const { sometimes } = await expectNoViolation(planFromJson({ ...stored.plan }));
      const missing = stored.reaches.filter((event) => (sometimes[event] ?? 0) === 0);
      expect(missing, 'The run no longer reaches these events. Run npm run planted -- --repair').toEqual([]);
    });
}
