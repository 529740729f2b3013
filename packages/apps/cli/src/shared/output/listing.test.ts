import { expect, test } from 'vitest';
import { runCli } from '../../program.ts';
import { startCli, type TestCli } from '../../testing/test-cli.ts';
import { testTerminal } from '../../testing/test-terminal.ts';
import { formatTable } from './format.ts';

/** 40 keys of 100 KB, one on each page. */
async function startLarge(): Promise<TestCli> {
  const cli = await startCli({ limits: { listLimitMax: 1 } });
  for (let i = 10; i < 50; i++) await cli.db.set(`k${i}`, Buffer.alloc(100_000, 'x'));
  return cli;
}

test('kv ls streams its output, and buffers less than two pages', async () => {
  const cli = await startLarge();
  const terminal = testTerminal();
  let asked = 0;
  let behindMax = 0;
  cli.script = (db) => ({
    list: (prefix, options) => {
      behindMax = Math.max(behindMax, asked * 100_000 - terminal.printed().length);
      asked++;
      return db.list(prefix, options);
    },
  });
  expect(await runCli(['kv', 'ls', '-o', 'json'], terminal, cli.connect)).toBe(0);
  expect(behindMax).toBeLessThan(200_000);
  const entries = JSON.parse(terminal.printed()) as { key: string; value: string }[];
  expect(entries.map(({ key }) => key)).toEqual(await cli.keys());
  expect(entries.every(({ value }) => value.length === 100_000)).toBe(true);
});

test('kv ls stops silently with exit code 0 when its standard output is closed', async () => {
  const cli = await startLarge();
  const terminal = testTerminal({ onOut: () => terminal.closeOut() });
  expect(await runCli(['kv', 'ls', '-o', 'json'], terminal, cli.connect)).toBe(0);
  expect(terminal.errors()).toBe('');
  expect(cli.calls.argumentsOf('list').length).toBeLessThan(5);
});

test('an empty listing prints an empty JSON array, or only the table headings', async () => {
  const cli = await startCli();
  const print = async (...flags: string[]): Promise<string> => (await cli.run(['kv', 'ls', ...flags])).printed();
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
