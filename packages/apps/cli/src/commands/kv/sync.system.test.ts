import { appendFileSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import { runCli } from '../../program.ts';
import { temporaryFolder } from '../../testing/fake-node.ts';
import { disconnectCommands } from '../../testing/faults.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

let folder: ReturnType<typeof temporaryFolder>;
let cli: TestCli;
let target: string;

beforeEach(async () => {
  folder = temporaryFolder();
  target = join(folder.path, 'conf');
  mkdirSync(target);
  cli = await startCli();
});
afterEach(() => folder[Symbol.dispose]());

async function store(values: Readonly<Record<string, string>>): Promise<void> {
  await cli.db.deletePrefix('', { all: true });
  for (const [key, value] of Object.entries(values)) await cli.db.set(key, value);
}

async function sync(...flags: string[]): Promise<[number, string]> {
  const terminal = testTerminal();
  const code = await runCli(['kv', 'export', target, '--sync', ...flags], terminal, cli.connect);
  return [code, terminal.errors() + terminal.printed()];
}

function tree(): string[] {
  return readdirSync(target, { recursive: true, encoding: 'utf8' })
    .filter((path) => path !== '.skerry-sync')
    .map((path) =>
      statSync(join(target, path)).isFile() ? `${path}=${readFileSync(join(target, path), 'utf8')}` : path,
    )
    .toSorted();
}

test('kv export --sync updates and removes its own files and directories, and no others', async () => {
  writeFileSync(join(target, 'mine'), 'x');
  writeFileSync(join(target, 'same'), '1');
  mkdirSync(join(target, 'empty'));
  await store({ a: '1', b: '1', 'c/d/e': '1', 'empty/f': '1', same: '1', still: '1' });
  expect((await sync())[0]).toBe(0);
  const { ino } = statSync(join(target, 'still'));
  await store({ a: '2', 'b/nested': '2', c: '2', still: '1' });
  expect(await sync()).toEqual([0, 'exported 4 keys, 4 bytes; skipped 0; removed 3 files\n']);
  expect(tree()).toEqual(['a=2', 'b', 'b/nested=2', 'c=2', 'empty', 'mine=x', 'same=1', 'still=1']);
  expect(statSync(join(target, 'still')).ino).toBe(ino);
});

test('kv export --sync never removes a locally edited file, and replaces it only with --overwrite', async () => {
  await store({ a: '1', b: '1' });
  await sync();
  for (const name of ['a', 'b']) writeFileSync(join(target, name), 'edited');
  await store({ a: '2' });
  expect(await sync()).toEqual([4, expect.stringContaining('its key was deleted, but the file was edited')]);
  expect(tree()).toEqual(['a=edited', 'b=edited']);
  await sync('--overwrite');
  expect(tree()).toEqual(['a=2', 'b=edited']);
});

test('kv export --sync of one prefix keeps the files that another prefix exported to the same directory', async () => {
  await store({ 'one/a': '1', 'two/b': '1' });
  await sync('--prefix', 'one/');
  await sync('--prefix', 'two/');
  expect(tree()).toEqual(['a=1', 'b=1']);
  await store({});
  await sync('--prefix', 'one/');
  expect(tree()).toEqual(['b=1']);
});

test('kv export --sync removes no files if the listing times out or may be stale', async () => {
  await store({ a: '1' });
  await sync();
  await store({});
  cli.script = (db) => ({ list: async (prefix, options) => ({ ...(await db.list(prefix, options)), behind: true }) });
  expect(await sync()).toEqual([4, expect.stringContaining('no files were removed')]);
  disconnectCommands(cli);
  expect((await sync('--no-wait'))[0]).toBe(3);
  expect(tree()).toEqual(['a=1']);
});

test('kv export --sync removes obsolete files that an interrupted export wrote', async () => {
  await store({ a: '1', b: '1' });
  cli.script = (db) => ({
    list: (prefix, options) =>
      options?.after !== '' && options?.keysOnly !== true
        ? Promise.reject(new Error('lost'))
        : db.list(prefix, { ...options, limit: 1 }),
  });
  expect([(await sync())[0], tree()]).toEqual([1, ['a=1']]);
  appendFileSync(join(target, '.skerry-sync'), '{"prefix":"","pa');
  cli.script = () => ({});
  await store({});
  expect([(await sync())[0], tree()]).toEqual([0, []]);
});

test('kv export --sync never removes a file through a symbolic link', async () => {
  await store({ 'sub/a': '1' });
  await sync();
  const outside = join(folder.path, 'outside');
  mkdirSync(outside);
  writeFileSync(join(outside, 'a'), '1');
  removeTestDirectory(join(target, 'sub'));
  symlinkSync(outside, join(target, 'sub'));
  await store({});
  expect([(await sync())[0], readdirSync(outside)]).toEqual([0, ['a']]);
});

test('the .skerry-sync file is neither overwritten by an exported key nor imported as a key', async () => {
  await store({ '.skerry-sync': 'x', a: '1' });
  expect(await sync('--overwrite')).toEqual([4, expect.stringContaining('--sync uses this file name')]);
  await store({});
  await runCli(['kv', 'import', target], testTerminal(), cli.connect);
  expect(await cli.keys()).toEqual(['a']);
});
