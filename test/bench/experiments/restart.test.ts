import { expect, test } from 'vitest';
import { secondsToSpeed } from './restart.ts';

test.each([
  [[0, 0, 50, 85, 90, 100, 100, 100, 100, 100], 3],
  // One good second is luck.
  [[0, 90, 50, 60, 90, 100, 100, 100, 100, 100], 4],
  [[0, 0, 0, 0, 0, 0], 6],
])('a restarted node with the write rates %j reaches full speed after %i s', (seconds, after) => {
  expect(secondsToSpeed(seconds)).toBe(after);
});
