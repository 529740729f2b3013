import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SkerryError } from '@skerry/client';
import { nodeUri } from '@skerry/sockets';
import { openStorage } from '@skerry/storage-lmdb';
import { proxyOf } from '@skerry/testing/internal';
import type { Command } from 'commander';
import { afterEach, describe, expect, test } from 'vitest';
import { buildProgram, runCli } from '../program.ts';
import { temporaryFolder } from '../testing/fake-node.ts';
import { foreignCertificate } from '../testing/foreign-certificates.ts';
import { startWithoutQuorum, disconnectCommands } from '../testing/faults.ts';
import { runOnce, startCli, type Run, type TestCli } from '../testing/test-cli.ts';
import { testTerminal } from '../testing/test-terminal.ts';

const closing: (() => void)[] = [];

afterEach(() => {
  for (const close of closing.splice(0)) close();
});

/** Starts a fake admin API that reports this node status. */
async function admin(status: object): Promise<string> {
  const server = createServer(({ headers }, response) =>
    response.end(
      JSON.stringify({
        cluster: 'test',
        region: 'region-1',
        node: 'region-1-1',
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

/** Runs `skerry status` in a region whose nodes have these admin ports. */
async function statusWith(...adminUrls: readonly string[]): Promise<Run> {
  const cli = await startCli({ nodes: [adminUrls.length] });
  cli.script = (db) => ({
    members: db.members.map((member, at) => ({
      ...member,
      clientUrl: 'ws://127.0.0.1:1',
      adminUrl: adminUrls[at] ?? '',
    })),
  });
  return cli.run(['status']);
}

function partition(quorum: boolean): object {
  return { partition: 0, role: 'leader', term: 3, leader: 'region-1-1', commit: 9, applied: 8, pending: 1, quorum };
}

test('status says why the first voters are not agreed', async () => {
  const votingRegions = { version: 0, voters: [], pending: 'south has not connected' };
  const run = await statusWith(await admin({ partitions: [partition(true)], votingRegions }));
  expect(run.errors()).toContain('calls that wait for other regions are unavailable: south has not connected\n');
});

test('--help succeeds for every command', async () => {
  const context = { terminal: testTerminal(), connect: () => Promise.reject(new Error('never')), exit: 0 as const };
  const namesOf = (command: Command, path: readonly string[]): string[][] => [
    [...path],
    ...command.commands.flatMap((child) => namesOf(child, [...path, child.name()])),
  ];
  const failed: string[] = [];
  for (const words of namesOf(await buildProgram(context), [])) {
    const { code, errors } = await runOnce([...words, '--help']);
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
    const run = await runOnce(words, { env: { SKERRY_ENDPOINTS: undefined } });
    expect([run.code, run.cli], words.join(' ')).toEqual([1, null]);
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
    // The listing takes two responses.
    const cli = await startCli({ nodes: [1, 1], limits: { listLimitMax: 1 } });
    for (const key of ['k', 'l']) await cli.db.set(key, 'v');
    await cli.cluster.converged();
    cli.cluster.cut('region-1');
    cli.region = 'region-2';
    const err = `Warning: region-1 is unreachable, so this response comes from region-2 (${hint})\n`;
    const options = { env: { SKERRY_FAILOVER: `${!failover}` } };
    expect(await cli.line(`kv get k --local --home region-1 ${flag}`, options)).toEqual({ code: 0, out: 'v\n', err });
    expect(cli.connections).toMatchObject([{ home: 'region-1', failover }]);
    expect(await cli.line(`kv ls --keys-only --local --home region-1 ${flag}`, options)).toEqual({
      code: 0,
      out: 'k\nl\n',
      err,
    });
  },
);

describe('status', () => {
  test('prints a row per node and partition, and a row for an unreachable node', async () => {
    const up = await admin({ storageFull: false, partitions: [partition(true)] });
    const run = await statusWith(up, 'http://127.0.0.1:1');
    expect(run.printed().split('\n').slice(1, 3)).toEqual([
      expect.stringMatching(/^region-1-1 +0 +leader +3 +region-1-1 +9 +8 +1 +ok$/) as string,
      expect.stringMatching(/^region-1-2 +- +unreachable \(/) as string,
    ]);
    expect(run.code).toBe(0);
  });

  test.each([{ cluster: 'other' }, { region: 'other' }, { node: 'other' }, { clientUrl: 'ws://other' }])(
    "reports a different server at a member's address if the response has %j",
    async (other) => {
      const url = await admin({ storageFull: false, partitions: [partition(true)], ...other });
      const run = await statusWith(url);
      expect([run.code, run.printed()]).toEqual([2, expect.stringContaining(`another server responds at ${url}`)]);
    },
  );

  test("warns if a node's clock is far from this machine's", async () => {
    const warnings = async (timeMs: number): Promise<string> =>
      (await statusWith(await admin({ partitions: [partition(true)], timeMs }))).errors();
    expect(await warnings(Date.now())).toBe('');
    expect(await warnings(Date.UTC(2100, 0))).toContain('The clock of region-1-1 shows 2100-01-01T00:00:00.000Z');
  });

  test('says that the other regions are up', async () => {
    const regions = ['self', 'up'].map((state, at) => ({
      region: `region-${at + 1}`,
      state,
      nodes: [],
      partitions: [],
    }));
    const partitions = [{ ...partition(true), voters: ['region-1-1'] }];
    const run = await statusWith(await admin({ partitions, regions, connectedPeers: [], cut: [], cutRegions: [] }));
    expect(run.errors()).toContain('2 of 2 regions are up, reachable without a relay and not lagging.');
  });

  test('stops waiting for a silent node after --timeout, and exits with 3', async () => {
    const silent = createServer(() => {});
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    closing.push(() => silent.close());
    const cli = await startCli();
    const adminUrl = `http://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    cli.script = (db) => ({ members: db.members.map((member) => ({ ...member, clientUrl: adminUrl, adminUrl })) });
    expect(await cli.line('status --timeout 100')).toMatchObject({
      code: 3,
      out: expect.stringContaining('no response before the timeout'),
    });
  });

  test('exits with 2 when no node has a quorum', async () => {
    const alone = await admin({ storageFull: false, partitions: [partition(false)] });
    expect((await statusWith(alone)).code).toBe(2);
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
    [['remove', 'region-1-3'], { add: [], remove: ['region-1-3'] }],
    [['remove', 'region-1-3', '--force'], { add: [], remove: ['region-1-3'], force: true }],
    [['replace', 'region-1-3', 'c', ...urls, '--force'], { add: [spec], remove: ['region-1-3'], force: true }],
    [['replace', 'region-1-3', 'c', ...urls], { add: [spec], remove: ['region-1-3'] }],
  ])('%j requests a single membership change', async (args, change) => {
    const cli = await startCli({ nodes: [3] });
    // The cluster has no spare node that could join.
    if (change.add.length > 0) cli.script = () => ({ changeMembers: () => Promise.resolve() });
    const run = await cli.run(['member', ...args]);
    expect([run.code, run.printed()]).toEqual([0, 'done\n']);
    expect(cli.calls.argumentsOf('changeMembers')).toEqual([
      [{ force: false, blocking: false as const, timeoutMs: Infinity, ...change }],
    ]);
  });

  test('transfer accepts no arguments, a target node, or a target node with --partition', async () => {
    const cli = await startCli({ nodes: [3] });
    for (const args of [[], ['region-1-3'], ['region-1-3', '--partition', '0']])
      expect((await cli.run(['member', 'transfer', ...args])).code).toBe(0);
    expect((await cli.db.status()).partitions).toMatchObject([{ leader: 'region-1-3' }]);
    expect(cli.calls.argumentsOf('transferLeadership').flat()).toMatchObject([
      { partition: null, to: null },
      { partition: null, to: 'region-1-3' },
      { partition: 0, to: 'region-1-3' },
    ]);
  });

  test.each([
    [['add', 'c'], "required option '--peer <url>' not specified"],
    [['remove', 'a/b'], 'a/b is not a valid node name'],
    [['replace', 'c', 'c', ...urls], 'start it with skerry server --rebuild'],
  ])('%j is refused', async (args, message) => {
    const run = await runOnce(['member', ...args]);
    expect(run.code).toBe(1);
    expect(run.errors()).toContain(message);
  });
});

describe('receipt and resolve', () => {
  const acceptedBy = async (cli: TestCli): Promise<string> =>
    (await cli.line('set k v --local')).out.replace('accepted\treceipt ', '').trim();

  test('receipt wait waits until the write is promoted, and prints its version', async () => {
    const cli = await startWithoutQuorum();
    const receipt = await acceptedBy(cli);
    cli.script = (db) => {
      db.runtime.setTimer(2_000, () => void cli.cluster.restart('region-1-2'));
      return {};
    };
    const { code, out } = await cli.line(`receipt wait ${receipt}`);
    expect([code, out]).toEqual([0, `promoted\tversion ${await cli.cluster.finish(cli.version('k'))}\n`]);
  });

  test('receipt wait exits with 2 and prints the reason if the write was rejected', async () => {
    const cli = await startCli();
    const receipt = await acceptedBy(cli);
    const rejected = { state: 'rejected', reason: 'SESSION_EXPIRED', version: null } as const;
    cli.script = (db) => ({
      receipt: (text) =>
        proxyOf(db.receipt(text), { wait: async () => ({ ...(await db.receipt(text).wait()), ...rejected }) }),
    });
    expect(await cli.line(`receipt wait ${receipt}`)).toMatchObject({ code: 2, out: 'rejected\tSESSION_EXPIRED\n' });
  });

  test('receipt show exits with 2 if the node has no record of the write, and receipt wait does not call it accepted', async () => {
    const cli = await startCli();
    const receipt = 'region-1:0:000000000001-1';
    expect(await cli.line(`receipt show ${receipt}`)).toEqual({ code: 2, out: 'unknown\n', err: '' });
    expect(await cli.line(`receipt wait ${receipt} --no-wait`)).toEqual({
      code: 3,
      out: '',
      err: 'timeout; still unknown\n',
    });
  });

  test('receipt wait exits with 3 if the write is still waiting for a quorum at the deadline', async () => {
    const cli = await startWithoutQuorum();
    expect(await cli.line(`receipt wait ${await acceptedBy(cli)} --no-wait`)).toEqual({
      code: 3,
      out: '',
      err: 'timeout; still accepted\n',
    });
  });

  test('resolve prints the outcome of the write', async () => {
    const cli = await startCli();
    // The write reaches the node only after its deadline.
    const reconnect = cli.cluster.disconnect(cli.db);
    const { ticket } = await cli.cluster.finish(cli.db.set('k', 'v', { blocking: false }));
    reconnect();
    await cli.cluster.advance(1_000);
    expect((await cli.line(`resolve ${ticket}`)).out).toBe(`applied\tversion ${await cli.version('k')}\n`);
    disconnectCommands(cli);
    expect(await cli.line(`resolve ${ticket} --no-wait`)).toEqual({
      code: 3,
      out: '',
      err: expect.stringContaining(`run: skerry resolve ${ticket}\n`),
    });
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
    expect(await runOnce(['check', 'history', good])).toMatchObject({ code: 0 });
    const run = await runOnce(['check', 'history', good, bad]);
    expect([run.code, run.printed()]).toEqual([2, `${good} linearizable\n${bad} violated\n`]);
    expect((await runOnce(['check', 'history', bad, '--explain'])).printed().length).toBeGreaterThan(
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
    const run = await runOnce(['check', 'history', ...odd, good]);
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
    expect((await runOnce(['check', 'history', crlf])).printed()).toBe(`${crlf} linearizable\n`);
    // Decoded as UTF-8, the Latin-1 characters `é` and `è` would become the same value.
    const latin1 = join(folder.path, 'latin1');
    writeFileSync(latin1, Buffer.from(text.replace('"x"', '"\u00e9"'), 'latin1'));
    expect(await runOnce(['check', 'history', latin1])).toMatchObject({ code: 1 });
    const utf16 = join(folder.path, 'utf16');
    writeFileSync(utf16, `\uFEFF${text}`, 'utf16le');
    expect(await runOnce(['check', 'history', utf16])).toMatchObject({ code: 1 });
    const asJson = await runOnce(['check', 'history', odd[1] as string, '-o', 'json']);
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
    const cli = await startCli();
    const out: Buffer[] = [];
    const last = async (): Promise<void> => {
      const terminal = { ...testTerminal(), out: (data: string | Uint8Array) => void out.push(Buffer.from(data)) };
      expect(await runCli(['log', 'last', 's', file], terminal, cli.connect)).toBe(0);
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
    await runCli(['log', 'last', 's', '-', '-o', 'json'], terminal, (await startCli()).connect);
    expect(JSON.parse(terminal.printed())).toEqual({ server: 's', records: ['a', 'b'] });
    expect(await runOnce(['log', 'last', 's', '/nonexistent/x'])).toMatchObject({ code: 1 });
    const mixed = testTerminal({ input: Buffer.concat([Buffer.from('ü\n'), Buffer.from('\u00fc\n', 'latin1')]) });
    await runCli(['log', 'last', 's', '-', '-o', 'json'], mixed, (await startCli()).connect);
    expect(JSON.parse(mixed.printed())).toEqual({ server: 's', records: ['ü', { valueBase64: '/A==' }] });
  });
});

describe('server', () => {
  // A node lets its process exit despite an IPC channel, but this process needs the channel until the runner stops it.
  afterEach(() => process.channel?.ref());

  test('lists every problem of its configuration and exits with 78', async () => {
    const run = await runOnce(['server', '--node', 'a/b', '--client-port', 'x']);
    expect(run.code).toBe(78);
    expect(run.errors()).toContain('  region: is required\n');
    expect(run.errors()).toContain('  clientPort: must be a number');
  });

  test('rejects a configuration file that is not UTF-8, and accepts a byte-order mark', async () => {
    using folder = temporaryFolder();
    const config = join(folder.path, 'node.json');
    writeFileSync(config, Buffer.from('{"dataFolder": "/data/z\u00fcrich"}', 'latin1'));
    const run = await runOnce(['server', '--config', config]);
    expect([run.code, run.errors()]).toEqual([78, expect.stringContaining('line 1 is not UTF-8') as string]);
    writeFileSync(config, '\uFEFF{"region": true}');
    const marked = await runOnce(['server', '--config', config]);
    expect([marked.code, marked.errors()]).toEqual([78, expect.stringContaining('  region: Invalid input') as string]);
  });

  test.each([
    ['a certificate that has expired', 'node', -2],
    ['a certificate that is not valid yet', 'node', 1],
    ['a CA that is not valid yet', 'ca', 1],
  ])('exits with 1 for %s, so that it is restarted', async (_, untimely, fromDays) => {
    using folder = temporaryFolder();
    const fromMs = Date.now() + fromDays * 86_400_000;
    const period = (name: string): object => (name === untimely ? { fromMs, untilMs: fromMs + 86_400_000 } : {});
    const name = { cluster: 'test', region: 'north', node: 'a' };
    const ca = await foreignCertificate({ subject: 'CN=ca', ...period('ca') });
    const own = await foreignCertificate({ subject: 'CN=a', by: ca, uri: nodeUri(name), ...period('node') });
    const write = (file: string, text: string): string => {
      writeFileSync(join(folder.path, file), text);
      return join(folder.path, file);
    };
    const tls = { tlsCa: write('ca', ca.cert), tlsCert: write('cert', own.cert), tlsKey: write('key', own.key) };
    const config = write(
      'node.json',
      JSON.stringify({ ...name, ...tls, bootstrap: ['a'], dataFolder: join(folder.path, 'data') }),
    );
    const run = await runOnce(['server', '--config', config]);
    expect([run.code, run.errors()]).toEqual([1, expect.stringContaining('clock is wrong, correct it') as string]);
  });

  test('rejects an unknown flag', async () => {
    const run = await runOnce(['server', '--colour', 'red']);
    expect([run.code, run.errors().split('\n')[0]]).toEqual([1, "error: unknown option '--colour'"]);
  });

  test('does not rebuild through a node of another cluster', async () => {
    using folder = temporaryFolder();
    const words =
      'server --node a --region region-1 --cluster mine --bootstrap a,b --peers b=ws://127.0.0.1:1 --rebuild';
    const run = await runOnce([...words.split(' '), '--data-folder', join(folder.path, 'a')]);
    expect(run.errors()).toContain('--via leads to region region-1 of cluster test');
    expect(run.cli?.calls.names).not.toContain('changeMembers');
  });

  test('refuses --rebuild for a node without peers, and leaves its data in place', async () => {
    using folder = temporaryFolder();
    const events = { onFull: () => {}, onCorrupt: () => {} };
    await (await openStorage({ folder: folder.path, events })).close();
    const before = readdirSync(folder.path);
    const words = 'server --node a --region region-1 --bootstrap a --rebuild --data-folder';
    const run = await runOnce([...words.split(' '), folder.path]);
    expect(run.errors()).toContain('cannot rebuild a node that has no peers');
    expect(readdirSync(folder.path)).toEqual(before);
  });

  test('refuses --rebuild without the address of a running node', async () => {
    const words = 'server --node a --region r --data-folder /nonexistent/a --bootstrap a --rebuild';
    const run = await runOnce(words.split(' '), { env: { SKERRY_ENDPOINTS: undefined } });
    expect([run.code, run.errors()]).toEqual([
      1,
      'skerry: --rebuild needs the client address of a running node in the region, such as --via ws://host:7110\n',
    ]);
  });
});

test('doc set --base writes only the differences from that file', async () => {
  using folder = temporaryFolder();
  const file = join(folder.path, 'base.json');
  writeFileSync(file, '{"a":1,"b":1}');
  const cli = await startCli();
  await cli.line('doc set d {"a":1,"b":1}');
  await cli.line('doc edit d b:=2');
  await cli.run(['doc', 'set', 'd', '{"a":2,"b":1}', '--base', file]);
  expect((await cli.db.document('d').get()).value).toEqual({ a: 2, b: 2 });
});

test('doc set stops reading a file at its size limit', async () => {
  using folder = temporaryFolder();
  const file = join(folder.path, 'note.json');
  writeFileSync(file, '{"a":1}'.padEnd(5_000_000));
  const large = await runOnce(['doc', 'set', 'k', '--file', file]);
  expect([large.code, large.errors()]).toEqual([1, expect.stringMatching(/exceeds 4194304 bytes.*--max-bytes/)]);
  writeFileSync(file, '{"a":1}');
  expect((await runOnce(['doc', 'set', 'k', '--file', file, '--max-bytes', '6'])).code).toBe(1);
  expect((await runOnce(['doc', 'set', 'k', '--file', file, '--max-bytes', '7'])).code).toBe(0);
});
