import { SkerryError, type CallOptions } from '@skerry/client';
import { plantBug } from '@skerry/testing/internal';
import { describe, expect, test, beforeAll } from 'vitest';
import { listCommands } from '../../testing/command-tree.ts';
import { fillDisks, takeDown, writeConcurrently } from '../../testing/faults.ts';
import { runOnce, startCli, type TestCli } from '../../testing/test-cli.ts';

const commands = (await listCommands()).filter(({ command }) => command.commands.length === 0);

/** The commands that write keys directly, with arguments that make them write. */
const directWrites: Readonly<Record<string, string>> = {
  'kv set': 'k v',
  'kv swap': 'k v --absent --scope region',
  'kv txn': '{"then":[{"counter":"k","add":1}]}',
  'kv del': 'k',
  'kv expire': 'k 1h',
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
  'doc set': 'k {"a":1}',
  'doc edit': 'k a=b',
  'doc copy': 'original k/copy',
  'map update': 'k {"a":1}',
  'map remove': 'k a',
};

/** These need a history or files, so `protect.system.test.ts` runs them. */
const otherWrites = ['kv rollback', 'backup restore', 'apply', 'rollout resume', 'rollout promote', 'rollout undo'];

/** The commands that change no key which a rule can cover. Rules never cover system keys or those of recipes. */
const withoutWrites = [
  /^(?:plan|agent|changes|resolve|lock|log last|dev|server|status|login|logout|bench)$/,
  /^(?:schema|protect|freeze|history|receipt|member|partitions|region|lock-region|upgrade|access|certs|chaos|check|cluster) /,
  / (?:get|ls|watch|has|values|status)$/,
  /^(?:kv (?:history|diff|du|export|purge)|doc (?:info|conflicts)|conflicts explain|backup (?:save|collect|merge|verify)|rollout (?:abort|diff))$/,
];

const warning = /^Warning: region-2 is down or unreachable from here, and gets this change only later\.[^\n]*\n$/;

/** Starts four regions, of which `region-2` is down and `region-4` is evicted. The ledger has a record of `k`. */
async function startDegraded(): Promise<TestCli> {
  const cli = await startCli({ nodes: [1, 1, 1, 1] });
  await writeConcurrently(cli, [(db) => db.set('k', 'lost'), (db) => db.set('k', 'won')]);
  await cli.db.document('original').save({ a: 1 });
  await takeDown(cli, 'region-2', 'region-4');
  await cli.cluster.finish(cli.db.evictRegion('region-4'));
  return cli;
}

/** The commands that need a value to change, with the command that creates it. */
const preparations: Readonly<Record<string, string>> = {
  'kv expire k 1h': 'kv set k v',
  'kv del k': 'kv set k v',
  'kv del k/ --prefix --yes': 'kv set k/a v',
  'bounded take k 1': 'bounded add k 1',
  'bounded gather k 1': 'bounded add k 1',
};

test('every command has --bypass, unless it is known to change no key', () => {
  const writing = commands.filter(({ path }) => !withoutWrites.some((pattern) => pattern.test(path)));
  const offering = commands.filter(({ command }) => command.options.some(({ long }) => long === '--bypass'));
  const expected = [...Object.keys(directWrites), ...otherWrites].toSorted();
  expect(writing.map(({ path }) => path).toSorted()).toEqual(expected);
  expect(offering.map(({ path }) => path).toSorted()).toEqual(expected);
});

describe('under a freeze', () => {
  let cli: TestCli;
  beforeAll(async () => {
    cli = await startDegraded();
    await cli.line('freeze set launch --keys k --keys k/** --until 1d');
  });

  test.each([...Object.entries(directWrites), ['kv del', 'k/ --prefix --yes']])(
    '%s %s reports a refusal with its reason, writes with a bypass, and then warns of a region that is down',
    async (path, args) => {
      const line = `${path} ${args}`;
      await cli.db.delete('k', { bypass: 'test', regions: 1 });
      if (line in preparations) await cli.line(`${preparations[line]} --bypass test`);
      const input = '{"key":"k","value":"v"}\n';
      const refused = await cli.line(`${line} -o json`, { input });
      expect(refused).toMatchObject({ code: 2, err: expect.stringMatching(/FROZEN: .*launch.*--bypass.*\n$/) });
      expect(JSON.parse(refused.out)).toMatchObject({ reason: 'frozen', rule: 'launch', definite: true });
      const written = await cli.line(`${line} --bypass incident`, { input });
      expect(written).toMatchObject({ code: 0, err: expect.stringMatching(warning) });
    },
  );
});

test('a refusal of a write that may have been applied does not exit as a refusal', async () => {
  const error = new SkerryError({ code: 'PROTECTED', ticket: 't1' });
  const cli = await startCli();
  cli.script = () => ({ set: () => Promise.reject(error) });
  const { code, out, err } = await cli.line('kv set k v -o json');
  expect([code, JSON.parse(out)]).toMatchObject([1, { reason: 'protected', definite: false, ticket: 't1' }]);
  expect(err).toContain('skerry resolve t1');
});

test.each(['--bypass --local', '--bypass=', '--bypass=a\nb'])(
  '%j is no reason, so nothing is written',
  async (flags) => {
    const { code, cli } = await runOnce(`kv set k v ${flags}`.split(' '));
    expect([code, cli]).toEqual([1, null]);
  },
);

test('the warning of a region that is down changes no output, and is left out if nothing was written', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  const quiet = await cli.line('kv set k v -o json');
  await takeDown(cli, 'region-2');
  const { code, out, err } = await cli.line('kv set k v -o json');
  const { version, stamp } = await cli.db.get('k');
  expect([quiet.err, code, err]).toEqual(['', 0, expect.stringMatching(warning)]);
  expect(JSON.parse(out)).toEqual({ ...JSON.parse(quiet.out), version, stamp });
  expect(await cli.line('kv swap k v --absent --scope region')).toMatchObject({
    code: 2,
    err: expect.not.stringContaining('Warning'),
  });
});

test.each(['has a halted replica', 'has no quorum'])(
  'a local write on a node that %s does not call the other regions down',
  async (fault) => {
    const isHalt = fault.includes('halted');
    const cli = await startCli({ nodes: [isHalt ? 1 : 2, 1] });
    await cli.cluster.converged();
    if (isHalt) {
      plantBug(cli.cluster, { kind: 'throw', key: 'bad', value: 'poison', message: 'cannot apply' });
      await cli.line('kv set bad poison --no-wait');
    }
    await takeDown(cli, ...(isHalt ? [] : ['region-1-2']));
    expect(await cli.line('kv set k v --local')).toMatchObject({
      code: 0,
      err: `Warning: region-1-1 ${fault}, so other regions may get this change only later; skerry status shows why\n`,
    });
  },
);

test('a write warns of a region that is up but lags', async () => {
  const cli = await startCli({ nodes: [1, 1, 1] });
  await cli.cluster.converged();
  await fillDisks(cli, 'region-2');
  await cli.db.set('earlier', 'v');
  await cli.cluster.advance(4_000);
  expect((await cli.line('kv set k v')).err).toBe('');
  await cli.cluster.advance(2_000);
  expect(await cli.line('kv set k v')).toMatchObject({
    code: 0,
    err: expect.stringMatching(/^Warning: region-2 is lagging, and gets this change only later\.[^\n]*\n$/),
  });
});

test('a write succeeds although the node never lists the regions', async () => {
  const silent = ({ signal }: CallOptions = {}): Promise<never> =>
    new Promise((_, reject) => signal?.addEventListener('abort', () => reject(new SkerryError({ code: 'ABORTED' }))));
  const cli = await startCli();
  cli.script = () => ({ regions: silent });
  expect(await cli.line('kv set k v')).toEqual({
    code: 0,
    out: `applied\tversion ${await cli.version('k')}\n`,
    err: '',
  });
});
