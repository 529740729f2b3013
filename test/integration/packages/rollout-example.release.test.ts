import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { freeBasePort } from '../../lib/ports.ts';
import { DevProcess, type CommandResult } from '../cli/dev-process.ts';
import { repository } from './project.ts';
import { expectRolloutStory } from './rollout-story.ts';

/** Runs the example in the checkout. Like a terminal, this sends `signal` to its process group, during the first stage. */
async function runExample(basePort: number, signal?: NodeJS.Signals): Promise<CommandResult> {
  const child = spawn(process.execPath, ['examples/rollout/demo.mjs', `ws://127.0.0.1:${basePort + 110}`], {
    cwd: repository,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  onTestFinished(() => void child.kill());
  let out = '';
  let err = '';
  child.stderr.on('data', (data: Buffer) => (err += data.toString()));
  child.stdout.on('data', (data: Buffer) => {
    const isFirst = !out.includes('stage 1 of 3');
    out += data.toString();
    if (signal && child.pid && isFirst && out.includes('stage 1 of 3')) process.kill(-child.pid, signal);
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, out, err };
}

test('the rollout example says how to start a cluster if none is running', async () => {
  expect(await runExample(await freeBasePort())).toEqual({
    code: 1,
    out: '',
    err: expect.stringMatching(/^Cannot connect to Skerry: .*\nRun "npm start" .*\n$/),
  });
});

test('the rollout example cleans up after Ctrl-C, and runs again after it was killed', async () => {
  const basePort = await freeBasePort();
  const dev = new DevProcess(basePort, ['--nodes', '1,1,1']);
  onTestFinished(() => dev.stop());
  await dev.ready();

  const interrupted = await runExample(basePort, 'SIGINT');
  expect(interrupted).toMatchObject({ code: 130, out: expect.stringMatching(/Aborted the unfinished rollout, .+\n$/) });

  const killed = await runExample(basePort, 'SIGKILL');
  expect(killed).toMatchObject({ code: null, out: expect.not.stringContaining('Aborted') });

  const complete = await runExample(basePort);
  expect(complete).toMatchObject({ code: 0, err: '', out: expect.stringMatching(/^Waiting for .*\nAborted /) });
  expectRolloutStory(complete.out);
});
