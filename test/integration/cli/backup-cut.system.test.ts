import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { connect, type Client } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryFolder } from '../../../packages/cli/src/testing/fake-node.ts';
import { until } from '../../../packages/server/src/testing/until.ts';
import { endpointOf, skerry, startRegion } from '../../harness/in-process.ts';

const accounts = Array.from({ length: 24 }, (_, i) => `bank/${i}`);

/** A backup of spread partitions has several parts. It restores every key, and fails verification if a part is missing or repeated. */
async function expectEveryPartToCount(endpoint: string, db: Client): Promise<void> {
  const { out: text } = await skerry(endpoint, ['backup', 'save', '-']);
  const verify = (input: string): ReturnType<typeof skerry> => skerry(endpoint, ['backup', 'verify', '-'], { input });
  const heads = [...text.matchAll(/^{"skerry":"backup".*$/gm)];
  expect(heads.length).toBeGreaterThan(1);
  for (const { index } of heads.slice(1))
    expect(await verify(text.slice(0, index))).toMatchObject({
      code: 1,
      err: expect.stringMatching(/is truncated after line \d+: partitions [\d, ]+ are missing/),
    });
  expect(await verify(text + text.slice(heads.at(-1)?.index))).toMatchObject({
    code: 1,
    err: expect.stringContaining('unexpected data after the end marker'),
  });

  const balances = (): Promise<unknown[]> => Promise.all(accounts.map(async (key) => (await db.get(key)).value));
  const saved = await balances();
  await Promise.all(accounts.map((key) => db.delete(key)));
  const restored = await skerry(endpoint, ['backup', 'restore', '-', '--mode', 'merge'], { input: text });
  expect([restored.out, await balances()]).toEqual([`restored ${accounts.length} keys\n`, saved]);
}

test.each([
  ['one node has all partitions', ['a', 'b', 'c'], { partitions: 4 }],
  ['the partitions are spread', ['a', 'b', 'c', 'd'], { partitions: 8, replication: 3 }],
])('every backup taken during concurrent transfers preserves the total balance if %s', async (_, names, settings) => {
  const region = await startRegion(names, settings);
  const endpoint = endpointOf(region, 'a');
  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  const isSpread = 'replication' in settings;
  const hasMoved = async (): Promise<boolean> =>
    (await db.status()).partitions.some(({ role }) => role === 'elsewhere');
  if (isSpread) await until('a partition has left the node', hasMoved, 30_000);
  await Promise.all(accounts.map((key) => db.set(key, '100')));

  let isBusy = true;
  let transfers = 0;
  // Each teller has three accounts of its own, so it knows their balances.
  const tellers = Array.from({ length: accounts.length / 3 }, async (_unused, teller) => {
    const own = accounts.slice(3 * teller, 3 * teller + 3).map((key) => ({ key, balance: 100 }));
    for (let round = 0; isBusy; round++) {
      const pair = own.filter((_account, i) => i !== round % 3);
      for (const [i, account] of pair.entries()) account.balance += (i === 0 ? 1 : -1) * (round + 1);
      await db.txn({ then: pair.map(({ key, balance }) => ({ set: key, value: String(balance) })) });
      transfers++;
    }
  });
  const sums: number[] = [];
  for (let round = 0; round < 3; round++) {
    const { out, ...rest } = await skerry(endpoint, ['backup', 'save', '-']);
    expect(rest).toEqual({ code: 0, err: '' });
    expect(out.match(/"skerry":"backup"/g)?.length !== 1).toBe(isSpread);
    const balances = [...out.matchAll(/"key":"bank\/\d+","value":"(-?\d+)"/g)].map(([, value]) => Number(value));
    sums.push(balances.reduce((sum, balance) => sum + balance, 0));
  }
  isBusy = false;
  await Promise.all(tellers);
  expect(transfers).toBeGreaterThan(sums.length);
  expect(sums).toEqual(sums.map(() => 100 * accounts.length));
  if (isSpread) await expectEveryPartToCount(endpoint, db);
});

test('a backup can be saved and restored through pipes, and includes roles and tokens only with --with-access', async () => {
  const bootstrapToken = 'a-token-for-this-test-only-0123456789';
  const env = { SKERRY_ACCESS_TOKEN: bootstrapToken };
  const region = await startRegion(['a'], { bootstrapToken });
  const source = endpointOf(region, 'a');
  const target = endpointOf(await startRegion(['a'], { bootstrapToken }), 'a');
  const run = (endpoint: string, line: string, input: string | Uint8Array = ''): ReturnType<typeof skerry> =>
    skerry(endpoint, line.split(' '), { env, input });
  await run(source, 'access role set app --allow read:app/');
  await run(source, 'set app/mode fast');
  const token = (await run(source, 'access token create shop --role app')).out.trim();

  const plain = (await run(source, 'backup save -')).out;
  expect(plain).not.toContain('hash');
  expect(region.logLines.filter((line) => line.includes('backup'))).toHaveLength(1);
  expect((await run(target, 'backup verify -', gzipSync(plain))).out).toMatch(/^whole: 1 key of/);
  expect((await run(target, 'backup restore - --as new --with-access', plain)).err).toContain('saved without');
  expect((await run(target, 'backup restore - --as new', plain.slice(0, -100))).code).toBe(1);

  using folder = temporaryFolder();
  const pipe = join(folder.path, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const [saved, full] = await Promise.all([run(source, `backup save ${pipe} --with-access`), readFile(pipe, 'utf8')]);
  expect(saved.out).toBe('saved 1 key, 1 role, 1 token of region-1\n');
  expect(full).toMatch(/^{"skerry":"backup","format":1,/);
  expect(full).not.toContain(token.slice(-43));

  const read = (): ReturnType<typeof skerry> =>
    skerry(target, ['get', 'app/mode'], { env: { SKERRY_ACCESS_TOKEN: token } });
  expect((await run(target, 'backup restore - --as new', full)).err).toContain('To restore them, use --with-access');
  expect((await run(target, 'access ls')).out).not.toContain('shop');
  const [restored] = await Promise.all([
    run(target, `backup restore ${pipe} --mode merge --with-access`),
    writeFile(pipe, gzipSync(full)),
  ]);
  expect(restored.out).toBe('restored 0 keys; 1 already existed\nrestored 1 role, 1 token\n');
  expect(await read()).toMatchObject({ code: 0, out: 'fast\n' });
  const write = await skerry(target, ['set', 'app/mode', 'slow'], { env: { SKERRY_ACCESS_TOKEN: token } });
  expect(write.err).toContain('FORBIDDEN');
});
