import { expect, test } from 'vitest';
import type { Run } from '../generator.ts';
import { reportOfGo } from './go-generator.ts';

const load = { workload: 'set', keys: 1, valueBytes: 1, distribution: 'uniform', seed: 1 } as const;

test('an open-loop run counts a success in the second of its response, and its latency in the second for which the call was scheduled', () => {
  const run: Run = { ...load, kind: 'open', steps: [{ callsPerSecond: 2, durationMs: 2_000 }], drainMs: 1_000 };
  const timings = { latenciesMs: [1_500, 1_000], endsMs: [1_500, 2_500], failed: 2, firstError: 'refused', cpuMs: 5 };
  expect(reportOfGo({ report: 'done', result: [timings] }, { order: 'run', run })).toMatchObject({
    result: [{ completed: 2, failed: 2, firstError: 'refused', perSecond: [0, 1, 1], p99MsPerSecond: [1_500, 1_000] }],
  });
});

test('a measurement window without a success reports zero completed calls and the number of failures', () => {
  const run: Run = { ...load, kind: 'closed', inFlight: 1, warmUpMs: 100, measureMs: 500 };
  expect(reportOfGo({ report: 'done', result: [{ failed: 3, cpuMs: 5 }] }, { order: 'run', run })).toMatchObject({
    result: [{ windowMs: 500, completed: 0, failed: 3, processorMs: 5 }],
  });
});
