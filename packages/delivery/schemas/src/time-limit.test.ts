import { describe, expect, test } from 'vitest';
import { wallMsMaxFor } from '@skerry/base';
import { cpuTimeLimit, runWithin, starved, timedOut, type Stopwatch } from './time-limit.ts';

/** Runs work that needs `needsMs` of CPU time under a limit of 1,000 ms, in a process that gets `share` of a CPU. */
function run({
  needsMs,
  share,
  wallMsMax = wallMsMaxFor,
}: {
  needsMs: number;
  share: number;
  wallMsMax?: (limitMs: number) => number;
}) {
  let [wallMs, cpuMs, attempts] = [0, 0, 0];
  const stopwatch: Stopwatch = {
    wallMs: () => wallMs,
    cpuMs: () => cpuMs,
    runFor: (allowedMs, work) => {
      const tookMs = Math.min(allowedMs, needsMs / Math.min(share, 1));
      [wallMs, cpuMs, attempts] = [wallMs + tookMs, cpuMs + tookMs * share, attempts + 1];
      return tookMs < allowedMs ? work() : timedOut;
    },
  };
  const result = cpuTimeLimit(wallMsMax, stopwatch)(1_000, () => 'done');
  return { result, wallMs, attempts };
}

describe('a limit of CPU time', () => {
  test.each([
    { needsMs: 90, share: 1, result: 'done', attempts: 1 },
    { needsMs: 90, share: 0.05, result: 'done', attempts: 2 },
    { needsMs: 990, share: 0.2, result: 'done', attempts: 2 },
    { needsMs: 1_010, share: 1, result: timedOut, attempts: 1 },
    { needsMs: 1_010, share: 0.2, result: timedOut, attempts: 2 },
    { needsMs: Infinity, share: 1, result: timedOut, attempts: 1 },
    { needsMs: Infinity, share: 0.2, result: timedOut, attempts: 2 },
    { needsMs: 90, share: 0.001, result: starved, attempts: 2 },
    { needsMs: 90, share: 0, result: starved, attempts: 2 },
    { needsMs: Infinity, share: 0.05, result: timedOut, attempts: 2 },
    { needsMs: Infinity, share: 0.02, result: starved, attempts: 2 },
  ])('gives $result for work of $needsMs ms with a CPU share of $share', ({ needsMs, share, ...expected }) => {
    const outcome = run({ needsMs, share });
    expect(outcome).toMatchObject(expected);
    expect(outcome.wallMs).toBeLessThanOrEqual(22_000);
  });

  test('charges no more than the elapsed wall time, even if other threads use more CPU time', () => {
    expect(run({ needsMs: 600, share: 3 }).result).toBe('done');
  });

  test('always reaches a verdict if the wall time is not limited', () => {
    expect(run({ needsMs: 90, share: 0.001, wallMsMax: () => Infinity }).result).toBe('done');
    expect(run({ needsMs: Infinity, share: 0.001, wallMsMax: () => Infinity }).result).toBe(timedOut);
  });

  test('does not count the time in which the real process is off the CPU', () => {
    const sleep = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
    expect(runWithin(200, sleep)).toBe('timed-out');
  });
});
