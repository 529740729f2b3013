import { expect, test } from 'vitest';
import { highestRate } from './sustained.ts';

test.each([150, 2_000, 9_000, 29_000])(
  'the search ends at most 15 percent below a capacity of %i, and never above it',
  async (capacity) => {
    const found = await highestRate(30_000, (perSecond) => Promise.resolve(perSecond <= capacity));
    expect(found).toBeLessThanOrEqual(capacity);
    expect(found).toBeGreaterThanOrEqual(capacity / 1.15);
  },
);

test('a system that sustains no rate gets 0', async () => {
  expect(await highestRate(30_000, () => Promise.resolve(false))).toBe(0);
});
