import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { runCli } from '../../program.ts';
import type { CliContext } from '../../shared/invocation/command.ts';
import { runOnce, startCli, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

async function startWith(...keys: readonly string[]): Promise<TestCli> {
  const cli = await startCli();
  for (const key of keys) await cli.db.set(key, 'x');
  return cli;
}

describe('passing the output of kv ls --keys-only to kv del', () => {
  const keys = ['a\nb', 'b', ' c', 'd\\ne', "$'a\\nb'"];

  test('deletes exactly the listed keys, even if they contain newlines, spaces or quotes', async () => {
    const cli = await startWith(...keys, 'other');
    const lines = (await cli.run(['kv', 'ls', '--keys-only'])).printed().split('\n').slice(0, -1);
    expect(lines).toHaveLength(6);
    for (const line of lines.filter((each) => each !== 'other')) await cli.run(['kv', 'del', line]);
    expect(await cli.keys()).toEqual(['other']);
  });

  test('works with -0, which prints newlines in keys unescaped', async () => {
    const cli = await startWith(...keys, 'other');
    const parts = (await cli.run(['kv', 'ls', '--keys-only', '-0'])).printed().split('\0').slice(0, -1);
    expect(parts).toContain('a\nb');
    for (const part of parts.filter((each) => each !== 'other')) await cli.run(['kv', 'del', part]);
    expect(await cli.keys()).toEqual(['other']);
  });
});

describe('kv del --prefix', () => {
  test('asks for confirmation with the number of keys, and deletes keys of all types', async () => {
    const cli = await startWith('old/a', 'old/b', 'new');
    await cli.db.counter('old/c').add(1n);
    const run = await cli.run(['kv', 'del', 'old/', '--prefix'], { reply: 'y' });
    expect([run.code, run.printed(), run.errors()]).toEqual([
      0,
      'deleted 3 keys\n',
      'Delete 3 keys that start with old/? [y/N] ',
    ]);
    expect(await cli.keys()).toEqual(['new']);
  });

  test.each([
    ['the user does not confirm', '', 'refused: nothing was deleted'],
    [
      'there is no terminal to ask on',
      null,
      'refused: deleting 2 keys that start with old/ needs confirmation, but there is no terminal. Use --yes to confirm. Nothing was deleted',
    ],
  ])('deletes nothing if %s', async (_, reply, message) => {
    const cli = await startWith('old/a', 'old/b');
    const run = await cli.run(['kv', 'del', 'old/', '--prefix'], { reply });
    expect([run.code, run.printed(), run.errors().replace(/^.*\? \[y\/N\] /, '')]).toEqual([
      2,
      '',
      `skerry: ${message}\n`,
    ]);
    expect(await cli.keys()).toHaveLength(2);
  });

  test('does not ask with --yes, and reports the number of deleted keys in JSON', async () => {
    const run = await (await startWith('old/a')).run(['kv', 'del', 'old/', '--prefix', '--yes', '-o', 'json']);
    expect(JSON.parse(run.printed())).toEqual({ deleted: 1, timeout: false, region: 'region-1' });
  });

  test('refuses an empty prefix without --all', async () => {
    const cli = await startWith('a');
    const run = await cli.run(['kv', 'del', '', '--prefix', '--yes']);
    expect([run.code, run.errors()]).toEqual([
      1,
      "skerry: an empty prefix would delete every key. To do that, run: skerry kv del '' --prefix --all\n",
    ]);
    expect(await cli.keys()).toHaveLength(1);
    expect((await cli.run(['kv', 'del', '', '--prefix', '--all', '--yes'])).code).toBe(0);
    expect(await cli.keys()).toHaveLength(0);
  });

  test('exits with 3 after a timeout, and reports how many keys it deleted', async () => {
    const cli = await startCli({ limits: { listLimitMax: 1 } });
    for (const key of ['a1', 'a2']) await cli.db.set(key, 'x');
    cli.script = (db) => ({
      deletePrefix: (prefix, options) =>
        db.deletePrefix(prefix, { ...options, onProgress: () => void cli.cluster.disconnect(db) }),
    });
    const run = await cli.run(['kv', 'del', 'a', '--prefix', '--yes', '--timeout', '100']);
    expect([run.code, run.errors()]).toEqual([
      3,
      'timeout after deleting at least 1 key. Run the same command again to delete the rest\n',
    ]);
  });
});

describe('kv swap', () => {
  test('reads either the new or the old value from standard input, but not both', async () => {
    const cli = await startCli();
    await cli.run(['kv', 'swap', 'k', '-', '--absent'], { input: 'fast\n' });
    expect(await cli.text('k')).toBe('fast\n');
    expect((await cli.run(['kv', 'swap', 'k', 'slow', '-'], { input: 'fast\n' })).code).toBe(0);
    expect((await cli.run(['kv', 'swap', 'k', '-', '-'], { input: 'x' })).errors()).toBe(
      'skerry: only one of the values can come from standard input\n',
    );
  });

  test.each([
    [
      'fast\n',
      ['slow', 'fast'],
      'The value is "fast\\n"; expected "fast". They differ only in the trailing newline. To include it, pass the old value on standard input: echo … | skerry kv swap KEY NEW -',
    ],
    ['fast', ['slow', 'fas'], 'The value is "fast"; expected "fas".'],
    [
      `${'a'.repeat(100)}b`,
      ['slow', 'a'.repeat(101)],
      'The value is …"aaaaaaaaaaaaaaab"; expected …"aaaaaaaaaaaaaaaa".',
    ],
    ['fast', ['slow', '--absent'], 'The key already exists: "fast".'],
  ])('shows how the stored value %j differs from the expected value', async (value, args, message) => {
    const cli = await startCli();
    await cli.db.set('k', value);
    const run = await cli.run(['kv', 'swap', 'k', ...args]);
    expect([run.code, run.printed(), run.errors()]).toEqual([
      2,
      '',
      `refused: the key does not have the expected value\n${message}\n`,
    ]);
  });
});

test.each([
  [['kv', 'set', 'k', '-x'], 'Put -- before a value that begins with a dash: … -- -x\n'],
  [['set', 'add', 'k', '--x'], 'Put -- before a value that begins with a dash: … -- --x\n'],
  [['kv', 'get', '-k'], 'Put -- before a key that begins with a dash: … -- -k\n'],
])('%j suggests -- before an argument that begins with a dash', async (args, hint) => {
  const run = await runOnce(args);
  expect(run.code).toBe(1);
  expect(run.errors()).toContain(hint);
  expect(run.errors().match(/begins with a dash/g)).toHaveLength(1);
});

test('the error for an unknown flag does not suggest "--" if the command takes no value argument', async () => {
  const run = await runOnce(['kv', 'ls', '--colour']);
  expect(run.errors()).toBe("error: unknown option '--colour'\n(add --help for usage)\n");
});

test('kv set stops reading standard input at 256 MiB', async () => {
  const terminal = testTerminal();
  let chunks = 0;
  const endless = {
    ...terminal,
    input: async function* () {
      for (const chunk = new Uint8Array(16 * 1_024 * 1_024); ; chunks++) yield chunk;
    },
  };
  const cli = await startCli();
  expect(await runCli(['kv', 'set', 'k', '-'], endless, cli.connect)).toBe(1);
  expect(terminal.errors()).toBe('skerry: standard input exceeds 268435456 bytes, which is too large for a value\n');
  expect(chunks).toBe(16);
});

test('--timeout covers connecting and the call together', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const cli = await startWith('k');
  const given: unknown[] = [];
  const connect: CliContext['connect'] = async (endpoints, signal, options) => {
    given.push(options?.timeoutMs);
    vi.advanceTimersByTime(60);
    return cli.connect(endpoints, signal);
  };
  await runCli(['kv', 'get', 'k', '--timeout', '1000'], testTerminal(), connect);
  expect(given).toEqual([1_000]);
  expect(cli.calls.argumentsOf('get')).toMatchObject([['k', { timeoutMs: 940 }]]);
});
