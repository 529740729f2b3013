import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { runCli } from '../program.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal, type TestTerminal } from '../testing/test-terminal.ts';

const folder = createTestDirectory('lock');
afterAll(() => removeTestDirectory(folder));

async function skerry(
  db: MemoryDatabase,
  args: readonly string[],
  terminal = testTerminal(),
): Promise<TestTerminal & { code: number }> {
  const code = await runCli(['lock', ...args], terminal, db.connect);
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
  const db = new MemoryDatabase();
  const file = join(folder, 'token');
  expect((await skerry(db, ['backup', '--ttl', '2000', ...node(write, file)])).code).toBe(0);
  expect(readFileSync(file, 'utf8')).toBe('17');
  expect(db.calls.find(([name]) => name === 'lock')).toMatchObject([
    'lock',
    'backup',
    { scope: 'region', wait: true, ttlMs: 2_000 },
  ]);
  expect(db.locks.size).toBe(0);
  expect(db.closed).toBe(true);
});

test.each([
  ['the exit code of the command', 'process.exit(42)', 42],
  ['128 plus the number of the signal that killed the command', "process.kill(process.pid, 'SIGKILL')", 137],
])('skerry lock exits with %s', async (_, script, code) => {
  const db = new MemoryDatabase();
  expect((await skerry(db, ['backup', ...node(script, '')])).code).toBe(code);
  expect(db.locks.size).toBe(0);
});

test('skerry lock exits with 127 and releases the lock if the command does not exist', async () => {
  const db = new MemoryDatabase();
  const run = await skerry(db, ['backup', '--', join(folder, 'nothing')]);
  expect([run.code, run.errors()]).toEqual([127, `skerry: cannot run ${join(folder, 'nothing')}: command not found\n`]);
  expect(db.locks.size).toBe(0);
});

test('if the lock is held, skerry lock runs nothing, and exits with 2 for --no-wait and with 3 for --timeout', async () => {
  const db = new MemoryDatabase();
  db.locks.set('backup', new AbortController());
  const file = join(folder, 'never');
  expect((await skerry(db, ['backup', '--no-wait', ...node(write, file)])).code).toBe(2);
  expect((await skerry(db, ['backup', '--timeout', '30', ...node(write, file)])).code).toBe(3);
  expect(existsSync(file)).toBe(false);
  expect(db.locks.size).toBe(1);
});

test('skerry lock stops the command and exits with 1 when the lock is lost', async () => {
  const db = new MemoryDatabase();
  const file = join(folder, 'lost');
  const running = skerry(db, ['backup', ...node(wait, file)]);
  await vi.waitFor(() => expect(existsSync(file)).toBe(true), 5_000);
  db.locks.get('backup')?.abort();
  const run = await running;
  expect([run.code, run.errors()]).toEqual([1, 'skerry: the lock was lost before the command finished\n']);
});

test('skerry lock stops the command and releases the lock when it is interrupted', async () => {
  const db = new MemoryDatabase();
  const file = join(folder, 'interrupted');
  const terminal = testTerminal();
  const running = skerry(db, ['backup', ...node(wait, file)], terminal);
  await vi.waitFor(() => expect(existsSync(file)).toBe(true), 5_000);
  terminal.interrupt();
  expect((await running).code).toBe(7);
  expect(db.locks.size).toBe(0);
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
  const db = new MemoryDatabase();
  const file = join(folder, 'family');
  const terminal = testTerminal();
  const running = skerry(db, ['backup', ...family(file)], terminal);
  await vi.waitFor(() => expect(readFileSync(file, 'utf8').split('\n')).toHaveLength(3), 5_000);
  let atRelease = '';
  db.onUnlock = () => (atRelease = readFileSync(file, 'utf8'));
  terminal.interrupt();
  await running;
  expect(atRelease.split('\n').toSorted()).toEqual(['', 'child ended', 'child runs', 'orphan ended', 'orphan runs']);
});

test('skerry lock stops the command before the lock expires if the region does not respond', async () => {
  const db = new MemoryDatabase();
  const file = join(folder, 'endangered');
  const running = skerry(db, ['backup', ...node(wait, file)]);
  await vi.waitFor(() => expect(existsSync(file)).toBe(true), 5_000);
  db.lockRemainingMs = 2_400;
  const run = await running;
  expect([run.code, run.errors()]).toEqual([
    1,
    'skerry: the region did not respond, and the lock may have been lost before the command finished\n',
  ]);
});

test.each([[['backup']], [['backup', '--ttl', '0', '--', 'true']]])('skerry lock %j is a usage error', async (args) => {
  const run = await skerry(new MemoryDatabase(), args);
  expect(run.code).toBe(1);
});
