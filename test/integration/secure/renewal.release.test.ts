import { test } from 'vitest';
import { expectUninterrupted } from './renewal.ts';

test('with tokens that expire after five seconds, a watch, a lock and the agent keep working for a minute', async () => {
  await expectUninterrupted({ tokenMs: 5_000, durationMs: 60_000 });
});
