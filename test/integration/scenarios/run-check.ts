import { expect, type TestContext } from 'vitest';
import type { Report, Scenario, ScenarioContext } from '../../scenarios/lib/scenario.ts';

/** Runs a few short trials of a fault scenario. Its invariants must hold; only `npm run faults` checks its times. */
export async function runCheck(context: TestContext, scenario: Scenario, trials: number): Promise<void> {
  await runShort(context, scenario, { trials });
}

/** Runs one short trial of the variant whose name contains `only`. The `events` must occur in it. */
export async function runVariant(
  context: TestContext,
  scenario: Scenario,
  { only, events = [] }: { readonly only: string; readonly events?: readonly string[] },
): Promise<void> {
  const { figures } = await runShort(context, scenario, { trials: 1, only });
  const seen = figures.filter(({ name, value }) => name.startsWith('sometimes: ') && value > 0).map(({ name }) => name);
  expect(seen).toEqual(expect.arrayContaining(events.map((event) => `sometimes: ${event}`)));
}

export async function runShort(
  context: TestContext,
  scenario: Scenario,
  options: Pick<ScenarioContext, 'trials' | 'only' | 'link'>,
): Promise<Report> {
  const report = await scenario.run({ ...options, short: true, say: () => {} });
  expect(report.violations).toEqual([]);
  context.skip(report.skipped !== undefined, report.skipped);
  expect(report.figures.length).toBeGreaterThan(0);
  return report;
}
