import { expect, test } from 'vitest';
import { rampOf } from '../experiments/ramp.ts';
import type { Measurement } from '../lib/measured-system.ts';
import { overloadFindings } from './ramp.ts';

/** Steps of one second at 100, 200 and 400 calls per second. Each lists its successes by the second of their response. */
function findingsOf(...steps: readonly { successes: number[]; p99Ms: number }[]) {
  const measurements = steps.map(({ successes, p99Ms }) => {
    const measured: Partial<Measurement> = { successes, p99MsPerSecond: [p99Ms] };
    return { ...measured, latency: { p99Ms } } as Measurement;
  });
  return overloadFindings(rampOf('skerry', { stepMs: 1_000, rates: [100, 200, 400] }, measurements));
}

test('the overload figures come from the worst overloaded load step, and responses after the last step add no goodput', () => {
  const findings = findingsOf(
    { successes: [100], p99Ms: 900 },
    { successes: [125], p99Ms: 300 },
    { successes: [50, 350], p99Ms: 200 },
  );
  expect(findings).toMatchObject({ 'ramp-success': { value: 0.4 }, 'ramp-p99': { value: 300 } });
});

test('the goodput of a cluster that collapses at every load step is reported relative to its saturation throughput', () => {
  const step = { successes: [10], p99Ms: 1 };
  expect(findingsOf(step, step, step)['ramp-success']?.value).toBe(0.1);
});

test('a cluster that sustains every load step yields no overload figures', () => {
  const findings = findingsOf(...[100, 200, 395].map((count) => ({ successes: [count], p99Ms: 1 })));
  expect(findings).toMatchObject({ 'ramp-success': { value: null }, 'ramp-p99': { value: null } });
});
