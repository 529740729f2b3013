import type { TimeSlice } from '@skerry/replica';
import { expect, it } from 'vitest';
import { turnBudget } from './system-runtime.ts';

/** The steps that each kind of work takes, if a step lasts 1 ms. */
function stepsAfter(eventsMs: number): number[] {
  let nowMs = eventsMs;
  const hasTime = turnBudget(0, () => nowMs);
  return (['log', 'listings', 'watches'] satisfies TimeSlice[]).map((slice) => {
    const startMs = nowMs;
    while (hasTime(slice)) nowMs++;
    return nowMs - startMs;
  });
}

it('gives listings and watches their own time after the log has used up its own', () => {
  expect(stepsAfter(0)).toEqual([2, 2, 2]);
});

it("gives the log as much time as the turn's events took, up to a limit", () => {
  expect([stepsAfter(9), stepsAfter(5_000)]).toEqual([
    [9, 2, 2],
    [20, 2, 2],
  ]);
});
