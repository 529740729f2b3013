import { afterEach, expect, test, vi } from 'vitest';
import { startWithoutQuorum } from '../testing/faults.ts';
import { startCli, type TestCli } from '../testing/test-cli.ts';
import { testTerminal } from '../testing/test-terminal.ts';
import { runSession } from './command.ts';
import { quorumCheckMs } from './quorum-warning.ts';

afterEach(() => void vi.useRealTimers());

/** Returns the standard error of a command that runs for three checks. */
async function errorsOfLongCommand({ cluster, connect }: TestCli, flags: object): Promise<string> {
  const terminal = testTerminal();
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  await runSession({ terminal, connect, exit: 0 }, { endpoint: ['ws://127.0.0.1:7110'], ...flags }, async () => {
    for (let check = 0; check < 3; check++) {
      vi.advanceTimersByTime(quorumCheckMs);
      await cluster.advance(100);
    }
    return 0;
  });
  expect(vi.getTimerCount()).toBe(0);
  return terminal.errors();
}

test('a command that waits without a quorum says so once', async () => {
  expect(await errorsOfLongCommand(await startWithoutQuorum(), { wait: true })).toBe(
    'Warning: region-1-1 has no quorum, so consistent calls wait until it has one; see skerry status\n',
  );
});

test('a long command is silent while there is a quorum', async () => {
  expect(await errorsOfLongCommand(await startCli(), { wait: true })).toBe('');
});

test.each([
  { wait: true, local: true },
  { wait: true, consistent: false },
  { wait: true, timeout: 60_000 },
  { wait: false },
  {},
])('a command that cannot wait indefinitely for a quorum is silent: %o', async (flags) => {
  expect(await errorsOfLongCommand(await startWithoutQuorum(), flags)).toBe('');
});
