import { expect, test } from 'vitest';
import { costFigures } from './costs-report.ts';

test('the costs of sessions are judged relative to the baseline, except for memory', () => {
  const figures = costFigures({
    expiry: { skerry: [8, 4, 1], baseline: [10, 5, 10] },
    saturated: { skerry: [130], baseline: [100], 'no-variables': [80] },
    memory: { skerry: [79], baseline: [40], 'no-variables': [90] },
  });
  expect(figures.map(({ id, value, verdict }) => [id, value, verdict])).toEqual([
    ['expiry', 0.8, 'missed'],
    ['saturated', 1.3, 'aim'],
    ['saturated-no-variables', 0.8, 'missed'],
    ['memory', 79, 'reach'],
    ['memory-no-variables', 90, 'no target'],
  ]);
});
