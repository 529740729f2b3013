import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { identityOf } from '@skerry/processes';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { Launcher, type CommandProcess } from './launcher.ts';

const env = { PATH: process.env['PATH'] };

function launcherOf(words: readonly string[], directory: string): Launcher {
  return new Launcher({ words, stopSignal: 'SIGTERM', stopTimeoutMs: 60_000 }, directory, () => {});
}

function stateDirectory(): string {
  const directory = createTestDirectory('command');
  onTestFinished(() => removeTestDirectory(directory));
  return directory;
}

test('a new agent ends a survivor, but not a process that only has its ID, or whose agent still runs', async () => {
  const directory = stateDirectory();
  const path = join(directory, 'command.json');
  const running = (await launcherOf(['sleep', '600'], directory).start(env)) as CommandProcess;
  onTestFinished(() => running.signal('SIGKILL'));
  const record = JSON.parse(readFileSync(path, 'utf8')) as { readonly root: object };
  const survives = async (changes: object): Promise<boolean> => {
    writeFileSync(path, JSON.stringify({ ...record, ...changes }));
    await launcherOf([], directory).endSurvivor();
    return identityOf(running.pid) !== null;
  };
  const unmarked = { agent: null, mark: '0'.repeat(32) };
  expect(await survives({})).toBe(true);
  expect(await survives({ ...unmarked, root: { ...record.root, born: '1' } })).toBe(true);
  expect(await survives({ ...unmarked, system: 'an earlier boot' })).toBe(true);
  expect(await survives({ ...unmarked, root: 'damaged' })).toBe(true);
  // A program that sets its title overwrites its environment, and with it the mark.
  expect(await survives(unmarked)).toBe(false);
  expect(await running.exited).toEqual({ status: 143, reason: 'the command was killed by SIGTERM' });
});

test('the workers of a command that has exited are stopped, even if they have lost their environment', async () => {
  const directory = stateDirectory();
  const script =
    'env -i sh -c \'echo $$ > "$0"; exec sleep 600\' "$0" & until test -s "$0"; do sleep 0.01; done; exit 5';
  const pidFile = join(directory, 'worker');
  const running = (await launcherOf(['sh', '-c', script, pidFile], directory).start(env)) as CommandProcess;
  expect((await running.exited).status).toBe(5);
  const worker = Number(readFileSync(pidFile, 'utf8'));
  expect(identityOf(worker)).not.toBeNull();
  await running.stop();
  expect(identityOf(worker)).toBeNull();
});

test('a program that cannot be run has the status that a shell gives it', async () => {
  const directory = stateDirectory();
  expect(await launcherOf(['no such program'], directory).start(env)).toMatchObject({ status: 127 });
  expect(await launcherOf([join(directory, 'command.json')], directory).start(env)).toMatchObject({ status: 126 });
});

// Only Linux has real-time signals, and shows the status of a zombie.
test.skipIf(process.platform !== 'linux')('a death by a real-time signal is no success', async () => {
  const running = (await launcherOf(['sh', '-c', 'kill -40 $$'], stateDirectory()).start(env)) as CommandProcess;
  expect(await running.exited).toEqual({ status: 168, reason: 'the command was killed by signal 40' });
});

test('an environment that is too large fails the start, and its reason quotes no value', async () => {
  const exit = await launcherOf(['true'], stateDirectory()).start({ ...env, LARGE: 'x'.repeat(4_000_000) });
  expect(exit).toEqual({ status: 126, reason: expect.stringMatching(/too large; deliver large values as files$/) });
});
