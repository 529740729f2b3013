import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { disconnectCommands, takeDown } from '../../testing/faults.ts';
import { runOnce, startCli, type Run, type TestCli } from '../../testing/test-cli.ts';
import type { TestTerminalOptions } from '../../testing/test-terminal.ts';
import { unloadableDocument } from '../../testing/unloadable-document.ts';

function skerry(cli: TestCli, args: readonly string[], options: TestTerminalOptions = {}): Promise<Run> {
  return cli.run(['kv', ...args], options);
}

const accepted = /^accepted\treceipt region-1:0:[0-9a-f-]+\n$/;

describe('kv get', () => {
  test('prints the value and one newline', async () => {
    const cli = await startCli();
    await cli.db.set('a', 'one');
    await cli.db.set('b', 'line\n');
    expect((await skerry(cli, ['get', 'a'])).printed()).toBe('one\n');
    expect((await skerry(cli, ['get', 'b'])).printed()).toBe('line\n');
    expect(cli.calls.argumentsOf('close')).toHaveLength(cli.connections.length);
  });

  test('exits with 2 and prints nothing to standard output if the key does not exist', async () => {
    const run = await skerry(await startCli(), ['get', 'a']);
    expect([run.code, run.printed(), run.errors()]).toEqual([2, '', 'not found\n']);
  });

  test('prints the whole response as JSON, with a null value for a missing key', async () => {
    const cli = await startCli();
    expect(await skerry(cli, ['get', 'a', '-o', 'json']).then((run) => [run.code, JSON.parse(run.printed())])).toEqual([
      2,
      { valid: true, timeout: false, value: null, version: null, stamp: null, region: 'region-1' },
    ]);
    await cli.db.set('a', Buffer.of(0xff));
    expect(JSON.parse((await skerry(cli, ['get', 'a', '-o', 'json'])).printed())).toMatchObject({
      valueBase64: '/w==',
      version: await cli.version('a'),
    });
  });

  test('prints a binary value only with --bytes', async () => {
    const cli = await startCli();
    await cli.db.set('a', Buffer.of(0xff));
    expect(await skerry(cli, ['get', 'a'])).toMatchObject({ code: 1 });
    expect(await skerry(cli, ['get', 'a', '--bytes'])).toMatchObject({ code: 0 });
  });

  test('passes the consistency and timeout flags to the client', async () => {
    // The command subtracts the time that connecting took from --timeout.
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const cli = await startCli();
    await skerry(cli, ['get', 'a']);
    await skerry(cli, ['get', 'a', '--local', '--views', '2', '--no-wait']);
    await skerry(cli, ['get', 'a', '--timeout', '250']);
    expect(cli.calls.argumentsOf('get').map(([, options]) => options)).toEqual([
      { as: 'bytes', consistent: true, blocking: false as const, timeoutMs: 30_000 },
      { as: 'bytes', consistent: false, blocking: false, r: 2 },
      { as: 'bytes', consistent: true, blocking: false, timeoutMs: 250 },
    ]);
  });
});

describe('kv set, swap and del', () => {
  test('set writes the argument, or standard input for -', async () => {
    const cli = await startCli();
    expect((await skerry(cli, ['set', 'a', 'one'])).printed()).toBe(`applied\tversion ${await cli.version('a')}\n`);
    await skerry(cli, ['set', 'b', '-'], { input: 'two\n' });
    expect([await cli.text('a'), await cli.text('b')]).toEqual(['one', 'two\n']);
  });

  test('a quorum-less set prints its receipt', async () => {
    const cli = await startCli({ nodes: [2] });
    expect((await skerry(cli, ['set', 'a', '1', '--local', '--copies', '2'])).printed()).toMatch(accepted);
    expect(cli.calls.argumentsOf('set')).toEqual([
      ['a', Buffer.from('1'), { consistent: false, blocking: false as const, timeoutMs: 30_000, w: 2 }],
    ]);
  });

  const undecided = 'undecided: the write may have been applied, or may be applied later.';
  const loseQuorum = (cli: TestCli): Promise<void> => takeDown(cli, 'region-1-2');

  test.each<[string, (cli: TestCli) => Promise<void> | void, string[], string]>([
    ['undecided', disconnectCommands, [], `${undecided} To get the outcome, run: skerry resolve \\S+`],
    ['undecided without a ticket', disconnectCommands, ['--local'], `${undecided} Retry the write`],
    [
      'undecided with a receipt',
      loseQuorum,
      ['--local', '--copies', '2'],
      `${undecided} To get the outcome, run: skerry receipt wait region-1:\\S+`,
    ],
    ['not applied', loseQuorum, [], 'not applied: the write had no effect and is safe to retry'],
  ])(
    'a timeout that left the write %s exits with 3 and explains the next step',
    async (...[, fault, flags, message]) => {
      const cli = await startCli({ nodes: [2] });
      await fault(cli);
      const run = await skerry(cli, ['set', 'a', '1', '--no-wait', ...flags]);
      expect([run.code, run.printed(), run.errors()]).toEqual([
        3,
        '',
        expect.stringMatching(`^timeout, ${message}\n$`),
      ]);
    },
  );

  test('swap takes NEW OLD, NEW --absent and OLD --delete, and exits with 2 on a mismatch', async () => {
    const cli = await startCli();
    const codes: number[] = [];
    for (const args of [
      ['red', '--absent'],
      ['red', '--absent'],
      ['green', 'red'],
      ['blue', 'red'],
      ['red', '--delete'],
      ['green', '--delete'],
    ]) {
      codes.push((await skerry(cli, ['swap', 'color', ...args])).code);
    }
    expect(codes).toEqual([0, 2, 0, 2, 2, 0]);
    expect(await cli.text('color')).toBeNull();
  });

  test('del succeeds for an existing and for a missing key, and reports whether the key existed', async () => {
    const cli = await startCli();
    await cli.db.set('a', '1');
    const [first, second] = [await skerry(cli, ['del', 'a']), await skerry(cli, ['del', 'a'])];
    expect([first.code, second.code]).toEqual([0, 0]);
    expect([first.printed(), second.printed()]).toEqual(['deleted\n', 'there was no such key\n']);
    expect(await cli.keys()).toHaveLength(0);
    const json = await skerry(cli, ['del', 'a', '-o', 'json']);
    expect(JSON.parse(json.printed())).toMatchObject({ valid: true, existed: false });
  });

  test('a quorum-less del prints its receipt', async () => {
    const cli = await startCli();
    await cli.db.set('a', '1');
    expect((await skerry(cli, ['del', 'a', '--local'])).printed()).toMatch(accepted);
  });
});

describe('a usage error exits with 1, explains the mistake and sends no request', () => {
  test.each([
    [['get'], "missing required argument 'key'"],
    [['get', 'a', 'b'], 'too many arguments'],
    [['get', 'a', '--colour'], "unknown option '--colour'"],
    [['get', 'a', '--timeout', '0'], 'It must be an integer of at least 1 ms.'],
    [['get', 'a', '--timeout', '5 weeks'], 'with the units ms, s, m, h or d, as in 1h30m'],
    [['get', 'a', '--views', '2'], '--views requires --local'],
    [['set', 'a', '1', '--copies', '2'], '--copies requires --local'],
    [['swap', 'a', '1'], 'swap needs the new and the old value'],
    [['swap', 'a', '1', '2', '--absent'], 'swap needs one value'],
    [['swap', 'a', '1', '--absent', '--delete'], 'use only one of'],
    [['get', 'a', '-o', 'xml'], 'Allowed choices are json, table'],
    [['get', 'a', '--endpoint', 'localhost'], 'localhost is not an endpoint'],
    [['get', 'a', '--endpoint', 'a:7110', '--tls-ca', 'ca.pem'], 'use wss://a:7110'],
    [['get', 'a', '--endpoint', 'http://a:7112'], 'http://a:7112 is not an endpoint; use ws://a:7112'],
    [['frob'], "unknown command 'frob'"],
  ])('kv %j', async (args, message) => {
    const run = await runOnce(['kv', ...args]);
    expect([run.code, run.printed()]).toEqual([1, '']);
    expect(run.errors()).toContain(message);
    // A write command lists the regions while it checks its arguments.
    expect((run.cli?.calls.names ?? []).filter((name) => name !== 'regions' && name !== 'close')).toEqual([]);
  });
});

describe('kv ls', () => {
  test('prints keys and values across pages, and escapes terminal control characters', async () => {
    const cli = await startCli();
    await cli.db.set('p/\u001b[2J', 'x\ny');
    await cli.db.set('q', 'no');
    expect((await skerry(cli, ['ls', 'p/'])).printed()).toBe(
      'KEY          TYPE      BYTES  VALUE\np/\\u001b[2J  register      3  x\\ny\n',
    );
    await Promise.all(Array.from({ length: 1_200 }, (_, i) => cli.db.set(`n/${i}`, 'v')));
    expect((await skerry(cli, ['ls', 'n/', '--keys-only'])).printed().split('\n')).toHaveLength(1_201);
    expect(JSON.parse((await skerry(cli, ['ls', 'n/', '--limit', '2', '-o', 'json'])).printed())).toEqual([
      { key: 'n/0', value: 'v', version: await cli.version('n/0'), region: 'region-1' },
      { key: 'n/1', value: 'v', version: await cli.version('n/1'), region: 'region-1' },
    ]);
  });
});

describe('values of other types', () => {
  test('are formatted according to their type in kv ls', async () => {
    const cli = await startCli();
    for (const line of [
      'counter add c 5',
      'doc set d {"n":1}',
      'flag enable f',
      'set add s a',
      'set add s b',
      'doc set x {"n":1}',
    ])
      await cli.line(line);
    cli.script = (db) => unloadableDocument(db, 'x');
    expect((await skerry(cli, ['ls'])).printed().split('\n').slice(1, 6)).toEqual([
      'c    counter       -  5',
      'd    document      -  {"n":1}',
      'f    flag          -  enabled',
      's    set           -  {"a", "b"}',
      'x    document      -  (too long a history)',
    ]);
    expect(JSON.parse((await skerry(cli, ['ls', 's', '-o', 'json'])).printed())).toEqual([
      {
        key: 's',
        view: { type: 'set', elements: ['a', 'b'] },
        version: await cli.version('s'),
        region: 'region-1',
      },
    ]);
  });

  test('are prefixed with their type in kv watch', async () => {
    const cli = await startCli();
    for (const element of ['a', 'b']) await cli.db.setOf('s').add(element);
    expect((await cli.line('kv watch s --from-state --count 1')).out).toBe('s\tset {"a", "b"}\n');
    expect(JSON.parse((await cli.line('kv watch s --from-state --count 1 -o json')).out)).toMatchObject({
      key: 's',
      view: { type: 'set', elements: ['a', 'b'] },
      state: true,
    });
  });
});

describe('kv watch', () => {
  /** Watches a batch of two changes, and then a batch of one. */
  async function watched(cli: TestCli, ...flags: readonly string[]): Promise<string> {
    await cli.db.set('b', '0');
    const run = await cli.watch(['kv', 'watch', '', '--prefix', ...flags], async () => {
      await cli.db.txn({ then: [{ set: 'a', value: '1' }, { delete: 'b' }] });
      await cli.cluster.advance(100);
      await cli.db.set('a', '2');
    });
    return run.printed();
  }

  test('includes the region and the `behind` (possibly stale) flag in its JSON output', async () => {
    const cli = await startCli();
    cli.script = (db) => ({
      async *watch(key, options) {
        for await (const batch of db.watch(key, options)) yield { ...batch, behind: true };
      },
    });
    const run = await cli.watch(['kv', 'watch', 'a', '--count', '1', '-o', 'json'], () => cli.db.set('a', '1'));
    expect(JSON.parse(run.printed())).toMatchObject({ key: 'a', value: '1', region: 'region-1', behind: true });
    expect(run.errors()).toBe(
      'Warning: the node or its region is behind, so this response may lack data; see skerry status\n',
    );
  });

  test('prints a line per change', async () => {
    expect(await watched(await startCli(), '--count', '3')).toBe('a\t1\nb\t(deleted)\na\t2\n');
  });

  test('prints the cursor with the last change of each batch, and stops at the count', async () => {
    const cli = await startCli();
    const lines = (await watched(cli, '--count', '3', '-o', 'json')).trimEnd().split('\n');
    const cursors = lines.map((line) => (JSON.parse(line) as { cursor?: string }).cursor);
    expect(cursors).toEqual([undefined, expect.any(String), expect.any(String)]);
    const resumed = await skerry(cli, ['watch', '', '--prefix', '--count', '1', '--cursor', cursors[1] ?? '']);
    expect(resumed.printed()).toBe('a\t2\n');
    expect(await watched(cli, '--count', '1')).toBe('a\t1\n');
  });
});
