import type { Client } from '@skerry/client';
import { proxyOf } from '@skerry/testing/internal';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { noticeAfterMs } from '../base/wait-notice.ts';
import { runCli } from '../../program.ts';
import type { CliContext } from '../invocation/command.ts';
import { startWithoutQuorum, takeDown } from '../../testing/faults.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { lookEveryMs } from './wait-monitor.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
afterEach(() => void vi.useRealTimers());

/**
 * Runs a command while the test alone moves the time. Returns its standard error after five seconds, and after twenty.
 * `afterConnecting` injects a fault.
 */
async function errorsOf(
  { cluster }: TestCli,
  line: string,
  afterConnecting = (db: Client): Client => db,
): Promise<string[]> {
  const terminal = testTerminal();
  const db = afterConnecting(await cluster.connect('region-1', { failover: false }));
  let onConnected = (): void => {};
  const connected = new Promise<void>((resolve) => (onConnected = resolve));
  const connect: CliContext['connect'] = async () => {
    onConnected();
    return db;
  };
  const running = runCli(line.split(' '), terminal, connect);
  await connected;
  const errors: string[] = [];
  for (let ms = lookEveryMs; ms <= 20_000; ms += lookEveryMs) {
    await cluster.advance(lookEveryMs);
    vi.advanceTimersByTime(lookEveryMs);
    if (ms === 5_000 || ms === 20_000) errors.push(terminal.errors());
  }
  terminal.interrupt();
  await cluster.finish(running);
  expect(vi.getTimerCount()).toBe(0);
  return errors;
}

test.each(['set k v', 'get k --timeout 1m', 'protect set p --keys a/**', 'counter add c 1', 'ls'])(
  '"%s" says once, after five seconds, that it waits for a quorum',
  async (line) => {
    expect(await errorsOf(await startWithoutQuorum(), line)).toEqual([
      '',
      'Waiting: region-1-1 has no quorum, and the call needs one; see skerry status\n',
    ]);
  },
);

test('a command whose region stops says that it has no connection', async () => {
  const cli = await startCli();
  const [, errors] = await errorsOf(cli, 'get k --local', (db) => {
    cli.cluster.stop('region-1');
    return db;
  });
  expect(errors).toBe('Waiting: no node of region-1 is reachable; the command keeps trying\n');
});

test.each([
  ['all', 'all regions', ''],
  ['2', '2 regions', ''],
  ['majority', 'a majority of the voting regions', ' --force'],
  ['global', 'a majority of the voting regions', ' --force'],
])('a write with --wait-regions %s names the missing region and the way out', async (count, needed, force) => {
  const cli = await startCli({ nodes: [1, 1] });
  await takeDown(cli, 'region-2');
  const [, errors] = await errorsOf(cli, `set k v --wait-regions ${count}`);
  expect(errors).toBe(
    `Waiting: the call needs ${needed}, but region-2 is unreachable. Start or reconnect region-2. ` +
      `If it is lost for good, follow docs/failover.md#runbook, and run: skerry region evict region-2${force}\n`,
  );
});

test('a default swap without a majority names the missing region', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  await takeDown(cli, 'region-2');
  const [, errors] = await errorsOf(cli, 'kv swap k v --absent');
  expect(errors).toMatch(/^Waiting: the call needs a majority of the voting regions, but region-2 is unreachable/);
});

test('a default lock without a majority names the missing region and the way out', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  await takeDown(cli, 'region-2');
  const [, errors] = await errorsOf(cli, 'lock job -- true');
  expect(errors).toMatch(/^waiting: the lock job needs region-2.*skerry region evict region-2 --force\n$/);
});

test('a global lock repeats why the first voters are not agreed', async () => {
  const pending = 'south has not connected';
  const cli = await startCli({ nodes: [1, 1] });
  await takeDown(cli, 'region-2');
  const [, errors] = await errorsOf(cli, 'lock --global job -- true', (db) =>
    proxyOf(db, { voters: async (options) => ({ ...(await db.voters(options)), version: 0, pending }) }),
  );
  expect(errors).toBe(`waiting: the lock job needs the voting regions, but ${pending}\n`);
});

test('a watch without changes is no wait', async () => {
  const [early, late] = await errorsOf(await startCli(), 'watch k');
  expect(late).toBe(early);
  expect(late).not.toContain('Waiting');
});

test('a slow connection attempt names its endpoints', async () => {
  const terminal = testTerminal();
  const code = await runCli(['get', 'k'], terminal, async (_endpoints, _signal, options) => {
    options?.onSearch?.();
    await vi.advanceTimersByTimeAsync(noticeAfterMs + lookEveryMs);
    throw new Error('gave up');
  });
  expect([code, terminal.errors()]).toEqual([
    1,
    'Waiting: there is no connection to ws://127.0.0.1:7110 yet\nskerry: gave up\n',
  ]);
});
