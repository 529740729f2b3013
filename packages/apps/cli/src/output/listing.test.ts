import { expect, test } from 'vitest';
import { runCli } from '../program.ts';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { testTerminal } from '../testing/test-terminal.ts';
import { formatTable } from './format.ts';

/** 40 keys of 100 KB, one on each page. */
function largeDatabase(): MemoryDatabase {
  const db = new MemoryDatabase();
  db.pageMax = 1;
  for (let i = 10; i < 50; i++) db.values.set(`k${i}`, Buffer.alloc(100_000, 'x'));
  return db;
}

test('kv ls streams its output, and buffers less than two pages', async () => {
  const db = largeDatabase();
  const terminal = testTerminal();
  let asked = 0;
  let behindMax = 0;
  db.onList = () => {
    behindMax = Math.max(behindMax, asked * 100_000 - terminal.printed().length);
    asked++;
  };
  expect(await runCli(['kv', 'ls', '-o', 'json'], terminal, db.connect)).toBe(0);
  expect(behindMax).toBeLessThan(200_000);
  const entries = JSON.parse(terminal.printed()) as { key: string; value: string }[];
  expect(entries.map(({ key }) => key)).toEqual([...db.values.keys()]);
  expect(entries.every(({ value }) => value.length === 100_000)).toBe(true);
});

test('kv ls stops silently with exit code 0 when its standard output is closed', async () => {
  const db = largeDatabase();
  const terminal = testTerminal({ onOut: () => terminal.closeOut() });
  let asked = 0;
  db.onList = () => {
    asked++;
    terminal.interrupted.throwIfAborted();
  };
  expect(await runCli(['kv', 'ls', '-o', 'json'], terminal, db.connect)).toBe(0);
  expect(terminal.errors()).toBe('');
  expect(asked).toBeLessThan(5);
});

test('an empty listing prints an empty JSON array, or only the table headings', async () => {
  const print = async (...flags: string[]) => {
    const terminal = testTerminal();
    await runCli(['kv', 'ls', ...flags], terminal, new MemoryDatabase().connect);
    return terminal.printed();
  };
  expect([await print('-o', 'json'), await print(), await print('--keys-only')]).toEqual([
    '[]\n',
    'KEY  TYPE  BYTES  VALUE\n',
    '',
  ]);
});

test('formatTable handles 200,000 rows', () => {
  const rows = Array.from({ length: 200_000 }, (_, at) => at);
  const text = formatTable(rows, [{ heading: 'N', cell: (row) => row }]);
  expect(text.split('\n').length).toBe(200_002);
});
