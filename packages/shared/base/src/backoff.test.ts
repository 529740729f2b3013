import { expect, test } from 'vitest';
import { Backoff, backoffMs, outageRetryMs } from './backoff.ts';
import { SeededRandom } from './random.ts';

const range = { minMs: 20, maxMs: 500 };

test.each([
  [0, 10, 20],
  [1, 20, 40],
  [4, 160, 320],
  [5, 250, 500],
  [2_000, 250, 500],
])('retry %d waits between %d and %d ms, at random', (retry, min, max) => {
  const random = new SeededRandom(1);
  const drawn = Array.from({ length: 200 }, () => backoffMs(retry, range, random));
  expect(Math.min(...drawn)).toBeGreaterThanOrEqual(min);
  expect(Math.max(...drawn)).toBeLessThanOrEqual(max);
  expect(Math.max(...drawn) - Math.min(...drawn)).toBeGreaterThan((max - min) / 2);
});

test('outageRetryMs grows during a long outage of several peers, until all peers together are retried as often as a single peer', () => {
  expect([5_000, 60_000, 3_600_000].map((outageMs) => outageRetryMs(500, outageMs, 22))).toEqual([500, 3_000, 11_000]);
  expect(outageRetryMs(500, 3_600_000, 1)).toBe(500);
});

test('a backoff doubles with each retry, and starts over after a reset', () => {
  const backoff = new Backoff(range, { uint32: () => 0 });
  expect(Array.from({ length: 7 }, () => backoff.nextMs())).toEqual([20, 40, 80, 160, 320, 500, 500]);
  backoff.reset();
  expect(backoff.nextMs()).toBe(20);
});
