import { SkerryError } from '@skerry/client';
import type { RegionStatus } from '@skerry/protocol';
import { describe, expect, test } from 'vitest';
import { runCli } from '../program.ts';
import { listCommands } from '../testing/command-tree.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal } from '../testing/test-terminal.ts';

const commands = (await listCommands()).filter(({ command }) => command.commands.length === 0);

/** The commands that write keys directly, with arguments that make them write. */
const directWrites: Readonly<Record<string, string>> = {
  'kv set': 'k v',
  'kv swap': 'k v --absent',
  'kv del': 'k',
  'kv import': '- --plain',
  'conflicts restore': '0:0',
  'counter add': 'k',
  'counter reset': 'k',
  'bounded add': 'k 1',
  'bounded take': 'k 1',
  'bounded gather': 'k 1',
  'set add': 'k a',
  'set remove': 'k a',
  'flag enable': 'k',
  'flag disable': 'k',
  'multi set': 'k a',
  'doc set': 'k {}',
  'doc edit': 'k a=b',
};

/** These need a real node, so `protect.system.test.ts` runs them. */
const otherWrites = ['kv rollback', 'backup restore', 'apply', 'rollout resume', 'rollout promote', 'rollout undo'];

/** The commands that change no key which a rule can cover. Rules never cover system keys or those of recipes. */
const withoutWrites = [
  /^(?:plan|agent|changes|resolve|lock|log last|dev|server|status|login|logout|bench)$/,
  /^(?:schema|protect|freeze|history|receipt|member|partitions|region|lock-region|upgrade|access|certs|chaos|check) /,
  / (?:get|ls|watch|has|values|status)$/,
  /^(?:kv (?:history|diff|export|purge)|conflicts explain|backup (?:save|verify)|rollout (?:abort|diff))$/,
];

const regions = [
  { region: 'region-1', state: 'self' },
  { region: 'region-2', state: 'down' },
  { region: 'region-3', state: 'up' },
  { region: 'region-4', state: 'evicted' },
] as unknown as RegionStatus[];
const warning = /^Warning: region-2 is down or unreachable from here, and gets this change only later\.[^\n]*\n$/;

async function skerry(db: MemoryDatabase, line: string): Promise<{ code: number; out: string; err: string }> {
  const terminal = testTerminal({ input: '{"key":"k","value":"v"}\n' });
  const code = await runCli(line.split(' '), terminal, db.connect);
  return { code, out: terminal.printed(), err: terminal.errors() };
}

/** A database that refuses every write without a bypass, and accepts any other. */
function frozenDatabase(): MemoryDatabase {
  const db = new MemoryDatabase({ regions });
  db.ledger.add({ key: 'k', loser: { type: 'register', value: Buffer.from('v') } });
  const write = async (...call: readonly unknown[]): Promise<unknown> => {
    if ((call.at(-1) as { bypass?: string }).bypass === 'incident')
      return { valid: true, timeout: false, outcome: 'applied', value: null, view: null, version: '8', deleted: 1 };
    throw new SkerryError({ code: 'FROZEN', detail: 'k is frozen; pass --bypass', details: { rule: 'launch' } });
  };
  return Object.assign(db, { set: write, swap: write, delete: write, deletePrefix: write, update: write });
}

test('every command has --bypass, unless it is known to change no key', () => {
  const writing = commands.filter(({ path }) => !withoutWrites.some((pattern) => pattern.test(path)));
  const offering = commands.filter(({ command }) => command.options.some(({ long }) => long === '--bypass'));
  const expected = [...Object.keys(directWrites), ...otherWrites].toSorted();
  expect(writing.map(({ path }) => path).toSorted()).toEqual(expected);
  expect(offering.map(({ path }) => path).toSorted()).toEqual(expected);
});

describe.each([...Object.entries(directWrites), ['kv del', 'k/ --prefix --yes']])('%s %s', (path, args) => {
  test('reports a refusal with its reason, writes with a bypass, and then warns of a region that is down', async () => {
    const refused = await skerry(frozenDatabase(), `${path} ${args} -o json`);
    expect(refused).toMatchObject({ code: 2, err: expect.stringMatching(/FROZEN: k is frozen; pass --bypass\n$/) });
    expect(JSON.parse(refused.out)).toMatchObject({ reason: 'frozen', rule: 'launch', definite: true });
    const written = await skerry(frozenDatabase(), `${path} ${args} --bypass incident`);
    expect(written).toMatchObject({ code: 0, err: expect.stringMatching(warning) });
  });
});

test('a refusal of a write that may have been applied does not exit as a refusal', async () => {
  const error = new SkerryError({ code: 'PROTECTED', ticket: 't1' });
  const db = Object.assign(new MemoryDatabase(), { set: () => Promise.reject(error) });
  const { code, out, err } = await skerry(db, 'kv set k v -o json');
  expect([code, JSON.parse(out)]).toMatchObject([1, { reason: 'protected', definite: false, ticket: 't1' }]);
  expect(err).toContain('skerry resolve t1');
});

test.each(['--bypass --local', '--bypass=', '--bypass=a\nb'])(
  '%j is no reason, so nothing is written',
  async (flags) => {
    const db = new MemoryDatabase();
    expect([(await skerry(db, `kv set k v ${flags}`)).code, db.calls]).toEqual([1, []]);
  },
);

test('the warning of a region that is down changes no output, and is left out if nothing was written', async () => {
  const db = new MemoryDatabase({ regions });
  const quiet = await skerry(new MemoryDatabase(), 'kv set k v -o json');
  expect(await skerry(db, 'kv set k v -o json')).toEqual({ ...quiet, err: expect.stringMatching(warning) });
  expect(await skerry(db, 'kv swap k v --absent')).toMatchObject({
    code: 2,
    err: expect.not.stringContaining('Warning'),
  });
});

test('a write succeeds although the node never lists the regions', async () => {
  const silent = ({ signal }: { signal: AbortSignal }): Promise<never> =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(new SkerryError({ code: 'ABORTED' }))));
  const db = Object.assign(new MemoryDatabase(), { regions: silent });
  expect(await skerry(db, 'kv set k v')).toEqual({ code: 0, out: 'applied\tversion 8\n', err: '' });
});
