import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nodeId } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import type { Member } from '@skerry/protocol';
import { openStorage } from '@skerry/storage-lmdb';
import type { Command } from 'commander';
import { afterEach, describe, expect, test } from 'vitest';
import { buildProgram, runCli } from '../program.ts';
import { temporaryFolder } from '../testing/fake-node.ts';
import { MemoryDatabase, type Script } from '../testing/memory-database.ts';
import { testTerminal, type TestTerminal, type TestTerminalOptions } from '../testing/test-terminal.ts';

async function skerry(
  args: readonly string[],
  script: Script = {},
  env: NonNullable<TestTerminalOptions['env']> = {},
): Promise<TestTerminal & { code: number; db: MemoryDatabase }> {
  const terminal = testTerminal({ env });
  const db = new MemoryDatabase(script);
  const code = await runCli(args, terminal, db.connect);
  return Object.assign(terminal, { code, db });
}

const closing: (() => void)[] = [];

afterEach(() => {
  for (const close of closing.splice(0)) close();
});

/** Starts a fake admin API that reports this node status. */
async function admin(status: object): Promise<string> {
  const server = createServer(({ headers }, response) =>
    response.end(
      JSON.stringify({
        cluster: 'c',
        region: 'region-1',
        node: 'a',
        clientUrl: 'ws://127.0.0.1:1',
        adminUrl: `http://${headers.host}`,
        ...status,
      }),
    ),
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closing.push(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function member(name: string, adminUrl: string): Member {
  return { node: nodeId(name), role: 'voter', clientUrl: 'ws://127.0.0.1:1', adminUrl };
}

function partition(quorum: boolean): object {
  return { partition: 0, role: 'leader', term: 3, leader: 'a', commit: 9, applied: 8, pending: 1, quorum };
}

test('--help succeeds for every command', async () => {
  const context = { terminal: testTerminal(), connect: () => Promise.reject(new Error('never')), exit: 0 as const };
  const namesOf = (command: Command, path: readonly string[]): string[][] => [
    [...path],
    ...command.commands.flatMap((child) => namesOf(child, [...path, child.name()])),
  ];
  const failed: string[] = [];
  for (const words of namesOf(await buildProgram(context), [])) {
    const { code, errors } = await skerry([...words, '--help']);
    if (code !== 0) failed.push(`${words.join(' ')}: ${errors()}`);
  }
  expect(failed).toEqual([]);
});

test('no command connects without an endpoint or a running dev cluster', async () => {
  const context = { terminal: testTerminal(), connect: () => Promise.reject(new Error('never')), exit: 0 };
  const pathsOf = (command: Command, path: readonly string[]): string[][] => [
    ...(command.options.some(({ long }) => long === '--endpoint') ? [[...path, ...argumentsOf(command)]] : []),
    ...command.commands.flatMap((child) => pathsOf(child, [...path, child.name()])),
  ];
  const values: Record<string, string> = { '--prefix': '1/', '--until': '1h' };
  const argumentsOf = ({ options, registeredArguments }: Command): string[] => [
    ...options.filter(({ mandatory }) => mandatory).flatMap(({ long }) => [long ?? '', values[long ?? ''] ?? '1']),
    ...registeredArguments.filter(({ required }) => required).map(({ argChoices }) => argChoices?.[0] ?? '1'),
  ];
  // These two read their manifest before they connect.
  const withSource = (words: string[]): string[] =>
    ['plan', 'apply'].includes(words.join(' ')) ? [...words, '1', '--prefix', '1/'] : words;
  const commands = pathsOf(await buildProgram(context), []).map(withSource);
  expect(commands.length).toBeGreaterThan(30);
  for (const words of commands) {
    const run = await skerry(words, {}, { SKERRY_ENDPOINTS: undefined });
    expect([run.code, run.db.calls], words.join(' ')).toEqual([1, []]);
    expect(run.errors(), words.join(' ')).toContain(
      'no dev cluster is running in /nonexistent; start one with: skerry dev. Nothing was sent.',
    );
  }
  // The test loads all commands, which is slow on a busy machine.
}, 120_000);

test.each([
  ['--failover', true, 'use --no-failover to wait for region-1'],
  ['--no-failover', false, '--no-failover does not apply to --local'],
])(
  'with %s, a failover causes one warning on standard error, and changes neither the output nor the exit code',
  async (flag, failover, hint) => {
    const terminal = testTerminal({ env: { SKERRY_FAILOVER: `${!failover}` } });
    const db = new MemoryDatabase();
    db.values.set('k', Buffer.from('v'));
    const told: unknown[] = [];
    const code = await runCli(['kv', 'get', 'k', '--local', '--home', 'region-1', flag], terminal, (_, __, options) => {
      told.push(options?.home, options?.failover);
      options?.onAway?.('region-2', 'region-1', ['region-1', 'region-2']);
      options?.onAway?.('region-2', 'region-1', ['region-1', 'region-2']);
      return Promise.resolve(db);
    });
    expect([code, terminal.printed(), told]).toEqual([0, 'v\n', ['region-1', failover]]);
    expect(terminal.errors()).toBe(
      `Warning: region-1 is unreachable, so this response comes from region-2 (${hint})\n`,
    );
  },
);

describe('status', () => {
  test('prints a row per node and partition, and a row for an unreachable node', async () => {
    const up = await admin({ storageFull: false, partitions: [partition(true)] });
    const run = await skerry(['status'], { members: [member('a', up), member('b', 'http://127.0.0.1:1')] });
    expect(run.printed().split('\n').slice(1, 3)).toEqual([
      expect.stringMatching(/^a +0 +leader +3 +a +9 +8 +1 +ok$/) as string,
      expect.stringMatching(/^b +- +unreachable \(/) as string,
    ]);
    expect(run.code).toBe(0);
  });

  test.each([{ cluster: 'other' }, { region: 'other' }, { node: 'other' }, { clientUrl: 'ws://other' }])(
    "reports a different server at a member's address if the response has %j",
    async (other) => {
      const url = await admin({ storageFull: false, partitions: [partition(true)], ...other });
      const run = await skerry(['status'], { members: [member('a', url)] });
      expect([run.code, run.printed()]).toEqual([2, expect.stringContaining(`another server responds at ${url}`)]);
    },
  );

  test('exits with 2 when no node has a quorum', async () => {
    const alone = await admin({ storageFull: false, partitions: [partition(false)] });
    expect((await skerry(['status'], { members: [member('a', alone)] })).code).toBe(2);
    expect((await skerry(['status'], { members: [] })).code).toBe(2);
  });
});

describe('member', () => {
  const urls = ['--peer', 'ws://h:1', '--client', 'ws://h:2', '--admin', 'http://h:3'];
  const spec = {
    node: 'c',
    peerUrl: 'ws://h:1',
    clientUrl: 'ws://h:2',
    adminUrl: 'http://h:3',
    learner: false,
    replica: null,
  };

  test.each([
    [['add', 'c', ...urls], { add: [spec], remove: [] }],
    [['add', 'c', ...urls, '--learner'], { add: [{ ...spec, learner: true }], remove: [] }],
    [['remove', 'b'], { add: [], remove: ['b'] }],
    [['remove', 'b', '--force'], { add: [], remove: ['b'], force: true }],
    [['replace', 'b', 'c', ...urls, '--force'], { add: [spec], remove: ['b'], force: true }],
    [['replace', 'b', 'c', ...urls], { add: [spec], remove: ['b'] }],
  ])('%j requests a single membership change', async (args, change) => {
    const run = await skerry(['member', ...args]);
    expect([run.code, run.printed()]).toEqual([0, 'done\n']);
    expect(run.db.calls.at(-1)?.slice(0, 2)).toEqual(['changeMembers', change]);
  });

  test('transfer accepts no arguments, a target node, or a target node with --partition', async () => {
    const calls = [];
    for (const args of [[], ['b'], ['b', '--partition', '0']])
      calls.push((await skerry(['member', 'transfer', ...args])).db.calls.at(-1)?.[1]);
    expect(calls).toEqual([
      { partition: null, to: null },
      { partition: null, to: 'b' },
      { partition: 0, to: 'b' },
    ]);
  });

  test.each([
    [['add', 'c'], "required option '--peer <url>' not specified"],
    [['remove', 'a/b'], 'a/b is not a valid node name'],
    [['replace', 'c', 'c', ...urls], 'start it with skerry server --rebuild'],
  ])('%j is refused', async (args, message) => {
    const run = await skerry(['member', ...args]);
    expect(run.code).toBe(1);
    expect(run.errors()).toContain(message);
  });
});

describe('receipt and resolve', () => {
  test.each([
    [{ state: 'promoted' as const, version: '7', timeout: false }, 0, 'promoted\tversion 7\n'],
    [{ state: 'rejected' as const, reason: 'WRONG_TYPE', version: null, timeout: false }, 2, 'rejected\tWRONG_TYPE\n'],
    [{ state: 'unknown' as const, version: null, timeout: false }, 2, 'unknown\n'],
    [{ state: 'accepted' as const, version: null, timeout: true }, 3, ''],
  ])('receipt wait maps the receipt %j to its output and exit code', async (receipt, code, printed) => {
    const run = await skerry(['receipt', 'wait', 'r1:0:000000000001-1'], { receipt });
    expect([run.code, run.printed()]).toEqual([code, printed]);
    expect(run.db.calls.at(-1)).toEqual(['receipt', 'r1:0:000000000001-1', { blocking: true, waitUntilKnown: true }]);
  });

  test('resolve prints the outcome of the write', async () => {
    const write = { valid: true, timeout: false, value: null, version: '9', outcome: 'applied' as const };
    expect((await skerry(['resolve', 't1'], { write })).printed()).toBe('applied\tversion 9\n');
  });
});

describe('a SkerryError', () => {
  test.each([
    [{ code: 'TIMEOUT' as const }, 3],
    [{ code: 'TICKET_UNKNOWN' as const }, 2],
    [{ code: 'MEMBER_EXISTS' as const }, 2],
    [{ code: 'NO_ENDPOINT' as const }, 1],
    [{ code: 'CONNECTION_LOST' as const, ticket: 't1' }, 1],
  ])('with %j is printed with its code, and sets the matching exit code', async (options, code) => {
    const terminal = testTerminal();
    expect(await runCli(['kv', 'get', 'a'], terminal, () => Promise.reject(new SkerryError(options)))).toBe(code);
    expect(terminal.errors()).toMatch(new RegExp(`^skerry: ${options.code}: .*\\n`));
    expect(terminal.errors().includes('skerry resolve t1')).toBe('ticket' in options);
  });
});

describe('check history', () => {
  function historyFile(folder: string, name: string, read: string): string {
    const path = join(folder, name);
    const lines = [
      '{:process 0, :type :invoke, :f :put, :key "0", :value "x"}',
      '{:process 0, :type :ok, :f :put, :key "0", :value "x"}',
      '{:process 1, :type :invoke, :f :get, :key "0", :value nil}',
      `{:process 1, :type :ok, :f :get, :key "0", :value "${read}"}`,
    ];
    writeFileSync(path, `${lines.join('\n')}\n`);
    return path;
  }

  test('prints a verdict for each file, and exits with 2 if a history is not linearizable', async () => {
    using folder = temporaryFolder();
    const good = historyFile(folder.path, 'good', 'x');
    const bad = historyFile(folder.path, 'bad', '');
    expect(await skerry(['check', 'history', good])).toMatchObject({ code: 0 });
    const run = await skerry(['check', 'history', good, bad]);
    expect([run.code, run.printed()]).toEqual([2, `${good} linearizable\n${bad} violated\n`]);
    expect((await skerry(['check', 'history', bad, '--explain'])).printed().length).toBeGreaterThan(
      run.printed().length,
    );
  });

  test('reports an invalid or missing file as unknown with the reason, and continues with the other files', async () => {
    using folder = temporaryFolder();
    const file = (name: string, text: string): string => {
      writeFileSync(join(folder.path, name), text);
      return join(folder.path, name);
    };
    const good = historyFile(folder.path, 'good', 'x');
    const text = readFileSync(good, 'utf8');
    const odd = [
      file('hello', 'hello\n'),
      file('empty', ''),
      file('line', `${text}and then?\n`),
      join(folder.path, 'gone'),
    ];
    const run = await skerry(['check', 'history', ...odd, good]);
    const lines = [...odd.map((path) => `${path} unknown`), `${good} linearizable`];
    expect([run.code, run.printed()]).toEqual([1, `${lines.join('\n')}\n`]);
    expect(run.errors().split('\n')).toEqual([
      expect.stringContaining(`skerry: ${odd[0]}: line 1: unknown history format`),
      `skerry: ${odd[1]}: line 1: the history is empty`,
      expect.stringContaining(`skerry: ${odd[2]}: line 5: not a porcupine line`),
      expect.stringContaining(`skerry: cannot read ${odd[3]}`),
      '',
    ]);
    const crlf = file('crlf', text.replaceAll('\n', '\r\n'));
    expect((await skerry(['check', 'history', crlf])).printed()).toBe(`${crlf} linearizable\n`);
    // Decoded as UTF-8, the Latin-1 characters `é` and `è` would become the same value.
    const latin1 = join(folder.path, 'latin1');
    writeFileSync(latin1, Buffer.from(text.replace('"x"', '"\u00e9"'), 'latin1'));
    expect(await skerry(['check', 'history', latin1])).toMatchObject({ code: 1 });
    const utf16 = join(folder.path, 'utf16');
    writeFileSync(utf16, `\uFEFF${text}`, 'utf16le');
    expect((await skerry(['check', 'history', utf16])).printed()).toBe(`${utf16} linearizable\n`);
    const asJson = await skerry(['check', 'history', odd[1] as string, '-o', 'json']);
    expect(JSON.parse(asJson.printed())).toEqual({
      file: odd[1],
      verdict: 'unknown',
      problem: `${odd[1]}: line 1: the history is empty`,
    });
  });
});

describe('log last', () => {
  test('prints new records byte for byte, and holds back an incomplete last line', async () => {
    using folder = temporaryFolder();
    const file = join(folder.path, 'log');
    const db = new MemoryDatabase();
    const out: Buffer[] = [];
    const last = async (): Promise<void> => {
      const terminal = { ...testTerminal(), out: (data: string | Uint8Array) => void out.push(Buffer.from(data)) };
      expect(await runCli(['log', 'last', 's', file], terminal, db.connect)).toBe(0);
    };
    const first = Buffer.from([0x61, 0xff, 0x0a]);
    writeFileSync(file, Buffer.concat([first, Buffer.from('half')]));
    await last();
    writeFileSync(file, Buffer.concat([first, Buffer.from('half ünd\n')]));
    await last();
    expect(out).toEqual([first, Buffer.from('half ünd\n')]);
  });

  test('prints the records as JSON, and fails for a missing file', async () => {
    const terminal = testTerminal({ input: 'a\nb\n' });
    await runCli(['log', 'last', 's', '-', '-o', 'json'], terminal, new MemoryDatabase().connect);
    expect(JSON.parse(terminal.printed())).toEqual({ server: 's', records: ['a', 'b'] });
    expect(await skerry(['log', 'last', 's', '/nonexistent/x'])).toMatchObject({ code: 1 });
    const mixed = testTerminal({ input: Buffer.concat([Buffer.from('ü\n'), Buffer.from('\u00fc\n', 'latin1')]) });
    await runCli(['log', 'last', 's', '-', '-o', 'json'], mixed, new MemoryDatabase().connect);
    expect(JSON.parse(mixed.printed())).toEqual({ server: 's', records: ['ü', { valueBase64: '/A==' }] });
  });
});

describe('server', () => {
  // A node lets its process exit despite an IPC channel, but this process needs the channel until the runner stops it.
  afterEach(() => process.channel?.ref());

  test('lists every problem of its configuration and exits with 78', async () => {
    const run = await skerry(['server', '--node', 'a/b', '--client-port', 'x']);
    expect(run.code).toBe(78);
    expect(run.errors()).toContain('  region: is required\n');
    expect(run.errors()).toContain('  clientPort: must be a number');
  });

  test('rejects a configuration file that is not UTF-8, and accepts a byte-order mark', async () => {
    using folder = temporaryFolder();
    const config = join(folder.path, 'node.json');
    writeFileSync(config, Buffer.from('{"dataFolder": "/data/z\u00fcrich"}', 'latin1'));
    const run = await skerry(['server', '--config', config]);
    expect([run.code, run.errors()]).toEqual([78, expect.stringContaining('line 1 has the byte 0xFC') as string]);
    writeFileSync(config, '\uFEFF{"region": true}');
    const marked = await skerry(['server', '--config', config]);
    expect([marked.code, marked.errors()]).toEqual([78, expect.stringContaining('  region: Invalid input') as string]);
  });

  test('rejects an unknown flag', async () => {
    const run = await skerry(['server', '--colour', 'red']);
    expect([run.code, run.errors().split('\n')[0]]).toEqual([1, "error: unknown option '--colour'"]);
  });

  test('does not rebuild through a node of another cluster', async () => {
    using folder = temporaryFolder();
    const words =
      'server --node a --region region-1 --cluster mine --bootstrap a,b --peers b=ws://127.0.0.1:1 --rebuild';
    const run = await skerry([...words.split(' '), '--data-folder', join(folder.path, 'a')]);
    expect(run.errors()).toContain('--via leads to region region-1 of cluster c');
    expect(run.db.calls.map(([name]) => name)).not.toContain('changeMembers');
  });

  test('refuses --rebuild for a node without peers, and leaves its data in place', async () => {
    using folder = temporaryFolder();
    const events = { onFull: () => {}, onCorrupt: () => {} };
    await (await openStorage({ folder: folder.path, events })).close();
    const before = readdirSync(folder.path);
    const words = 'server --node a --region region-1 --bootstrap a --rebuild --data-folder';
    const run = await skerry([...words.split(' '), folder.path]);
    expect(run.errors()).toContain('cannot rebuild a node that has no peers');
    expect(readdirSync(folder.path)).toEqual(before);
  });

  test('refuses --rebuild without the address of a running node', async () => {
    const words = 'server --node a --region r --data-folder /nonexistent/a --bootstrap a --rebuild';
    const run = await skerry(words.split(' '), {}, { SKERRY_ENDPOINTS: undefined });
    expect([run.code, run.errors()]).toEqual([
      1,
      'skerry: --rebuild needs the client address of a running node in the region, such as --via ws://host:7110\n',
    ]);
  });
});

test('doc set stops reading a file at its size limit', async () => {
  using folder = temporaryFolder();
  const file = join(folder.path, 'note.json');
  writeFileSync(file, '{"a":1}'.padEnd(5_000_000));
  const large = await skerry(['doc', 'set', 'k', '--file', file]);
  expect([large.code, large.errors()]).toEqual([1, expect.stringMatching(/exceeds 4194304 bytes.*--max-bytes/)]);
  writeFileSync(file, '{"a":1}');
  expect((await skerry(['doc', 'set', 'k', '--file', file, '--max-bytes', '6'])).code).toBe(1);
  expect((await skerry(['doc', 'set', 'k', '--file', file, '--max-bytes', '7'])).code).toBe(0);
});
