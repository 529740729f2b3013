import type * as Files from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../test/support/directories.mjs';
import { lockFolder, requireUnlocked } from './folder-lock.ts';

vi.mock('node:fs', async (importOriginal) => ({
  ...(await importOriginal<typeof Files>()),
  linkSync: (): never => {
    throw Object.assign(new Error('EPERM: operation not permitted, link'), { code: 'EPERM' });
  },
}));

test('a lock is exclusive on a file system without hard links, and can be tested without taking it', () => {
  const folder = createTestDirectory('lock');
  onTestFinished(() => removeTestDirectory(folder));
  requireUnlocked(folder);
  const unlock = lockFolder(folder);
  expect(() => lockFolder(folder)).toThrow('is in use by this process');
  expect(() => requireUnlocked(folder)).toThrow('is in use by this process');
  unlock();
  lockFolder(folder)();
});
