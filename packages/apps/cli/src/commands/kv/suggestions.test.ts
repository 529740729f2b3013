import { expect, test } from 'vitest';
import { runOnce, startCli, type TestCli } from '../../testing/test-cli.ts';

async function skerry(cli: TestCli, ...args: readonly string[]): Promise<{ code: number; text: string }> {
  const run = await cli.run(args);
  return { code: run.code, text: run.printed() + run.errors() };
}

const works = async (...args: readonly string[]): Promise<string | undefined> =>
  /^Try: skerry (.*)$/m.exec((await runOnce(args)).errors())?.[1];

test('a common mistake in a command line prints the corrected command', async () => {
  expect(await works('set', 'greeting', 'hello', 'big', "world's")).toBe(
    String.raw`kv set greeting 'hello big world'\''s'`,
  );
  expect(await works('put', 'a', 'b c')).toBe("set a 'b c'");
  expect(await works('kv', 'put', 'a', 'b')).toBe('kv set a b');
  expect(await works('get', 'a', '--json')).toBe('get a -o json');
  expect(await works('set', 'a', 'v', '--global')).toBe('set a v --wait-regions global');
  expect(await works('version')).toBe('--version');
  expect(await works('nonsense')).toBeUndefined();
  expect(await works('counter', 'put')).toBeUndefined();
});

test('a WRONG_TYPE error suggests the command that shows the type of the key', async () => {
  const cli = await startCli();
  await cli.db.set('text', 'x');
  await skerry(cli, 'counter', 'add', 'visits', '3');
  expect((await skerry(cli, 'set', 'remove', 'visits', 'x')).text).toContain(
    'To see its type, run: skerry ls visits\n',
  );
});

test('common flags may precede the command', async () => {
  const cli = await startCli();
  await cli.db.set('k', 'v');
  const { code, text } = await skerry(cli, '-o', 'json', '--endpoint=ws://127.0.0.1:1', 'get', 'k');
  expect([code, JSON.parse(text)]).toMatchObject([0, { value: 'v' }]);
  expect(cli.connections).toMatchObject([{ endpoints: ['ws://127.0.0.1:1'] }]);
  expect((await skerry(cli, '-o', 'json', 'counter', 'add', 'n', '2')).text).toContain('"total":"2"');
});

test('swap accepts the expected value in --if', async () => {
  const cli = await startCli();
  await cli.db.set('k', 'red');
  expect((await skerry(cli, 'swap', 'k', '--if', 'blue', 'green')).code).toBe(2);
  expect((await skerry(cli, 'swap', 'k', '--if', 'red', 'green')).code).toBe(0);
  expect(await cli.text('k')).toBe('green');
});
