import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ChildProcess } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { verifyFolder } from './guard.ts';
import { RecordedEvents, temporaryFolder } from './testing/folders.ts';
import { openTree } from './testing/trees.ts';

/** Verifies an undamaged directory, and sends `signal` to the first `count` processes that check it. */
async function verifySignalled(signal: NodeJS.Signals, count: number): Promise<unknown> {
  const folder = temporaryFolder();
  await (await openTree({ folder, events: new RecordedEvents() })).close();
  let left = count;
  const onChild = (message: unknown): void => {
    const { process: child } = message as { process: ChildProcess };
    if (left-- > 0) child.once('spawn', () => child.kill(signal));
  };
  subscribe('child_process', onChild);
  onTestFinished(() => void unsubscribe('child_process', onChild));
  return verifyFolder(folder);
}

it.each(['SIGTERM', 'SIGHUP', 'SIGKILL'] as const)(
  'an integrity check that %s interrupts is retried',
  async (signal) => {
    expect(await verifySignalled(signal, 1)).toMatchObject({ complete: true });
  },
);

it('an integrity check that is interrupted on every attempt fails with CHECK_FAILED, not as corruption', async () => {
  await expect(verifySignalled('SIGKILL', Infinity)).rejects.toMatchObject({
    name: 'StorageOpenError',
    code: 'CHECK_FAILED',
    message: expect.stringContaining('SIGKILL'),
  });
});

it('an integrity check that crashes with SIGBUS reports corrupt data', async () => {
  await expect(verifySignalled('SIGBUS', 1)).rejects.toMatchObject({ name: 'StorageCorruptError' });
});
