import { expect, test } from 'vitest';
import { backupOf, restored } from '../../testing/backups.ts';
import { startCli } from '../../testing/test-cli.ts';

const counter = { key: 'k', value: null, view: { type: 'counter', total: '3' }, version: '1' };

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

test.each([
  ['--mode merge', { diverged: [0] }, 'may be wrong'],
  ['--mode rewind --yes', { isUnsaved: true }, 'lacks recent writes'],
  ['--as new', { failedKeys: ['a'] }, 'cannot be applied'],
  ['--as new', { of: 2, partitions: [0], missing: [1] }, 'lacks 1 of 2 partitions'],
])('a restore with %s of a backup with %j needs --allow-incomplete', async (flags, header, reason) => {
  const cli = await startCli();
  const input = backupOf([counter], header);
  const { code, err } = await cli.line(`backup restore - ${flags}`, { input });
  expect([code, err, await cli.keys()]).toEqual([2, expect.stringMatching(`${reason}.*--allow-incomplete`), []]);
  await cli.line(`backup restore - ${flags} --allow-incomplete`, { input });
  expect(await cli.keys()).toEqual(['k']);
});

test('a merge restore adds the keys of a backup that lacks partitions, and names the gap', async () => {
  const cli = await startCli();
  const input = backupOf([counter], { of: 2, partitions: [0], missing: [1] });
  const { code, err } = await cli.line('backup restore - --mode merge', { input });
  expect([code, err, await cli.keys()]).toEqual([0, expect.stringContaining('lacks 1 of 2 partitions'), ['k']]);
});
