import { expect, test } from 'vitest';
import { runCli } from '../program.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal } from '../testing/test-terminal.ts';

async function skerry(db: MemoryDatabase, ...args: readonly string[]): Promise<{ code: number; text: string }> {
  const terminal = testTerminal({});
  const code = await runCli(args, terminal, db.connect);
  return { code, text: terminal.printed() + terminal.errors() };
}

const works = async (...args: readonly string[]): Promise<string | undefined> =>
  /^Try: skerry (.*)$/m.exec((await skerry(new MemoryDatabase(), ...args)).text)?.[1];

test('a common mistake in a command line prints the corrected command', async () => {
  expect(await works('set', 'greeting', 'hello', 'big', "world's")).toBe(
    String.raw`kv set greeting 'hello big world'\''s'`,
  );
  expect(await works('put', 'a', 'b c')).toBe("set a 'b c'");
  expect(await works('kv', 'put', 'a', 'b')).toBe('kv set a b');
  expect(await works('get', 'a', '--json')).toBe('get a -o json');
  expect(await works('version')).toBe('--version');
  expect(await works('nonsense')).toBeUndefined();
  expect(await works('counter', 'put')).toBeUndefined();
});

test('a WRONG_TYPE error suggests the command that shows the type of the key', async () => {
  const db = new MemoryDatabase();
  db.values.set('text', Buffer.from('x'));
  await skerry(db, 'counter', 'add', 'visits', '3');
  expect((await skerry(db, 'set', 'remove', 'visits', 'x')).text).toContain('To see its type, run: skerry ls visits\n');
});

test('common flags may precede the command', async () => {
  const db = new MemoryDatabase();
  db.values.set('k', Buffer.from('v'));
  const { code, text } = await skerry(db, '-o', 'json', '--endpoint=ws://127.0.0.1:1', 'get', 'k');
  expect([code, JSON.parse(text)]).toMatchObject([0, { value: 'v' }]);
  expect(db.calls[0]).toEqual(['connect', ['ws://127.0.0.1:1']]);
  expect((await skerry(db, '-o', 'json', 'counter', 'add', 'n', '2')).text).toContain('"total":"2"');
});

test('swap accepts the expected value in --if', async () => {
  const db = new MemoryDatabase();
  db.values.set('k', Buffer.from('red'));
  expect((await skerry(db, 'swap', 'k', '--if', 'blue', 'green')).code).toBe(2);
  expect((await skerry(db, 'swap', 'k', '--if', 'red', 'green')).code).toBe(0);
  expect(db.values.get('k')?.toString()).toBe('green');
});
