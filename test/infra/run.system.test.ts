import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test, vi } from 'vitest';
import { missingPrograms, systemPrograms } from '../../infra/lib/system-programs.mjs';

const script = fileURLToPath(new URL('../../infra/run.mjs', import.meta.url));

afterEach(() => vi.unstubAllEnvs());

test.each(['start', 'test'])('npm %s stops on native Windows and names the supported systems', (command) => {
  const asWindows = `data:text/javascript,Object.defineProperty(process, 'platform', { value: 'win32' })`;
  const { status, stderr } = spawnSync(process.execPath, ['--import', asWindows, script, command, '--help'], {
    encoding: 'utf8',
  });
  expect(stderr).toContain('Linux and macOS, and Windows through WSL');
  expect(status).toBe(1);
});

test('a program counts as missing unless it is on PATH or its environment variable is set', () => {
  vi.stubEnv('PATH', '');
  vi.stubEnv('SKERRY_CHROMIUM', '');
  vi.stubEnv('SKERRY_NATS_SERVER', 'elsewhere');
  expect(missingPrograms(systemPrograms)).toEqual(
    systemPrograms.filter(({ variable }) => variable !== 'SKERRY_NATS_SERVER'),
  );
});
