import { afterEach, expect, it, vi } from 'vitest';
import { budgetForBursts, flagsOfVersion } from './server-flags.ts';

afterEach(() => void vi.useRealTimers());

it("V8's --interrupt-budget is raised only while many clients are connecting", () => {
  vi.useFakeTimers();
  const flags: string[] = [];
  const onConnection = budgetForBursts(flagsOfVersion(20).bursts, (flag) => flags.push(flag));
  const second = (connections: number) => {
    for (let n = 0; n < connections; n++) onConnection();
    vi.advanceTimersByTime(1_000);
  };
  for (const connections of [19, 19, 0, 19]) second(connections);
  expect(flags).toEqual([]);
  for (const connections of [200, 200, 20]) second(connections);
  expect(flags).toEqual(['--interrupt-budget=400000']);
  second(0);
  expect(flags).toEqual(['--interrupt-budget=400000', '--interrupt-budget=67584']);
  expect(vi.getTimerCount()).toBe(0);
});
