import { expect, test } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';

test('kv du counts each key in one prefix, largest first, also on a disk that stores nothing', async () => {
  const cli = await startCli();
  const sizes = { a: 1, 'a/1': 100, 'a/b/1': 3_000, 'a/c': 100, b: 1, 'c\u001b/1': 10 };
  for (const [key, size] of Object.entries(sizes)) await cli.db.set(key, 'x'.repeat(size));
  await cli.line('set add d/s abcde');
  for (const { disk } of cli.cluster.regions[0]?.machines.values() ?? []) disk.setFull(true);

  const { code, out } = await cli.line('kv du --limit 3');
  expect(code).toBe(0);
  expect(out).not.toContain('\u001b');
  expect(out.split('\n').map((line) => line.trim().split(/ {2,}/))).toEqual([
    ['SIZE', 'KEYS', 'PREFIX'],
    ['3.1 KiB', '3', 'a/'],
    ['14 B', '1', expect.stringMatching(/^c.+\/$/)],
    ['8 B', '1', 'd/'],
    ['total: 3.2 KiB in 7 keys; 1 smaller prefix is not shown'],
    [''],
  ]);
  expect(JSON.parse((await cli.line('kv du a --depth 2 -o json')).out)).toEqual({
    region: cli.region,
    keys: 4,
    bytes: 3_213,
    prefixes: [
      { prefix: 'a/b/', keys: 1, bytes: 3_005 },
      { prefix: 'a/', keys: 2, bytes: 206 },
      { prefix: 'a', keys: 1, bytes: 2 },
    ],
    omitted: 0,
  });
  expect((await cli.line('kv du none/')).out).toBe('total: 0 B in 0 keys\n');
});

test('kv du finds the largest of more prefixes than it keeps, and adds up keys that other prefixes separate', async () => {
  const cli = await startCli();
  await Promise.all(Array.from({ length: 1_100 }, (_, at) => cli.db.set(`${at}-k`, at === 100 ? 'x'.repeat(50) : '')));
  for (const key of ['0', 'z']) await cli.db.set(key, 'x'.repeat(20));
  const { prefixes, omitted } = JSON.parse((await cli.line('kv du --separator - --limit 2 -o json')).out);
  expect({ prefixes, omitted }).toEqual({
    prefixes: [
      { prefix: '100-', keys: 1, bytes: 55 },
      { prefix: '', keys: 2, bytes: 42 },
    ],
    omitted: 1_099,
  });
});
