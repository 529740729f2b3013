import { expect, type TestContext } from 'vitest';
import { TestRegion } from './region.ts';
import { until } from './until.ts';

export const names: readonly string[] = ['a', 'b', 'c'];
const settings = { autoJoin: true, stopWaitMsMax: 60_000, stopMsMax: 3_600_000 };
export const waitMs = 30_000;

export async function regionWithKey({ onTestFinished }: TestContext): Promise<TestRegion> {
  const region = await TestRegion.start(names, settings);
  onTestFinished(() => region.stop());
  for (const name of names) await untilRolled(region, name);
  expect(await region.set('a', 'k', 'v')).toMatchObject({ status: 200 });
  for (const name of names) expect(await region.get(name, 'k')).toBe('v');
  return region;
}

export function untilRolled(region: TestRegion, name: string): Promise<void> {
  return until(`${name} is ready`, async () => (await region.readiness(name, 'rolling')).status === 200, waitMs);
}

export function untilUnready(region: TestRegion, name: string, reason: string): Promise<void> {
  const isReported = async (): Promise<boolean> => (await region.readiness(name, 'rolling')).detail.includes(reason);
  return until(`${name} reports "${reason}"`, isReported, waitMs);
}
