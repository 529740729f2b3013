import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { skerryBin } from '../../support/harness/cli.ts';

test('an argument in Latin-1 is rejected, instead of being read as a different key or path', () => {
  // The shell produces the invalid byte, because Node.js would encode the argument as UTF-8.
  const script = `exec "$0" "$1" kv get "$(printf 'caf\\351')" --endpoint ws://127.0.0.1:1`;
  const { status, stderr } = spawnSync('sh', ['-c', script, process.execPath, skerryBin], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([1, 'skerry: argument 3 is not UTF-8, or contains U+FFFD; convert it to UTF-8\n']);
  const server = `exec "$0" "$1" server --data-folder "$(printf '/caf\\351')"`;
  // Supervisors recognize an invalid configuration by exit code 78.
  expect(spawnSync('sh', ['-c', server, process.execPath, skerryBin]).status).toBe(78);
});
