import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { withWaitingShell } from './shell.ts';

test.for<[string, number]>([
  ["sh -c 'kill -35 $$'", 163],
  ["sh -c 'exit 3'", 3],
  ['true # a comment', 0],
])('bash runs %s, and exits with %i', async ([script, expected]) => {
  const [code] = await once(spawn('bash', ['-c', withWaitingShell(script)], { stdio: 'ignore' }), 'exit');
  expect(code).toBe(expected);
});
