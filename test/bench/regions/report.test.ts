import { expect, test } from 'vitest';
import type { Turn } from '../lib/turns.ts';
import type { RegionsData, RegionsResult } from './measure.ts';
import { regionsFigures, regionsReport } from './report.ts';

function turn(system: string, changes: Partial<RegionsResult>): Turn<RegionsResult> {
  const idle = { idleCpuPercent: 2, idleBytesPerSecond: 1_000, idleWakeUpsPerSecond: 10 };
  return { system, round: 1, result: { formSeconds: 1, p50Ms: 10, p99Ms: 20, checks: {}, ...idle, ...changes } };
}

function dataOf(turnsByCount: Readonly<Record<number, readonly Turn<RegionsResult>[]>>): RegionsData {
  return {
    load: { votersMax: 5, writes: 100, perSecond: 5, restSeconds: 8, idleSeconds: 8 },
    rounds: 1,
    setups: Object.entries(turnsByCount).map(([count, turns]) => ({ link: 'direct', count: Number(count), turns })),
  };
}

test('the regions report compares the idle CPU use of the largest and the smallest cluster, and checks each p99 against its target', () => {
  const data = dataOf({
    3: [turn('skerry', {}), turn('baseline', { idleCpuPercent: 9 })],
    12: [turn('skerry', { p99Ms: 1_200 })],
    24: [turn('skerry', { idleCpuPercent: 5, p99Ms: 900 })],
  });
  expect(regionsFigures(data)).toMatchObject([
    { id: 'regions-direct-12-p99', value: 1_200, verdict: 'missed' },
    { id: 'regions-direct-24-p99', value: 900 },
    { id: 'regions-direct-idle', value: 2.5 },
  ]);
});

test('a failed check of this build fails the run, and a baseline that fails is only listed', () => {
  const checks = { 'majority write': null, rollout: 'timed out' };
  const { page, problems } = regionsReport(
    dataOf({ 24: [turn('skerry', { checks }), { system: 'baseline', round: 1, error: 'did not form' }] }),
  );
  expect(problems).toEqual(['skerry, 24 regions, direct, round 1: `rollout: timed out`']);
  expect(page).toContain('baseline, 24 regions, direct, round 1: `did not form`');
  expect(page).not.toContain('passed');
});
