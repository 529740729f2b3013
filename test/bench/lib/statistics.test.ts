import { expect, test } from 'vitest';
import { ratioByPairs, spreadOf } from './statistics.ts';

test('the median and quartiles are correct for odd and even numbers of rounds', () => {
  expect(spreadOf([30, 10, 20])).toEqual({ median: 20, q1: 15, q3: 25, min: 10, max: 30 });
  expect(spreadOf([40, 10, 20, 30])).toEqual({ median: 25, q1: 17.5, q3: 32.5, min: 10, max: 40 });
});

test('ratios are computed per round, so a slowdown that affects both systems cancels out', () => {
  expect(ratioByPairs([100, 10, 1], [50, 5, 0.5])).toEqual({ median: 2, q1: 2, q3: 2, min: 2, max: 2 });
  expect(ratioByPairs([10, 20, 90], [10, 10, 10])).toEqual({ median: 2, q1: 1.5, q3: 5.5, min: 1, max: 9 });
});

test('a ratio of two series with different numbers of rounds is rejected', () => {
  expect(() => ratioByPairs([1], [1, 2])).toThrow(/1 rounds of one and 2/);
  expect(() => spreadOf([])).toThrow(RangeError);
});
