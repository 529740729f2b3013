import { expect, test } from 'vitest';
import { runCli } from '../../../program.ts';
import { testTerminal } from '../../../testing/test-terminal.ts';
import { restartOptionsOf } from './restart-flags.ts';

test.each([
  ['--reload systemctl restart shop', 'unexpected argument "restart"; quote the value'],
  ['--reload kill 1 -- app', 'unexpected argument "1"'],
  ['--env-from app.env --', 'the command after -- is empty'],
  ['--env-from app.env', '--env-from needs a command'],
  ['--stop-signal int', '--stop-signal needs a command'],
  ['--stop-timeout 5s', '--stop-timeout needs a command'],
  ['--timeout 5s', '--timeout needs --once or a command'],
  ['--once -- app', '--once cannot run a command'],
  ['--once --max-unavailable 1', '--max-unavailable has no effect with --once'],
  ['--max-unavailable 1', '--max-unavailable needs --health or a command'],
  ['--start-timeout 0', '--start-timeout needs --health or a command'],
  ['--health true --min-healthy 5s', '--min-healthy needs --max-unavailable'],
  ['--max-unavailable 0 -- app', 'at least 1'],
  ['--max-unavailable 25% -- app', 'not a percentage'],
  ['--stop-timeout 30 -- app', 'write 30s, or 30ms'],
  ['--start-timeout 600 -- app', 'write 600s, or 600ms'],
  ['--min-healthy 10 -- app', 'write 10s, or 10ms'],
  ['--stop-timeout 30000 --start-timeout 30ms --min-healthy 0 --once -- app', '--once cannot run a command'],
  ['--stop-signal 15 -- app', 'the name of a signal'],
  ['--env-from /run/app/app.env -- app', 'relative to --dir'],
  ['--env-from ../app.env -- app', 'relative to --dir'],
])('the agent refuses %s', async (flags, message) => {
  const terminal = testTerminal();
  expect(await runCli(`agent --prefix shop/ --dir /dev/null/files ${flags}`.split(' '), terminal)).toBe(1);
  expect(terminal.errors()).toContain(message);
});

test('a command gets SIGTERM and 30 s to stop, and waits 10 s for Skerry', () => {
  expect(restartOptionsOf({}, ['app']).command).toEqual({
    words: ['app'],
    envFrom: [],
    stopSignal: 'SIGTERM',
    stopTimeoutMs: 30_000,
    waitMs: 10_000,
  });
});
