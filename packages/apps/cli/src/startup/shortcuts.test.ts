import { expect, test } from 'vitest';
import { startCli, type TestCli } from '../testing/test-cli.ts';

const skerry = async (cli: TestCli, line: string) => {
  const { code, out, err } = await cli.line(line);
  return [code, out + err];
};

test('get, set, swap, ls and del work without kv', async () => {
  const cli = await startCli();
  expect((await skerry(cli, 'set app/mode fast'))[0]).toBe(0);
  expect((await skerry(cli, 'set -o json app/mode faster'))[0]).toBe(0);
  expect(await skerry(cli, 'get app/mode')).toEqual([0, 'faster\n']);
  expect((await skerry(cli, 'get app/mode -v'))[1]).toMatch(/^faster\nversion \S+\n$/);
  expect((await skerry(cli, 'ls -v'))[1]).toMatch(/VALUE +VERSION\napp\/mode +register +6 +faster +\S+\n/);
  expect((await skerry(cli, 'swap app/mode slow faster'))[0]).toBe(0);
  expect(await skerry(cli, 'ls app/ --keys-only')).toEqual([0, 'app/mode\n']);
  expect((await skerry(cli, 'del app/mode'))[0]).toBe(0);
  expect(await cli.keys()).toHaveLength(0);
});

test('skerry set add, set values and set --help still refer to the set type', async () => {
  const cli = await startCli();
  expect((await skerry(cli, 'set add tags red'))[0]).toBe(0);
  expect(await skerry(cli, 'set values tags')).toEqual([0, 'red\n']);
  expect((await skerry(cli, 'set --help'))[1]).toContain('skerry set add app/hosts alpha');
});

test.each([
  ['get', 'values'],
  ['ls', 'values'],
  ['del', 'remove'],
])('set %s KEY is refused, and only kv set writes that key', async (word, meant) => {
  const cli = await startCli();
  const advice = `For a set, use: skerry set ${meant} tags. To write that key, use skerry kv set`;
  expect(await skerry(cli, `set ${word} tags`)).toEqual([1, expect.stringContaining(advice)]);
  expect(await cli.keys()).toEqual([]);
  await skerry(cli, `kv set ${word} tags`);
  expect(await cli.text(word)).toBe('tags');
});

test('del of a missing key that ends in a slash points to --prefix', async () => {
  const cli = await startCli();
  await cli.db.set('app/mode', 'fast');
  expect(await skerry(cli, 'kv del app/')).toEqual([0, expect.stringContaining('run: skerry kv del app/ --prefix\n')]);
  await cli.db.set('app/', 'a key');
  expect(await skerry(cli, 'kv del app/')).toEqual([0, 'deleted\n']);
});
