import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from './directories.mjs';
import { endProcessesIn } from './leftover-processes.ts';

// Only Linux shows the working directory of another process.
test.skipIf(!existsSync('/proc/self/cwd'))(
  'the processes in and below a directory are ended, and one in a sibling is not (skipped without /proc)',
  async () => {
    const root = createTestDirectory('leftovers');
    onTestFinished(() => removeTestDirectory(root));
    const children = ['own', 'own/below', 'own-sibling'].map((name) => {
      mkdirSync(join(root, name));
      return spawn('sleep', ['60'], { cwd: join(root, name), stdio: 'ignore' });
    });
    const signals = Promise.all(children.map(async (child) => (await once(child, 'exit'))[1] as unknown));
    await endProcessesIn(join(root, 'own'));
    for (const child of children) child.kill('SIGTERM');
    expect(await signals).toEqual(['SIGKILL', 'SIGKILL', 'SIGTERM']);
  },
);
