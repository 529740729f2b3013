import { expect, test } from 'vitest';
import { describeSaved } from './saved-version.ts';

test.each([
  [1_000, ", 1 s old at the agent's start"],
  [90 * 60_000, ", 90 minutes old at the agent's start"],
  [49 * 3_600_000, ", 2 days old at the agent's start"],
  [-60_000, '; age unknown, because the clock is earlier'],
])('a version that was saved %i ms ago is described with "%s"', (ageMs, text) => {
  const savedMs = Date.parse('2027-01-01T00:00:00Z');
  expect(describeSaved('on disk', savedMs, savedMs + ageMs)).toBe(
    `the version on disk (saved at 2027-01-01T00:00:00Z${text})`,
  );
});
