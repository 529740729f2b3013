import { expect, test } from 'vitest';
import { Pause } from './retry.ts';

test('a pause can be cut short, and an end without a pause does not affect the next one', async () => {
  const pause = new Pause();
  pause.end();
  const waited = pause.wait(1_000_000).then(() => 'ended');
  expect(await Promise.race([waited, new Promise((resolve) => setImmediate(resolve, 'waiting'))])).toBe('waiting');
  pause.end();
  expect(await waited).toBe('ended');
});
