import { once } from 'node:events';
import { watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { pollFiles } from './file-poll.ts';

it('unchanged files are checked every 5 s, and a changed one within a second', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const directory = createTestDirectory('file-poll');
  const path = join(directory, 'cert.pem');
  const check = vi.fn<() => boolean>(() => false);
  const stop = pollFiles([path], check);
  const witness = watch(directory);
  onTestFinished(() => {
    stop();
    witness.close();
    vi.useRealTimers();
    removeTestDirectory(directory);
  });
  vi.advanceTimersByTime(5_000);
  check.mockClear();
  vi.advanceTimersByTime(10_000);
  expect(check).toHaveBeenCalledTimes(2);
  writeFileSync(path, 'renewed');
  await once(witness, 'change');
  await nextTurn();
  vi.advanceTimersByTime(1_000);
  expect(check).toHaveBeenCalledTimes(3);
});
