import { expect, test } from 'vitest';
import { runCli } from '../program.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal } from '../testing/test-terminal.ts';

const skerry = async (db: MemoryDatabase, line: string) => {
  const terminal = testTerminal({});
  const code = await runCli(line.split(' '), terminal, db.connect);
  return [code, terminal.printed() + terminal.errors()];
};

test('get, set, swap, ls and del work without kv', async () => {
  const db = new MemoryDatabase();
  expect((await skerry(db, 'set app/mode fast'))[0]).toBe(0);
  expect((await skerry(db, 'set -o json app/mode faster'))[0]).toBe(0);
  expect(await skerry(db, 'get app/mode')).toEqual([0, 'faster\n']);
  expect((await skerry(db, 'get app/mode -v'))[1]).toMatch(/^faster\nversion \S+\n$/);
  expect((await skerry(db, 'ls -v'))[1]).toMatch(/VALUE +VERSION\napp\/mode +register +6 +faster +\S+\n/);
  expect((await skerry(db, 'swap app/mode slow faster'))[0]).toBe(0);
  expect(await skerry(db, 'ls app/ --keys-only')).toEqual([0, 'app/mode\n']);
  expect((await skerry(db, 'del app/mode'))[0]).toBe(0);
  expect(db.values.size).toBe(0);
});

test('skerry set add, set values and set --help still refer to the set type', async () => {
  const db = new MemoryDatabase();
  expect((await skerry(db, 'set add tags red'))[0]).toBe(0);
  expect(await skerry(db, 'set values tags')).toEqual([0, 'red\n']);
  expect((await skerry(db, 'set --help'))[1]).toContain('skerry set add app/hosts alpha');
});

test.each([
  ['get', 'values'],
  ['ls', 'values'],
  ['del', 'remove'],
])('set %s KEY still writes that key, and warns', async (word, meant) => {
  const db = new MemoryDatabase();
  const warning = `Warning: this writes the key "${word}". For a set, use: skerry set ${meant} tags`;
  expect(await skerry(db, `set ${word} tags`)).toEqual([0, expect.stringContaining(warning)]);
  expect(db.values.get(word)?.toString()).toBe('tags');
  expect((await skerry(db, `kv set ${word} tags`))[1]).not.toContain('Warning');
});

test('del of a missing key that ends in a slash points to --prefix', async () => {
  const db = new MemoryDatabase();
  db.values.set('app/mode', Buffer.from('fast'));
  expect(await skerry(db, 'kv del app/')).toEqual([0, expect.stringContaining('run: skerry kv del app/ --prefix\n')]);
  db.values.set('app/', Buffer.from('a key'));
  expect(await skerry(db, 'kv del app/')).toEqual([0, 'deleted\n']);
});
