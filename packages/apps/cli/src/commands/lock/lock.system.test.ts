import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { lock } from '@skerry/recipes';
import { afterAll, expect, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import { runCli } from '../../program.ts';
import { runOnce, startCli, type Run, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

const lockKey = 'skerry/lock/backup';
const folder = createTestDirectory('lock');
afterAll(() => removeTestDirectory(folder));

async function skerry(cli: TestCli, args: readonly string[], terminal = testTerminal()): Promise<Run> {
  const code = await runCli(['lock', ...args], terminal, cli.connect);
  return Object.assign(terminal, { code });
}

/** A command that runs `script` in Node, with `process.argv[1]` as a file to write to. */
function node(script: string, file: string): string[] {
  return ['--', process.execPath, '-e', script, file];
}

const write = "require('node:fs').writeFileSync(process.argv[1], process.env.SKERRY_LOCK_TOKEN)";
/** A script that exits only on a signal. It writes its file once its signal handler is installed. */
const wait = `process.on('SIGTERM', () => process.exit(7)); setInterval(() => {}, 1000); ${write}`;

test('skerry lock runs the command with the fencing token, and releases the lock afterwards', async () => {
  const cli = await startCli();
  const versions: unknown[] = [];
  cli.script = (db) => ({
    swap: async (...swap) => {
      const response = await db.swap(...swap);
      if (swap[1] !== null) versions.push(response.version);
      return response;
    },
  });
  const file = join(folder, 'token');
  expect((await skerry(cli, ['backup', '--ttl', '2000', ...node(write, file)])).code).toBe(0);
  expect(cli.calls.argumentsOf('lease')).toMatchObject([[2_000, { key: lockKey }]]);
  expect([readFileSync(file, 'utf8')]).toEqual(versions);
  expect(await cli.keys()).toEqual([]);
  expect(cli.calls.argumentsOf('close')).toHaveLength(cli.connections.length);
});

test.each([
  ['the exit code of the command', 'process.exit(42)', 42],
  ['128 plus the number of the signal that killed the command', "process.kill(process.pid, 'SIGKILL')", 137],
])('skerry lock exits with %s', async (_, script, code) => {
  const cli = await startCli();
  expect((await skerry(cli, ['backup', ...node(script, '')])).code).toBe(code);
  expect(await cli.keys()).toEqual([]);
});

// Only Linux has real-time signals.
test.skipIf(process.platform !== 'linux')(
  'skerry lock does not report a death by a real-time signal as a success',
  async () => {
    const cli = await startCli();
    expect((await skerry(cli, ['backup', '--', 'sh', '-c', 'kill -40 $$'])).code).toBe(168);
    expect(await cli.keys()).toEqual([]);
  },
);

test('skerry lock exits with 127 and releases the lock if the command does not exist', async () => {
  const cli = await startCli();
  const run = await skerry(cli, ['backup', '--', join(folder, 'nothing')]);
  expect([run.code, run.errors()]).toEqual([127, `skerry: cannot run ${join(folder, 'nothing')}: command not found\n`]);
  expect(await cli.keys()).toEqual([]);
});

test('if the lock is held, skerry lock runs nothing, and exits with 2 for --no-wait and with 3 for --timeout', async () => {
  const cli = await startCli();
  const hold = await lock(cli.db, 'backup');
  const file = join(folder, 'never');
  expect((await skerry(cli, ['backup', '--no-wait', ...node(write, file)])).code).toBe(2);
  expect((await skerry(cli, ['backup', '--timeout', '30', ...node(write, file)])).code).toBe(3);
  expect(existsSync(file)).toBe(false);
  expect(await hold.release()).toBe(true);
});

test('skerry lock stops the command and exits with 1 when the lock is lost', async () => {
  const cli = await startCli();
  const file = join(folder, 'lost');
  const running = skerry(cli, ['backup', ...node(wait, file)]);
  await vi.waitFor(() => expect(existsSync(file)).toBe(true), 5_000);
  await cli.db.delete(lockKey);
  const run = await running;
  expect([run.code, run.errors()]).toEqual([1, 'skerry: the lock was lost before the command finished\n']);
});

test('skerry lock stops the command and releases the lock when it is interrupted', async () => {
  const cli = await startCli();
  const file = join(folder, 'interrupted');
  const terminal = testTerminal();
  const running = skerry(cli, ['backup', ...node(wait, file)], terminal);
  await vi.waitFor(() => expect(existsSync(file)).toBe(true), 5_000);
  terminal.interrupt();
  expect((await running).code).toBe(7);
  expect(await cli.keys()).toEqual([]);
});

/** A shell that waits for two processes, one of them an orphan. Each writes its process id, and logs when it exits. */
function family(file: string): string[] {
  const member = (name: string, ms: number): string =>
    `process.on('SIGTERM', () => setTimeout(() => { fs.appendFileSync(process.argv[1], '${name} ended\\n'); process.exit(0); }, ${ms}));` +
    `setInterval(() => {}, 1000); fs.appendFileSync(process.argv[1], '${name} runs\\n')`;
  const run = (name: string, ms: number): string =>
    `'${process.execPath}' -e "const fs = require('node:fs'); ${member(name, ms)}" '${file}'`;
  return ['--', 'sh', '-c', `(${run('orphan', 1)} &) ; ${run('child', 150)} & wait`];
}

test('skerry lock stops the children and orphans of a shell command, and releases the lock only after all have exited', async () => {
  const cli = await startCli();
  const file = join(folder, 'family');
  const terminal = testTerminal();
  const running = skerry(cli, ['backup', ...family(file)], terminal);
  await vi.waitFor(() => expect(readFileSync(file, 'utf8').split('\n')).toHaveLength(3), 5_000);
  let atRelease = '';
  for await (const { events } of cli.db.watch(lockKey, { cursor: '' })) {
    atRelease = readFileSync(file, 'utf8');
    if (events.some(({ value }) => value === null)) break;
    terminal.interrupt();
  }
  await running;
  expect(atRelease.split('\n').toSorted()).toEqual(['', 'child ended', 'child runs', 'orphan ended', 'orphan runs']);
});

test('skerry lock stops the command before the lock expires if the region does not respond', async () => {
  const cli = await startCli();
  let disconnect = (): void => {};
  cli.script = (db) => {
    let reconnect = (): void => {};
    disconnect = () => {
      reconnect = cli.cluster.disconnect(db);
    };
    // The region responds again just in time for the release.
    return {
      get: (key, options) => {
        reconnect();
        return db.get(key, options);
      },
    };
  };
  const file = join(folder, 'endangered');
  const running = skerry(cli, ['backup', ...node(wait, file)]);
  await vi.waitFor(() => expect(existsSync(file)).toBe(true), 5_000);
  disconnect();
  await cli.cluster.advance(7_600);
  const run = await running;
  expect([run.code, run.errors()]).toEqual([
    1,
    'skerry: the region did not respond, and the lock may have been lost before the command finished\n',
  ]);
});

test.each([[['backup']], [['backup', '--ttl', '0', '--', 'true']]])('skerry lock %j is a usage error', async (args) => {
  const run = await runOnce(['lock', ...args]);
  expect(run.code).toBe(1);
});

test('in a cluster of several regions, a regional lock runs nothing without --home', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  expect(await cli.line('lock job --scope region -- false')).toMatchObject({
    code: 2,
    err: expect.stringMatching(/another region at the same time.*Omit --scope region.*--home region-1/),
  });
  expect(await cli.line('lock job --scope region --global -- true')).toMatchObject({ code: 1, out: '' });
  cli.cluster.cut('region-1');
  expect(await cli.line('lock job --scope region --home region-1 -- true')).toEqual({ code: 0, out: '', err: '' });
});
