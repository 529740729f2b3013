import { expect } from 'vitest';

/** True in `npm run soak`, which checks times as well as behavior. */
const assertsTimes = process.env['SKERRY_ASSERT_TIMES'] === '1';

/**
 * Asserts an upper limit on a wall-clock time, but only in `npm run soak`: on a busy machine such a limit says nothing
 * about the code. Name the test file `*.timed.system.test.ts`, so that CI checks its behavior and `npm run soak`
 * also checks its times.
 */
export function expectTimeBelow(elapsedMs: number, limitMs: number): void {
  expect(expect.getState().testPath).toMatch(/\.timed\.system\.test\.ts$/);
  if (assertsTimes) expect(elapsedMs).toBeLessThan(limitMs);
}
