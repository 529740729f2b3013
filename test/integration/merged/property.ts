import { storedPartitions } from '@skerry/replica';
import fc from 'fast-check';
import { expect } from 'vitest';
import {
  restore,
  type RestoreCounts,
  type RestoreMode,
} from '../../../packages/apps/cli/src/commands/backup/restore.ts';
import { startCli, type TestCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';
import { backupPieces } from '../../../packages/apps/server/src/admin/backup-lines.ts';
import { contentOf, contentsOf, writeShare, type Contents, type Share } from './oversized-values.ts';

const valueBytesMax = 1_024;
/** Three full values exceed a client frame, a batch of the Raft log and a chunk of a snapshot. */
const settings = {
  limits: { valueBytesMax, batchBytesMax: 1_024, snapshotChunkBytes: 512, logKeepEntries: 8, logKeepBytes: 1_024 },
  clientLimits: { frameBytesMax: 2 * valueBytesMax },
};
const writers = ['region-1', 'region-2', 'region-3'];

const share: fc.Arbitrary<Share> = fc.record({
  sizes: fc.array(fc.integer({ min: 0, max: 200 }), { minLength: 1, maxLength: 4 }),
  isBinary: fc.boolean(),
  chunkCount: fc.integer({ min: 1, max: 3 }),
});

export interface Inputs {
  /** One for each of the three regions that write. */
  readonly shares: readonly Share[];
  readonly partitions: number;
  /** The number of the value at which the first restore is interrupted. */
  readonly interruptAt: number;
}

const inputs: fc.Arbitrary<Inputs> = fc.record({
  shares: fc.tuple(share, share, share),
  partitions: fc.integer({ min: 1, max: 2 }),
  interruptAt: fc.integer({ min: 1, max: 9 }),
});

/** Merges values of every type beyond the limits, and takes them through all operations of I33. */
export const mergedValuesProperty: fc.IAsyncProperty<[Inputs]> = fc.asyncProperty(
  inputs,
  async ({ shares, partitions, interruptAt }) => {
    const cli = await merged(shares, partitions);
    const contents = await contentsOf(cli.db);
    await expectReadable(cli, contents);
    await expectReplicated(cli, contents);
    const { out: exported } = await cli.line('kv export - --prefix m/');
    const backup = await backupOf(cli);
    expect(await cli.line('backup verify -', { input: backup })).toMatchObject({ code: 0 });
    await expectImported(exported, contents);
    await expectRestored(backup, contents, interruptAt);
    await expectOnlyRemovals(cli);
    await restoreInto(cli, backup, 'rewind');
    await cli.cluster.converged();
    expect(await contentsOf(await cli.cluster.connect('region-2'))).toEqual(contents);
    for (const [at, key] of Object.keys(contents).entries())
      expect(await cli.line(`kv del ${key}${at % 2 === 0 ? '' : ' --local'}`)).toMatchObject({ code: 0 });
    await cli.cluster.converged();
    expect(await contentsOf(await cli.cluster.connect('region-3'))).toEqual({});
  },
);

/** Meanwhile, a node of the first region is down and the fourth region is evicted, so that neither can use a log. */
async function merged(shares: readonly Share[], partitions: number): Promise<TestCli> {
  const cli = await startCli({ ...settings, partitions, nodes: [3, 1, 1, 1] });
  const { cluster } = cli;
  cluster.stop('region-1-3');
  cluster.cut('region-4');
  await cluster.finish(cli.db.evictRegion('region-4'));
  await cluster.advance(1_000);
  for (const region of writers) cluster.cut(region);
  // `finish` would let virtual time run out while the first document loads Automerge from the real disk.
  for (const [at, region] of writers.entries())
    await writeShare(await cluster.connect(region), shares[at] as Share, valueBytesMax);
  for (const region of writers) for (const other of writers) if (region < other) cluster.heal(region, other);
  await cluster.finish(cli.db.replicated({ regions: 3 }));
  for (const region of writers.slice(1))
    await cluster.finish((await cluster.connect(region)).replicated({ regions: 3 }));
  return cli;
}

async function expectReadable({ db }: TestCli, contents: Contents): Promise<void> {
  const bytesOf = (all: readonly Uint8Array[] | null): number => Buffer.concat(all ?? []).length;
  const { value: elements } = await db.setOf('m/set', { as: 'bytes' }).values();
  expect(bytesOf(elements) + 16 * (elements?.length ?? 0)).toBeGreaterThan(settings.clientLimits.frameBytesMax);
  expect(JSON.stringify((await db.map('m/map').get()).value).length).toBeGreaterThan(valueBytesMax);
  expect((await db.multi('m/siblings').get()).values).toHaveLength(48);
  expect(bytesOf((await db.multi('m/multi', { as: 'bytes' }).get()).values)).toBe(3 * valueBytesMax);
  expect((await db.counter('m/counter').get()).value).toBe(-6n * BigInt(Number.MAX_SAFE_INTEGER));
  expect((await db.boundedCounter('m/bounded').get()).value?.total).toBe(3n * BigInt(Number.MAX_SAFE_INTEGER));
  expect((await db.flag('m/flag').get()).value).toBe(true);
  for (const key of ['m/document', 'm/history'])
    expect(Object.keys((await db.document(key).get()).value ?? {})).toEqual(writers);
  const watched: Contents = {};
  for await (const { events, reset } of db.watch('m/', { prefix: true, cursor: '', as: 'bytes' })) {
    for (const event of events) watched[event.key] = contentOf(event);
    if (reset === 'last') break;
  }
  expect(watched).toEqual(contents);
}

/** The node that was down receives a snapshot, and the evicted region receives the values by anti-entropy. */
async function expectReplicated({ cluster, db }: TestCli, contents: Contents): Promise<void> {
  // A partition may have received few of the values, so other writes advance its log.
  for (let at = 0; at < 80; at++) await db.set(`filler/${at}`, '');
  await cluster.advance(2_000);
  // The node had applied at most the first entries, which the log no longer has.
  for (const { firstIndex } of (await db.status()).partitions) expect(firstIndex).toBeGreaterThan(20);
  await cluster.restart('region-1-3');
  cluster.heal();
  await cluster.converged({ timeoutMs: 120_000 });
  expect(await contentsOf(await cluster.connect('region-4'))).toEqual(contents);
}

async function backupOf({ cluster }: TestCli): Promise<string> {
  // A node saves its applied state with a delay.
  await cluster.advance(2_000);
  const machine = [...(cluster.regions[0]?.machines.values() ?? [])].at(-1);
  const view = machine?.storage.view();
  if (view === undefined) throw new Error('the region has no node');
  const header = { cluster: 'test', region: 'region-1', node: 'region-1-3', prefix: '', timeMs: 0 };
  return [...backupPieces({ view, partitions: storedPartitions(view) }, header)].join('');
}

async function expectImported(exported: string, contents: Contents): Promise<void> {
  const cli = await startCli(settings);
  for (const flag of ['', ' --local']) {
    // A bounded counter cannot be imported without a quorum.
    const input = flag === '' ? exported : exported.replace(/^.*"boundedCounter".*\n/m, '');
    for (const key of Object.keys(contents)) if (key !== 'm/bounded') await cli.db.delete(key);
    // The second import finds every value unchanged.
    for (let times = 0; times < 2; times++)
      expect(await cli.line(`kv import -${flag}`, { input })).toMatchObject({ code: 0, err: '' });
    await cli.cluster.converged();
    expect(await contentsOf(cli.db)).toEqual(contents);
  }
}

/** The first restore loses its connection during a write, and a merge continues it. */
async function expectRestored(backup: string, contents: Contents, interruptAt: number): Promise<void> {
  const cli = await startCli({ ...settings, nodes: [1, 1] });
  const abort = new AbortController();
  let count = 0;
  cli.script = (db) => ({
    restore: (key, changes, options) => {
      const response = db.restore(key, changes, { ...options, signal: abort.signal });
      if (++count === interruptAt) abort.abort(new Error('interrupted'));
      return response;
    },
  });
  await expect(restoreInto(cli, backup, 'merge')).rejects.toThrow(/interrupted|abort/);
  await cli.cluster.converged();
  const partial = await contentsOf(cli.db);
  expect(contents).toMatchObject(partial);
  cli.script = () => ({});
  await cli.db.delete('m/set');
  await cli.db.setOf('m/set').add('newer');
  const expected = { ...contents, 'm/set': { elements: ['newer'] } };
  expect(await restoreInto(cli, backup, 'merge')).not.toHaveProperty('failed');
  await cli.cluster.converged();
  expect(await contentsOf(await cli.cluster.connect('region-2'))).toEqual(expected);
}

async function restoreInto(cli: TestCli, backup: string, mode: RestoreMode): Promise<RestoreCounts> {
  const terminal = testTerminal({ input: backup });
  const call = { blocking: false as const, timeoutMs: Infinity, consistent: true, signal: terminal.interrupted };
  const input = { name: 'the backup', bytes: () => terminal.input() };
  const counts = await restore(input, await cli.invocation(terminal), {
    mode,
    prefix: '',
    isNew: false,
    keys: 0,
    call,
  });
  expect(terminal.errors()).toBe('');
  return counts;
}

async function expectOnlyRemovals({ db }: TestCli): Promise<void> {
  const set = db.setOf('m/set', { as: 'bytes' });
  for (const consistent of [true, false]) {
    const refused = {
      'm/set': [/remove elements/, () => set.add('new', { consistent })],
      'm/map': [/remove fields/, () => db.map('m/map').update({ new: 1 }, { consistent })],
      'm/multi': [/with the context of a read/, () => db.multi('m/multi').set('new', { consistent })],
      'm/document': [/copy/, () => db.document('m/document').change((draft) => void (draft['n'] = 1), { consistent })],
    } as const;
    for (const [key, [remedy, write]] of Object.entries(refused)) {
      const error = await write().catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: 'LIMIT_EXCEEDED', detail: expect.stringContaining(`"${key}"`) });
      expect(error).toMatchObject({ detail: expect.stringMatching(remedy) });
    }
  }
  const [element = ''] = (await set.values()).value ?? [];
  const [field = ''] = Object.keys((await db.map('m/map').get()).value ?? {});
  const { context } = await db.multi('m/multi').get();
  const accepted = [
    await set.remove(element),
    await db.map('m/map').remove(field),
    await db.multi('m/multi').set('one', { context }),
    await db.counter('m/counter').reset(),
    await db.flag('m/flag').disable(),
    await db.document('m/document').compact(),
    await db.document('m/history').compact(),
  ];
  expect(accepted.map(({ valid }) => valid)).not.toContain(false);
}
