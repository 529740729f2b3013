import { expect, test } from 'vitest';
import { soak, type Outcome, type Part } from './schedule.ts';

/** Each job is written as its outcome and duration, such as `passed 10`. */
function part(weight: number, ...commands: string[]): Part {
  return { name: 'part', weight, jobs: async () => commands.map((command) => ({ command })) };
}

async function run(parts: Part[], timeMs: number, cancelAtMs = Infinity) {
  let nowMs = 0;
  const limits: number[] = [];
  const result = await soak(parts, timeMs, {
    nowMs: () => nowMs,
    print: () => {},
    isCancelled: () => nowMs >= cancelAtMs,
    run: async ({ command }, limitMs) => {
      const [outcome, ms] = command.split(' ');
      limits.push(limitMs);
      nowMs += Math.min(Number(ms), limitMs);
      return Number(ms) > limitMs ? 'interrupted' : (outcome as Outcome);
    },
  });
  return { ...result, limits, nowMs };
}

test('a soak job that never ends uses only the time budget of its part of the soak run', async () => {
  const result = await run([part(1, 'passed 9999', 'passed 1'), part(3, 'passed 9999')], 100);
  expect(result).toMatchObject({ limits: [25, 75], nowMs: 100, passed: 0, skipped: 3 });
});

test('time that one part of a soak run does not use goes to the later parts', async () => {
  const result = await run([part(1, 'passed 10'), part(1, 'passed 80')], 100);
  expect(result).toMatchObject({ limits: [50, 90], passed: 2, skipped: 0 });
});

test('a failed job is named, a skipped one does not count as passed, and the run continues', async () => {
  const result = await run([part(1, 'failed 1', 'skipped 1', 'passed 1')], 100);
  expect(result).toMatchObject({ failed: [{ command: 'failed 1' }], skipped: 1, passed: 1 });
});

test('no job starts after Ctrl-C', async () => {
  const result = await run([part(1, 'passed 5', 'passed 5'), part(1, 'passed 5')], 100, 5);
  expect(result).toMatchObject({ passed: 1, nowMs: 5 });
});
