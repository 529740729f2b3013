/* The console's restore of a conflict, on real nodes in virtual time. */
import type { Client, Conflict } from '@skerry/client';
import { startVirtualCluster } from '@skerry/testing/internal';
import { expect, onTestFinished, test } from 'vitest';
import { readKey } from '../../../packages/apps/console/src/io/keys.ts';
import { restore } from '../../../packages/apps/console/src/io/restore.ts';

/** Restores a record for a user who has just seen its key. */
async function confirm(db: Client, record: Conflict<Uint8Array>): Promise<string> {
  return restore(db, record, { seen: await readKey(db, record.key, true) });
}

test("a map's field is restored under the map's current deadline, and never after that has passed", async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  onTestFinished(() => cluster.close());
  const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  await eu.map('k').update({ name: 'Ana' }, { expiresInMs: 60_000 });
  await cluster.converged();
  cluster.cut('eu');
  await eu.map('k').update({ plan: 'free' });
  cluster.moveClock(1);
  await us.map('k').update({ plan: 'pro' });
  cluster.heal();
  await cluster.converged();
  const record = (await eu.conflicts('k', { as: 'bytes' })).entries[0]!;
  const { expiresAtMs } = await eu.expire('k', 120_000);

  cluster.moveClock(60_000);
  expect(await cluster.finish(confirm(eu, record))).toBe('applied');
  expect(await eu.map('k').get()).toMatchObject({ value: { name: 'Ana', plan: 'free' }, expiresAtMs });

  cluster.moveClock(60_000);
  const { loserExpiresAtMs: _, ...olderRecord } = record;
  for (const one of [record, olderRecord]) expect(await cluster.finish(confirm(eu, one))).toBe('gone');
  expect((await eu.map('k').get()).value).toBeNull();
});

test('a cut-off region restores a discarded value and a discarded delete', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  onTestFinished(() => cluster.close());
  const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  await eu.set('deleted', 'old');
  await cluster.converged();
  cluster.cut('eu');
  await eu.set('replaced', 'eu');
  await cluster.finish(eu.delete('deleted'));
  cluster.moveClock(1_000);
  for (const key of ['deleted', 'replaced']) await us.set(key, 'us');
  cluster.heal();
  await cluster.converged();
  cluster.cut('eu');
  for (const record of (await eu.conflicts('', { as: 'bytes' })).entries)
    expect(await cluster.finish(confirm(eu, record))).toBe('applied');
  expect((await eu.list('')).entries).toMatchObject([{ key: 'replaced', value: 'eu' }]);
});
