/* Restores and imports of values beyond the limits (I33). `test/integration/merged` has the property over all types. */
import { expect, test } from 'vitest';
import { backupOf, restored } from '../../testing/backups.ts';
import { writeConcurrently } from '../../testing/faults.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { restore } from './restore.ts';

const limits = { valueBytesMax: 100 };
const elements = ['a', 'b', 'c'].map((letter) => letter.repeat(50));
const siblings = Array.from({ length: 17 }, (_, at) => String(at));
const lineOf = (key: string, view: object): object => ({ key, value: null, view, version: '1' });
const register = (key: string, value = 'v'): object => ({ key, value, version: '1' });
const oversized = [
  lineOf('set', { type: 'set', elements }),
  lineOf('multi', { type: 'multiRegister', values: siblings }),
];
const importOf = (lines: readonly object[]): { input: string } => ({
  input: lines.map((line) => `${JSON.stringify(line)}\n`).join(''),
});

async function errorsOfRestore(cli: TestCli, lines: readonly object[]): Promise<{ counts: object; err: string }> {
  const terminal = testTerminal({ input: backupOf(lines) });
  const call = { blocking: false as const, timeoutMs: Infinity, consistent: true, signal: terminal.interrupted };
  const options = { mode: 'merge', prefix: '', isNew: false, keys: lines.length, call } as const;
  const counts = await restore(
    { name: 'backup', bytes: () => terminal.input() },
    await cli.invocation(terminal),
    options,
  );
  return { counts, err: terminal.errors() };
}

test('a restore names a key that the cluster refuses, and restores all others', async () => {
  const cli = await startCli({ limits });
  const others = Array.from({ length: 300 }, (_, at) => register(`k${at}`));
  const { counts, err } = await errorsOfRestore(cli, [register('large', 'x'.repeat(101)), ...others]);
  expect(counts).toMatchObject({ written: 300, failed: 1 });
  expect(err).toMatch(/^cannot restore large: VALUE_TOO_LARGE: .*raise limits.valueBytesMax.*\n$/);
});

test('an import names a key that the cluster refuses', async () => {
  const cli = await startCli({ limits });
  const lines = [
    { key: 'large', value: 'x'.repeat(101) },
    { key: 'set', type: 'set', elements },
  ];
  const { code, err } = await cli.line('kv import -', importOf(lines));
  expect([code, err, await cli.keys()]).toEqual([4, expect.stringContaining('not imported: large\n'), ['set']]);
});

test('empty values are restored and imported as existing keys', async () => {
  const source = await startCli();
  await source.db.document('document').save({});
  const { view } = (await source.entry('document')) ?? {};
  const chunks = view?.type === 'document' ? view.chunks.map((chunk) => Buffer.from(chunk).toString('base64')) : [];
  const lines = [
    lineOf('bounded', { type: 'boundedCounter', total: '0', regions: [] }),
    lineOf('counter', { type: 'counter', total: '0' }),
    lineOf('document', { type: 'document', chunks, operations: 0 }),
    lineOf('flag', { type: 'flag', enabled: false }),
    lineOf('set', { type: 'set', elements: [] }),
  ];
  const keys = ['bounded', 'counter', 'document', 'flag', 'set'];
  await source.db.delete('document');
  await restored(lines, { cli: source });
  expect(await source.keys()).toEqual(keys);
  await source.db.map('map').update({});
  const { out: input } = await source.line('kv export -');

  const cli = await startCli();
  const { code } = await cli.line('kv import -', { input });
  expect([code, (await cli.line('kv export -')).out]).toEqual([0, input]);
});

test('a merge changes no key that another client creates just before its write', async () => {
  const cli = await startCli({ limits });
  cli.script = (db) => ({
    restore: async (key, changes, options) => {
      await (key === 'set' ? cli.db.setOf(key).add('theirs') : cli.db.set(key, 'theirs'));
      return db.restore(key, changes, options);
    },
  });
  expect(await restored(oversized, { cli })).toMatchObject({ written: 0, kept: 2 });
  expect([(await cli.db.setOf('set').values()).value, await cli.text('multi')]).toEqual([['theirs'], 'theirs']);
});

test('a watcher sees a rewind to another type as one change', async () => {
  const cli = await startCli({ limits, nodes: [1, 1] });
  await cli.db.set('set', 'a register');
  await cli.cluster.converged();
  const watches = [cli.db, await cli.cluster.connect('region-2')].map((db) =>
    db.watch('set', { cursor: '' })[Symbol.asyncIterator](),
  );
  for (const watch of watches) await watch.next();
  await restored(oversized, { cli, mode: 'rewind' });
  for (const watch of watches)
    expect((await cli.cluster.finish(watch.next())).value).toMatchObject({ events: [{ view: { elements } }] });
});

test('a rewind takes back the later changes of a document', async () => {
  const cli = await startCli();
  const document = cli.db.document('doc');
  await document.change((draft) => void (draft['n'] = 1));
  const { view } = (await cli.entry('doc')) ?? {};
  const chunks = view?.type === 'document' ? view.chunks.map((chunk) => Buffer.from(chunk).toString('base64')) : [];
  await document.change((draft) => void (draft['n'] = 2));
  await restored([lineOf('doc', { type: 'document', chunks, operations: 1 })], { cli, mode: 'rewind' });
  expect((await document.get()).value).toEqual({ n: 1 });
});

test('the chunks of a document that cannot be loaded are restored, exported and imported', async () => {
  const [source, target] = [await startCli(), await startCli()];
  const chunks = [new TextEncoder().encode('no client can load this')];
  const view = {
    type: 'document',
    chunks: chunks.map((chunk) => Buffer.from(chunk).toString('base64')),
    operations: 5_000_000,
  };
  for (const mode of ['merge', 'rewind'] as const) await restored([lineOf('doc', view)], { cli: source, mode });
  const { out: input } = await source.line('kv export -');
  for (let times = 0; times < 2; times++)
    expect(await target.line('kv import -', { input })).toMatchObject({ code: 0 });
  expect((await target.entry('doc'))?.view).toMatchObject({ chunks, operations: 5_000_000 });
});

test('a discarded set is restored from the conflict ledger whole, even into a set that it takes beyond the limit', async () => {
  const cli = await startCli({ limits, nodes: [1, 1] });
  const changes = elements.map((text) => ({ type: 'set', action: 'add', element: Buffer.from(text) }) as const);
  await writeConcurrently(cli, [(db) => db.restore('k', changes), (db) => db.set('k', 'won')]);
  await cli.db.setOf('copy').add('d'.repeat(80));
  const { entries } = await cli.db.conflicts('k');
  expect(entries).toMatchObject([{ loser: { elements } }]);
  expect((await (await cli.cluster.connect('region-2')).conflicts('k')).entries).toMatchObject([
    { loser: { elements } },
  ]);
  expect(await cli.line('conflicts restore k --as copy')).toMatchObject({ code: 0 });
  expect((await cli.db.setOf('copy').values()).value).toEqual([...elements, 'd'.repeat(80)]);
});
