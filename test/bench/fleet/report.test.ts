import { expect, test } from 'vitest';
import type { Figure } from '../figures.ts';
import type { FleetData } from './measure.ts';
import { sliceOf } from './profiles.ts';
import { fleetFigures, fleetReport } from './report.ts';
import { fleetDataOf } from './testing.ts';

function figureOf(data: FleetData, id: string): Figure<string> | undefined {
  return fleetFigures(data).find((figure) => figure.id === id);
}

test('the fleet report compares two systems by the median of their per-round ratios', () => {
  const rounds = (...times: number[]): { joinCpuMs: number }[] => times.map((joinCpuMs) => ({ joinCpuMs }));
  const data = fleetDataOf({ skerry: rounds(1, 4, 9), etcd: rounds(1, 8, 3) });
  expect(figureOf(data, 'join-native')).toMatchObject({ value: 1, verdict: 'reach', note: 'rounds: 1.00, 0.50, 3.00' });
  expect(figureOf(data, 'join-etcd-port')?.verdict).toBe('not measured');
  expect(fleetReport(data).problems).toEqual([]);
});

test('a Skerry round with a failure has no ratio, misses a target and fails the run', () => {
  const data = fleetDataOf({ 'skerry-etcd': [{ failed: 2, missed: 1, firstError: 'refused' }], etcd: [{}] });
  expect(figureOf(data, 'join-etcd-port')?.value).toBeNull();
  expect(figureOf(data, 'failures')).toMatchObject({ value: 3, verdict: 'missed' });
  expect(fleetReport(data).problems).toEqual([expect.stringContaining('refused')]);
});

test('the failure of another system is reported, and does not fail the run', () => {
  const data = fleetDataOf({ skerry: [{}] });
  const report = fleetReport({ ...data, turns: [...data.turns, { system: 'nats-always', round: 1, error: 'gone' }] });
  expect(report.page).toContain('NATS KV, round 1: `gone`');
  expect(report.problems).toEqual([]);
});

test('the profile of a phase has only the samples of that phase', () => {
  const times = { startTime: 1_000, endTime: 6_000, timeDeltas: [500, 1_000, 1_000, 1_000] };
  expect(sliceOf({ nodes: [], samples: [1, 2, 3, 4], ...times }, { startMs: 2, endMs: 4 })).toMatchObject({
    startTime: 2_000,
    samples: [2, 3],
    timeDeltas: [500, 1_000],
  });
});
