import { expect, test } from 'vitest';
import { standsStill } from './warm-up.ts';

test.each([
  [[100, 100, 100], false],
  [[100, 104, 98, 103], true],
  [[100, 90, 95, 110], false],
  // A little better each time is better.
  [[100, 103, 106, 109, 112], false],
  [[100, 200, 300, 290, 310, 305], true],
])('whether %j stands still is %s', (rates, isStill) => {
  expect(standsStill(rates)).toBe(isStill);
});
