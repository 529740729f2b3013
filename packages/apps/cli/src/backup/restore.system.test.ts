import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryFolder } from '../testing/fake-node.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal } from '../testing/test-terminal.ts';
import { backupInput } from './input.ts';
import { restore, type RestoreCounts, type RestoreMode } from './restore.ts';

const counter = { key: 'k', value: null, view: { type: 'counter', total: '3' }, version: '1' };

/** Restores a complete backup that consists of these lines. */
async function restored(
  lines: readonly object[],
  {
    db,
    mode = 'merge',
    isNew = false,
    signal = new AbortController().signal,
  }: {
    readonly db: MemoryDatabase;
    readonly mode?: RestoreMode;
    readonly isNew?: boolean;
    readonly signal?: AbortSignal;
  },
): Promise<RestoreCounts> {
  using folder = temporaryFolder();
  const file = join(folder.path, 'backup.jsonl');
  const head = { skerry: 'backup', format: 1, cluster: 'c', region: 'r', node: 'n', prefix: '', timeMs: 0 };
  const text = [head, ...lines].map((line) => `${JSON.stringify(line)}\n`).join('');
  const end = { skerry: 'end', sha256: createHash('sha256').update(text).digest('hex') };
  writeFileSync(file, `${text}${JSON.stringify(end)}\n`);
  const terminal = { ...testTerminal({}), interrupted: signal };
  return await restore(
    backupInput(file, terminal),
    { db, terminal },
    { mode, prefix: '', isNew, keys: lines.length, call: { blocking: true, consistent: true, signal } },
  );
}

/** Runs `happens` after the restore has read the key, and before it writes anything. */
function meanwhile(db: MemoryDatabase, happens: () => void): void {
  const read = db.read.bind(db);
  db.read = async (...call) => {
    const answer = await read(...call);
    happens();
    return answer;
  };
}

test('a merge restore keeps a key that another client concurrently creates with a different type', async () => {
  const db = new MemoryDatabase();
  meanwhile(db, () => db.values.set('k', Buffer.from('theirs')));
  expect(await restored([counter], { db })).toEqual({ written: 0, kept: 1, held: 0, deleted: 0 });
  expect(db.values.get('k')?.toString()).toBe('theirs');
});

test('a merge restore adds nothing to a counter that a concurrent restore creates', async () => {
  const db = new MemoryDatabase();
  meanwhile(db, () => db.views.set('k', { type: 'counter', total: 3n }));
  expect(await restored([counter], { db })).toMatchObject({ written: 0, kept: 1 });
  expect(db.views.get('k')).toEqual({ type: 'counter', total: 3n });
});

test('an interrupted restore completes the sets that it has started, and starts no others', async () => {
  const db = new MemoryDatabase();
  const abort = new AbortController();
  const elements = Array.from({ length: 20 }, (_, index) => String(index).padStart(3, '0'));
  const sets = Array.from({ length: 300 }, (_, index) => ({
    key: `set/${index}`,
    value: null,
    view: { type: 'set', elements },
    version: '1',
  }));
  const update = db.update.bind(db);
  db.update = async (key, change, options) => {
    abort.abort();
    options.signal.throwIfAborted();
    return update(key, change, options);
  };
  await expect(restored(sets, { db, signal: abort.signal })).rejects.toThrow('aborted');
  const made = [...db.views.values()];
  expect(made.length).toBeGreaterThan(0);
  expect(made.length).toBeLessThan(sets.length);
  for (const view of made) expect(view).toMatchObject({ elements: { length: elements.length } });
});

test('a rewind restore writes only the keys that changed since the backup, and deletes newer keys', async () => {
  const db = new MemoryDatabase();
  for (const [key, version] of [
    ['same', '1'],
    ['changed', '2'],
    ['later', '3'],
  ] as const) {
    db.values.set(key, Buffer.from('now'));
    db.versions.set(key, version);
  }
  const lines = ['same', 'changed', 'gone'].map((key) => ({ key, value: 'then', version: '1' }));
  expect(await restored(lines, { db, mode: 'rewind' })).toEqual({ written: 2, kept: 1, held: 0, deleted: 1 });
  expect([...db.values].map(([key, value]) => `${key} ${value.toString()}`)).toEqual([
    'same now',
    'changed then',
    'gone then',
  ]);
});

test('a restore into a new region creates plain keys in one batch, and falls back to single writes if another client creates one of the keys', async () => {
  const lines = ['a', 'b', 'c'].map((key) => ({ key, value: 'then', version: '1' }));
  const db = new MemoryDatabase();
  expect(await restored([...lines, counter], { db, isNew: true })).toMatchObject({ written: 4 });
  expect(db.calls).toContainEqual(['createTogether', 3]);

  const raced = new MemoryDatabase();
  const create = raced.createTogether.bind(raced);
  raced.createTogether = (values) => {
    raced.values.set('b', Buffer.from('theirs'));
    return create(values);
  };
  expect(await restored(lines, { db: raced, isNew: true })).toMatchObject({ written: 2, kept: 1 });
  expect([...raced.values].map(([key, value]) => `${key} ${value.toString()}`).toSorted()).toEqual([
    'a then',
    'b theirs',
    'c then',
  ]);
});

test.each([{ mode: 'merge' }, { mode: 'rewind' }, { isNew: true }] as const)(
  'Consul flags are restored with %o',
  async (how) => {
    const db = new MemoryDatabase();
    const flags = '18446744073709551615';
    await restored(
      [
        { key: 'a', value: 'v', version: '1', flags },
        { key: 'b', value: 'v', version: '1' },
      ],
      { db, ...how },
    );
    expect([db.values.size, [...db.flags]]).toEqual([2, [['a', flags]]]);
  },
);
