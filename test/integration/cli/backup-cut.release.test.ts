import { connect, type Client } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { accounts, expectBalancedBackups } from './backup-transfers.ts';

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

test('every backup taken during concurrent transfers preserves the total balance if the partitions are spread', async () => {
  const endpoint = endpointOf(await startRegion(['a', 'b', 'c', 'd'], { partitions: 8, replication: 3 }), 'a');
  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  const hasMoved = async (): Promise<boolean> =>
    (await db.status()).partitions.some(({ role }) => role === 'elsewhere');
  await until('a partition has left the node', hasMoved, 30_000);
  expect(Math.min(...(await expectBalancedBackups(endpoint, db)))).toBeGreaterThan(1);
  await expectEveryPartToCount(endpoint, db);
});
