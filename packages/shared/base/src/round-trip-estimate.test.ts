import { expect, test } from 'vitest';
import { RoundTripEstimate } from './round-trip-estimate.ts';

function allowanceAfter(...samples: readonly number[]): number {
  const estimate = new RoundTripEstimate();
  for (const sample of samples) estimate.record(sample);
  return estimate.allowanceMs;
}

test('the allowance grows with the round trip, up to a limit', () => {
  expect([allowanceAfter(), allowanceAfter(10), allowanceAfter(700), allowanceAfter(60_000)]).toEqual([
    0, 120, 8_400, 15_000,
  ]);
});

test('one pause does not lengthen the allowance of a fast path', () => {
  expect(allowanceAfter(10, 10, 3_000)).toBe(120);
  expect(allowanceAfter(3_000, 10)).toBe(120);
});

test('a lasting delay lengthens the allowance from its second sample', () => {
  expect(allowanceAfter(10, 10, 700, 700)).toBe(810);
  expect(allowanceAfter(10, 700, 700, 700, 700)).toBeGreaterThan(8_400);
});
