import { expect, test } from 'vitest';
import { Latency } from './latency.ts';

test('a latency histogram reports cumulative counts per bucket in seconds, and counts outliers in +Inf', () => {
  const latency = new Latency();
  for (const ms of [0.2, 0.5, 0.6, 40, 1e6]) latency.observe(ms);
  const { upTo, sumSeconds } = latency.read();
  expect(sumSeconds).toBeCloseTo(1_000.0413);
  expect(Object.fromEntries(upTo)).toMatchObject({ '0.0005': 2, '0.001': 3, '0.02': 3, '0.05': 4, 30: 4, '+Inf': 5 });
});
