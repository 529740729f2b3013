import { expect, test } from 'vitest';
import { Pause } from './retry.ts';

test('Pause.end interrupts the current wait, and does not affect a later one', async () => {
  const pause = new Pause();
  pause.end();
  const waited = pause.wait(1_000_000).then(() => 'ended');
  expect(await Promise.race([waited, new Promise((resolve) => setImmediate(resolve, 'waiting'))])).toBe('waiting');
  pause.end();
  expect(await waited).toBe('ended');
});
