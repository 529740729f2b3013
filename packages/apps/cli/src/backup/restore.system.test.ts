import { proxyOf } from '@skerry/testing/internal';
import { expect, test } from 'vitest';
import { backupOf, restored } from '../testing/backups.ts';
import { startCli, type TestCli } from '../testing/test-cli.ts';

const counter = { key: 'k', value: null, view: { type: 'counter', total: '3' }, version: '1' };

/** Runs `happens` after the restore has read the key, and before it writes anything. */
function meanwhile(cli: TestCli, happens: () => Promise<unknown>): void {
  cli.script = (db) => ({
    counter: (key) =>
      proxyOf(db.counter(key), {
        get: async (options) => {
          const response = await db.counter(key).get(options);
          await happens();
          return response;
        },
      }),
  });
}

test('below cluster version 0.7, a merge restore keeps a key that another client concurrently creates with a different type', async () => {
  const cli = await startCli({ release: 6 });
  meanwhile(cli, () => cli.db.set('k', 'theirs'));
  expect(await restored([counter], { cli })).toEqual({ written: 0, kept: 1, held: 0, expired: 0, deleted: 0 });
  expect(await cli.text('k')).toBe('theirs');
});

test('below cluster version 0.7, a merge restore adds nothing to a counter that a concurrent restore creates', async () => {
  const cli = await startCli({ release: 6 });
  meanwhile(cli, () => cli.db.counter('k').add(3n));
  expect(await restored([counter], { cli })).toMatchObject({ written: 0, kept: 1 });
  expect((await cli.db.counter('k').get()).value).toBe(3n);
});

test('below cluster version 0.7, an interrupted restore completes the sets that it has started, and starts no others', async () => {
  const cli = await startCli({ release: 6 });
  const abort = new AbortController();
  const elements = Array.from({ length: 20 }, (_, index) => String(index).padStart(3, '0'));
  const sets = Array.from({ length: 300 }, (_, index) => ({
    key: `set/${index}`,
    value: null,
    view: { type: 'set', elements },
    version: '1',
  }));
  cli.script = (db) => ({
    setOf: (key, form) =>
      proxyOf(db.setOf(key, form), {
        add: (element, options) => {
          abort.abort();
          return db.setOf(key, form).add(element, options);
        },
      }),
  });
  await expect(restored(sets, { cli, signal: abort.signal })).rejects.toThrow('aborted');
  const made = (await cli.entries()).map(({ view }) => view);
  expect(made.length).toBeGreaterThan(0);
  expect(made.length).toBeLessThan(sets.length);
  for (const view of made) expect(view).toMatchObject({ elements: { length: elements.length } });
});

test('a rewind restore writes only the keys that changed since the backup, and deletes newer keys', async () => {
  const cli = await startCli();
  const lines = [];
  for (const key of ['same', 'changed', 'gone'])
    lines.push({ key, value: 'then', version: (await cli.db.set(key, 'then')).version });
  for (const key of ['changed', 'later']) await cli.db.set(key, 'now');
  await cli.db.delete('gone');
  expect(await restored(lines, { cli, mode: 'rewind' })).toEqual({
    written: 2,
    kept: 1,
    held: 0,
    expired: 0,
    deleted: 1,
  });
  expect(await cli.pairs()).toEqual(['changed=then', 'gone=then', 'same=then']);
  expect(await cli.version('same')).toBe(lines[0]?.version);
});

test('a restore into a new region creates plain keys in one batch, and falls back to single writes if another client creates one of the keys', async () => {
  const lines = ['a', 'b', 'c'].map((key) => ({ key, value: 'then', version: '1' }));
  const cli = await startCli();
  expect(await restored([...lines, counter], { cli, isNew: true })).toMatchObject({ written: 4 });
  expect(cli.calls.argumentsOf('txn')).toMatchObject([[{ then: [{ set: 'a' }, { set: 'b' }, { set: 'c' }] }, {}]]);

  const raced = await startCli();
  raced.script = (db) => ({
    list: async (prefix, options) => {
      const page = await db.list(prefix, options);
      await raced.db.set('b', 'theirs');
      return page;
    },
  });
  expect(await restored(lines, { cli: raced, isNew: true })).toMatchObject({ written: 2, kept: 1 });
  expect(await raced.pairs()).toEqual(['a=then', 'b=theirs', 'c=then']);
});

test.each([{ mode: 'merge' }, { mode: 'rewind' }, { isNew: true }] as const)(
  'Consul flags are restored with %o',
  async (how) => {
    const cli = await startCli();
    const flags = '18446744073709551615';
    await restored(
      [
        { key: 'a', value: 'v', version: '1', flags },
        { key: 'b', value: 'v', version: '1' },
      ],
      { cli, ...how },
    );
    expect((await cli.entries()).map((entry) => [entry.key, entry.flags])).toEqual([
      ['a', flags],
      ['b', undefined],
    ]);
  },
);

test('a backup with a live deadline is refused by a cluster that is not finalized, before any key is written', async () => {
  const cli = await startCli({ release: 6 });
  const session = { key: 'session', value: 'v', version: '1', expiresAtMs: cli.cluster.wallMs + 60_000 };
  const { code, err } = await cli.line('backup restore - --mode merge', { input: backupOf([counter, session]) });
  expect([code, err, await cli.keys()]).toEqual([2, expect.stringMatching(/UPGRADE_FIRST.*Nothing was changed/), []]);
});
