import { test } from 'vitest';
import { expectUninterrupted } from './renewal.ts';

test('with tokens of three seconds, a watch, a lock and the agent continue for seven', { tags: 'slow' }, async () => {
  await expectUninterrupted({ tokenMs: 3_000, durationMs: 7_000 });
});
