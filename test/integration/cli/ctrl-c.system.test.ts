import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin, startCli } from '../../support/harness/cli.ts';
import { endpointOf, startRegion } from '../../support/harness/in-process.ts';
import { Program } from '../../support/harness/program.ts';

const hasScript = /util-linux/.test(spawnSync('script', ['--version'], { encoding: 'utf8' }).stdout ?? '');
const obedient = 'trap "exit 0" TERM; echo running; while :; do sleep 0.1; done';

test('after SIGINT, skerry lock releases the lock and ends by that signal, although its command exits with 0', async () => {
  const at = ['--endpoint', endpointOf(await startRegion(['a']), 'a')];
  const holder = killedAtEnd(startCli(['lock', 'job', ...at, '--', 'sh', '-c', obedient]));
  await holder.prints('running');
  holder.signal('SIGINT');
  await holder.ended;
  expect(holder.child.signalCode).toBe('SIGINT');
  expect(await startCli(['lock', 'job', '--no-wait', ...at, '--', 'true']).ended).toMatchObject({ code: 0 });
});

// Node.js cannot open a pseudoterminal.
test.skipIf(!hasScript)(
  'Ctrl-C in a terminal stops the script that runs a command (skipped without script of util-linux)',
  async () => {
    const region = await startRegion(['a']);
    const env = {
      SHELL: '/bin/bash',
      NODE: process.execPath,
      SKERRY: skerryBin,
      SKERRY_ENDPOINTS: endpointOf(region, 'a'),
    };
    await region.kill('a');
    const script = '"$NODE" "$SKERRY" region wait; echo continued';
    const terminal = killedAtEnd(
      new Program(['script', '-qec', script, '/dev/null'], { cwd: temporaryDirectory(), env }),
    );
    await terminal.prints('Waiting');
    terminal.child.stdin?.write('\u0003');
    expect((await terminal.ended).stdout).not.toContain('continued');
  },
);
