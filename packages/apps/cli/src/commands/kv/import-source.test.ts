import { gzipSync } from 'node:zlib';
import { SkerryError } from '@skerry/client';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runCli } from '../../program.ts';
import { startCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { keysIn } from './import-source.ts';
import { TransferReport } from '../../shared/files/report.ts';

type Pairs = readonly (readonly [key: string, value: Uint8Array])[];

const base64 = (data: string | Uint8Array): string => Buffer.from(data).toString('base64');
const consulEntries = (pairs: Pairs): object[] =>
  pairs.map(([key, value]) => ({ key, flags: 0, value: base64(value) }));
const etcdEntries = (pairs: Pairs): object[] =>
  pairs.map(([key, value]) => ({
    key: base64(key),
    create_revision: 2,
    mod_revision: 2,
    version: 1,
    ...(value.length === 0 ? {} : { value: base64(value) }),
  }));
const consul = (pairs: Pairs): string => `${JSON.stringify(consulEntries(pairs), null, '\t')}\n`;
const etcdOf = (kvs: readonly object[], more = ''): string =>
  `{"header":{"cluster_id":14841639068965178418,"revision":6},"kvs":${JSON.stringify(kvs)},${more}"count":${kvs.length}}\n`;
const etcd = (pairs: Pairs): string => etcdOf(etcdEntries(pairs));
const oneByOne = (entries: readonly object[], indent = 0): string =>
  entries.map((entry) => `${JSON.stringify(entry, null, indent)}\n`).join('');

const formats: Readonly<Record<string, (pairs: Pairs) => string>> = {
  'consul kv export': consul,
  'two Consul exports in a row': (pairs) => consul(pairs.slice(0, 1)) + consul(pairs.slice(1)),
  "a Consul export after jq -c '.[]'": (pairs) => oneByOne(consulEntries(pairs)),
  "a Consul export after jq '.[]'": (pairs) => oneByOne(consulEntries(pairs), 2),
  "Consul's HTTP API": (pairs) =>
    JSON.stringify(pairs.map(([Key, value]) => ({ LockIndex: 0, Key, Flags: 0, Value: base64(value) || null }))),
  'etcdctl get -w json': etcd,
  'two etcd exports in a row': (pairs) => etcd(pairs.slice(0, 1)) + etcd(pairs),
  'an etcd export after jq .': (pairs) => JSON.stringify(JSON.parse(etcd(pairs)), null, 2),
  "an etcd export after jq -c '.kvs[]'": (pairs) => oneByOne(etcdEntries(pairs)),
  'JSON Lines': (pairs) => oneByOne(pairs.map(([key, value]) => ({ key, valueBase64: base64(value) }))),
};
const savings: readonly ((text: string) => Uint8Array)[] = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  (text) => Buffer.from(text.trimEnd()),
  (text) => gzipSync(`\ufeff${text}`),
];
const port: Pairs = [['app/port', Buffer.from('8080')]];

async function read(file: Uint8Array, chunkBytes: number): Promise<Map<string, string>> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < file.length; at += chunkBytes) yield file.subarray(at, at + chunkBytes);
  }
  const found = new Map<string, string>();
  for await (const { key, stored } of keysIn(chunks(), {
    name: 'input',
    copy: new TransferReport('imported'),
    withLeased: false,
  }))
    found.set(key, stored.type === 'register' ? base64(stored.value) : stored.type);
  return found;
}

const shared = await startCli();

/** Imports into an empty cluster, and returns the exit code, the sorted keys with their values, and the messages. */
async function imported(input: string | Uint8Array, ...flags: string[]): Promise<[number, string[], string]> {
  await shared.db.deletePrefix('', { all: true });
  const run = await shared.run(['kv', 'import', '-', ...flags], { input });
  return [run.code, await shared.pairs(), run.errors()];
}

test.each(Object.entries(formats))(
  'an import reads the output of %s exactly, also with a byte-order mark, CRLF or gzip',
  async (_, format) => {
    const tricky = fc.constantFrom('flags', '"flags":', '}\n{', '{region}', '/é/😀');
    const pair = fc.tuple(fc.oneof(fc.string({ minLength: 1 }), tricky), fc.uint8Array());
    const first = fc.tuple(fc.oneof(fc.constant('k'), tricky), fc.uint8Array({ minLength: 1 }));
    await fc.assert(
      fc.asyncProperty(
        first,
        fc.array(pair),
        fc.constantFrom(...savings),
        fc.constantFrom(3, 64, 1e6),
        async (...drawn) => {
          const [head, rest, save, chunkBytes] = drawn;
          const pairs = [head, ...rest];
          const expected = new Map(pairs.map(([key, value]) => [key, base64(value)]));
          expect(await read(save(format(pairs)), chunkBytes)).toEqual(expected);
        },
      ),
      { numRuns: 12 },
    );
  },
);

test.each([consul, etcd])(
  'an import of a corrupt export either succeeds or fails with a message for users',
  async (format) => {
    const whole = format([...port, ['b', Buffer.from('x')]]);
    const junk = fc.constantFrom('', '"', '\n', '{', '}', '[', ']', ',', 'null', '0', '\\', '\0', '\ufeff');
    await fc.assert(
      fc.asyncProperty(fc.nat(whole.length), fc.nat(12), junk, async (at, length, inserted) => {
        const damaged = whole.slice(0, at) + inserted + whole.slice(at + length);
        const outcome = await read(Buffer.from(damaged), 1e6).then(
          () => 'read',
          (error: Error) => error.message,
        );
        expect(outcome).toMatch(/^read$|^line \d+(?::| is) |Nothing was imported$/);
      }),
      { numRuns: 300 },
    );
  },
);

test('an import from a pipe yields each line without waiting for the next line', async () => {
  async function* slowPipe(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('{"key":"a","value":"1"}\n');
    await new Promise(() => {});
  }
  const keys = keysIn(slowPipe(), { name: 'input', copy: new TransferReport('imported'), withLeased: false });
  expect((await keys.next()).value).toMatchObject({ key: 'a' });
});

describe('kv import', () => {
  test.each([consul, etcd])('stores decoded values, under --prefix', async (format) => {
    expect(await imported(format(port), '--prefix', 'old/')).toEqual([0, ['old/app/port=8080'], '']);
  });

  test("keeps all 64 bits of Consul's flags, also through Skerry's own export", async () => {
    const flags = { max: '18446744073709551615', odd: '9007199254740993', small: '42' };
    const entries = Object.entries({ ...flags, none: '0' }).map(
      ([key, value]) => `{"key":"${key}","flags":${value},"value":"dg=="}`,
    );
    const [first, second] = [await startCli(), await startCli()];
    await runCli(['kv', 'import', '-'], testTerminal({ input: `[${entries.join()}]` }), first.connect);
    const exported = testTerminal({});
    await runCli(['kv', 'export', '-'], exported, first.connect);
    // Without the first and the last line, as after a filter.
    const input = `${exported.printed().split('\n').slice(1, -2).join('\n')}\n`;
    await runCli(['kv', 'import', '-'], testTerminal({ input }), second.connect);
    expect(Object.fromEntries((await second.entries()).map((entry) => [entry.key, entry.flags]))).toEqual(flags);
    expect(await second.pairs()).toEqual(['max=v', 'none=v', 'odd=v', 'small=v']);
  });

  test('leaves out keys on an etcd lease, unless --with-leased is given', async () => {
    const input = etcdOf([...etcdEntries(port), { key: base64('svc'), value: base64('up'), lease: 7 }]);
    expect(await imported(input)).toEqual([0, ['app/port=8080'], expect.stringContaining('left out 1: attached to a')]);
    expect(await imported(input, '--with-leased')).toEqual([0, ['app/port=8080', 'svc=up'], '']);
  });

  test.each([
    [etcdOf(etcdEntries(port), '"more":true,'), 4, 'run etcdctl without --limit'],
    [etcdOf([...etcdEntries(port), { key: '/w==', value: '' }]), 4, 'its key is not UTF-8'],
    [`{"key":"app/port","type":"register","value":"8080"}\n${etcd(port)}`, 1, 'standard input: line 2: '],
  ])('reports the entries that it could not import from %s', async (input, code, message) => {
    expect(await imported(input)).toEqual([code, ['app/port=8080'], expect.stringContaining(message)]);
  });

  test.each([
    ['[]', 0, 'the export has no keys'],
    ['{"header":{"revision":6}}', 0, 'the export has no keys'],
    [etcd([['a', Buffer.of()]]), 1, 'without --keys-only'],
    ['[{"key":"a","flags":18446744073709551616,"value":""}]', 1, 'entry 1: "flags" must be an unsigned 64-bit integer'],
    ['[{"key":"a","key":"b","flags":0,"value":"YQ=="}]', 1, '"key" must occur only once'],
    ['{"header":{},"kvs":[{"key":"YQ==","value":"YQ==","value":"Yg=="}]}', 1, '"value" must occur only once'],
    ['{"key":"a","value":"","consulFlags":-1}', 1, '"consulFlags" must be an unsigned 64-bit integer'],
    ['[{"key":"a","value":"ODA4MA=="}]', 1, 'Use --base64-values to decode them'],
    ['[{"key":"a","value":"8080"}]', 1, 'may be text or base64. Use --plain'],
    ['[{"key":"YXBw","value":null}]', 1, 'without --keys-only'],
    ['{\n  "key": "a",\n  "type": "flag",\n  "enabled": true\n}\n', 1, 'one object per line'],
    [`${consul(port)}[{"key":"b","flags":0,"value":"a b"}]`, 1, 'entry 2: "value" is not valid base64'],
    [consul(port) + consul(port).slice(0, -4), 1, 'in line 12, column 22'],
    ['app/port\n8080\n', 1, "etcdctl get --prefix '' -w json"],
    ['PK\x03\x04', 1, 'not in an archive'],
    ...[consul(port), etcd(port), '{"key":"a","type":"register","value":"b"}\n'].flatMap((text) =>
      [
        Buffer.from(`\ufeff${text}`, 'utf16le'),
        Buffer.from(text, 'utf16le'),
        Buffer.from(text, 'utf16le').swap16(),
      ].map((input): [Buffer, number, string] => [input, 1, 'as UTF-8']),
    ),
    [gzipSync(consul(port)).subarray(0, -9), 1, 'the gzip data is truncated or corrupt'],
  ])('writes nothing for invalid input, and explains why (case %#)', async (input, code, message) => {
    expect(await imported(input)).toEqual([code, [], expect.stringContaining(message)]);
  });
});

describe('a dump that a filter such as jq has reduced', () => {
  const pairs = { 'app/mode': 'fast lane', 'app/on': 'true', 'app/port': '8080' };
  const stored = Object.entries(pairs).map(([key, value]) => `${key}=${value}`);
  const cut = (entryOf: (key: string, value: string) => object): object[] =>
    Object.entries(pairs).map(([key, value]) => entryOf(key, value));
  const ofEtcd = cut((key, value) => ({ key: base64(key), value: base64(value) }));
  const ofConsul = cut((key, value) => ({ key, value: base64(value) }));
  const plain = cut((key, value) => ({ key, value }));

  test.each([
    ['--base64', ofEtcd],
    ['--base64-values', ofConsul],
  ])('to lines is refused, with an error that names %s', async (flag, entries) => {
    const input = oneByOne(entries);
    const literal = entries.map((entry) => Object.values(entry).join('='));
    expect(await imported(input)).toEqual([1, [], expect.stringMatching(`base64.* Use ${flag} to`)]);
    expect(await imported(input, flag)).toEqual([0, stored, '']);
    expect(await imported(input, '--plain')).toEqual([0, literal, '']);
  });

  test.each([
    ['an array', '--base64', JSON.stringify(ofEtcd)],
    ['indented objects', '--base64', oneByOne(ofEtcd, 2)],
    ['lines with versions', '--base64', oneByOne(ofEtcd.map((entry) => ({ ...entry, version: 1, lease: null })))],
    ['an array', '--base64-values', JSON.stringify(ofConsul, null, 2)],
    ['capitalized lines', '--base64-values', oneByOne(cut((Key, value) => ({ Key, Value: base64(value) })))],
    ['decoded entries', '--plain', oneByOne(plain.map((entry) => ({ ...entry, mod_revision: 2 })))],
  ])('to %s is imported only with %s, which the error names first', async (_, flag, input) => {
    const [code, keys, errors] = await imported(input);
    expect([code, keys, /--[\w-]+/.exec(errors)?.[0]]).toEqual([1, [], flag]);
    expect(await imported(input, flag)).toEqual([0, stored, '']);
  });

  test.each([
    ['plain lines', oneByOne(plain)],
    ['a plain array', JSON.stringify(plain)],
    ['plain indented objects', oneByOne(plain, 2)],
    ['the list kvs', JSON.stringify({ kvs: ofEtcd })],
  ])('to %s needs no flag', async (_, input) => {
    expect(await imported(input)).toEqual([0, stored, '']);
  });

  test('is imported with an empty value where it has null', async () => {
    const entries = [{ key: base64('app/empty'), value: null }, ...ofEtcd];
    const expected = [0, ['app/empty=', ...stored], ''];
    expect(await imported(JSON.stringify({ kvs: entries }))).toEqual(expected);
    expect(await imported(oneByOne(entries), '--base64')).toEqual(expected);
    expect(await imported(oneByOne(entries))).toEqual([1, [], expect.stringContaining('Use --base64 to')]);
  });

  test('is not decoded as base64 although its plain values ("8080", "true") are valid base64', async () => {
    const input = '{"key":"port","value":"8080"}\n{"key":"test","value":"true"}\n';
    expect(await imported(input)).toEqual([0, ['port=8080', 'test=true'], '']);
  });
});

describe('a dump whose values are all empty', () => {
  const members: Pairs = ['members/a', 'members/b'].map((key) => [key, Buffer.of()]);
  const stored = ['members/a=', 'members/b='];
  const cut = (entryOf: (key: string) => object): object[] => members.map(([key]) => entryOf(key));

  test.each([
    ['etcdctl get -w json', etcd(members), []],
    ['two etcd exports in a row', etcd(members.slice(0, 1)) + etcd(members.slice(1)), []],
    ['an array with null values', JSON.stringify(cut((key) => ({ key: base64(key), value: null }))), ['--base64']],
    ['an array of decoded keys', JSON.stringify(cut((key) => ({ key }))), ['--plain']],
    ['a Consul export without values', JSON.stringify(cut((key) => ({ key, flags: 0 }))), []],
    ['lines without values', oneByOne(cut((key) => ({ key }))), []],
    ['lines with null values', oneByOne(cut((key) => ({ key, value: null }))), []],
    ['plain lines without values', oneByOne(cut((key) => ({ key }))), ['--plain']],
  ])('from %s is imported only with --empty-values, which the error names', async (_, input, flags) => {
    expect(await imported(input, ...flags)).toEqual([1, [], expect.stringContaining('--empty-values')]);
    expect(await imported(input, ...flags, '--empty-values')).toEqual([0, stored, '']);
  });

  test("is refused after it passed through jq -c '.kvs[]', unless --empty-values is given", async () => {
    const input = oneByOne(etcdEntries(members));
    expect(await imported(input)).toEqual([1, [], expect.stringContaining('--empty-values')]);
    expect(await imported(input, '--empty-values')).toEqual([0, stored, '']);
  });

  test.each([
    ['consul kv export', consul(members)],
    ["Consul's HTTP API", JSON.stringify(cut((Key) => ({ Key, Flags: 0, Value: null })))],
    ['an array with empty strings', JSON.stringify(cut((key) => ({ key, value: '' })))],
  ])('from %s needs no flag', async (_, input) => {
    expect(await imported(input)).toEqual([0, stored, '']);
  });
});

test('a prefix that no separator divides from a key is refused', async () => {
  const advice = expect.stringMatching(/For old\/app, use --prefix old\/.*--exact-prefix/);
  expect(await imported('{"key":"app","value":"1"}', '--prefix', 'old')).toEqual([1, [], advice]);
});

test.each([
  ['old', '/app', []],
  ['old:', 'app', []],
  ['old', 'app', ['--exact-prefix']],
])('--prefix %s is joined to the key %s with the flags %j', async (prefix, key, flags) => {
  const input = `{"key":"${key}","value":"1"}`;
  expect(await imported(input, '--prefix', prefix, ...flags)).toEqual([0, [`${prefix}${key}=1`], '']);
});

test.each([
  [[], 'It imported 7 keys: k0, k1, k2, k3, k4 and 2 more'],
  [['-v'], '\n  k5\n  k6\n'],
])('an import that the cluster stops halfway names what it has written, with flags %j', async (flags, report) => {
  const cli = await startCli();
  cli.script = (db) => ({
    set: (key, ...rest) =>
      key === 'k7' ? Promise.reject(new SkerryError({ code: 'STORAGE_FULL' })) : db.set(key, ...rest),
  });
  const terminal = testTerminal({
    input: oneByOne(Array.from({ length: 9 }, (_, i) => ({ key: `k${i}`, value: '1' }))),
  });
  expect(await runCli(['kv', 'import', '-', '--concurrency', '1', ...flags], terminal, cli.connect)).toBe(1);
  expect(terminal.errors()).toContain(report);
  expect(terminal.errors()).not.toContain('may have been written');
});
