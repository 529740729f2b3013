import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { ErrorNode } from '../errors/node.ts';
import { hasCommand } from '../storage/processes.ts';

const config = fileURLToPath(new URL('../../scenarios/http/http-clients/schemathesis.toml', import.meta.url));

/** `npm run faults -- http-description` runs all phases, with more requests and any seed. */
test.skipIf(!hasCommand('schemathesis'))(
  'schemathesis finds no response outside the OpenAPI description (skipped without schemathesis)',
  { timeout: 600_000 },
  async () => {
    const node = await ErrorNode.start();
    const cwd = createTestDirectory('schemathesis');
    onTestFinished(async () => {
      await node.stop();
      removeTestDirectory(cwd);
    });
    const options = ['--phases', 'coverage,fuzzing', '--max-examples', '5', '--seed', '1', '--request-timeout', '60'];
    const args = [
      '--config-file',
      config,
      'run',
      `${node.httpUrl}/openapi.json`,
      ...options,
      '--suppress-health-check',
      'all',
    ];
    const { error, stdout } = await new Promise<{ error: Error | null; stdout: string }>((resolve) => {
      const env = { ...process.env, no_proxy: '*' };
      const child = execFile('schemathesis', args, { cwd, env }, (error, stdout) => resolve({ error, stdout }));
      onTestFinished(() => void child.kill('SIGKILL'));
    });
    expect(error, stdout).toBeNull();
    expect(Number(/(\d+) generated/.exec(stdout)?.[1]), stdout).toBeGreaterThan(1_000);
  },
);
