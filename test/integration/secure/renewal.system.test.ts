import { test } from 'vitest';
import { expectUninterrupted } from './renewal.ts';

test(
  'with tokens that expire after three seconds, a watch, a lock and the agent keep working for seven seconds',
  { tags: 'slow' },
  async () => {
    await expectUninterrupted({ tokenMs: 3_000, durationMs: 7_000 });
  },
);
