/* The console's editor, on real nodes in virtual time. */
import type { Client } from '@skerry/client';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { expect, onTestFinished, test } from 'vitest';
import { NoMajorityError, writeDeadline } from '../../../packages/apps/console/src/io/write.ts';
import { saveDraft, type Draft } from '../../../packages/apps/console/src/views/keys/editor/draft.ts';

async function start(): Promise<{ cluster: VirtualCluster; eu: Client; us: Client }> {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  onTestFinished(() => cluster.close());
  const options = { failover: false, discover: false };
  return { cluster, eu: await cluster.connect('eu', options), us: await cluster.connect('us', options) };
}

async function draftOf(db: Client, text: string): Promise<Draft> {
  const [base = null] = (await db.list('k', { as: 'bytes' })).entries;
  return { key: 'k', base, text, isWindows: false, message: '' };
}

test('of two regions that save an edit of the same version, one succeeds', async () => {
  const { cluster, eu, us } = await start();
  await eu.set('k', 'old');
  await cluster.converged();
  const draft = await draftOf(eu, '');
  const saves = [eu, us].map((db) => saveDraft(db, { ...draft, text: db.home }, 'checked'));
  expect((await cluster.finish(Promise.all(saves))).filter((isSaved) => isSaved)).toHaveLength(1);
});

test('a save without a majority names the missing region, and a blind save then takes effect for good', async () => {
  const { cluster, eu, us } = await start();
  const draft = await draftOf(eu, 'checked');
  cluster.cut('eu');
  const error = await cluster.finish(saveDraft(eu, draft, 'checked').catch((thrown: unknown) => thrown));
  expect(error).toBeInstanceOf(NoMajorityError);
  expect(String(error)).toContain('eu cannot reach us');
  expect(await cluster.finish(saveDraft(eu, { ...draft, text: 'blind' }, 'blind'))).toBe(true);
  cluster.heal();
  await cluster.advance(30_000);
  expect((await us.get('k')).value).toBe('blind');
});

test('a blind save does not replace a change that its own region has', async () => {
  const { cluster, eu } = await start();
  const draft = await draftOf(eu, 'blind');
  await eu.set('k', 'theirs');
  expect(await cluster.finish(saveDraft(eu, draft, 'blind'))).toBe(false);
});

test('a value with flags is saved in its region, and keeps them', async () => {
  const { cluster, eu } = await start();
  await eu.txn({ then: [{ set: 'k', value: 'old', flags: '42' }] });
  cluster.cut('eu');
  expect(await cluster.finish(saveDraft(eu, await draftOf(eu, 'new'), 'checked'))).toBe(true);
  expect((await eu.list('k')).entries).toMatchObject([{ value: 'new', flags: '42' }]);
});

test('a deadline is not given to a value that has replaced the one that the user saw', async () => {
  const { cluster, eu } = await start();
  await eu.set('k', 'seen');
  const { base } = await draftOf(eu, '');
  await eu.set('k', 'unseen');
  expect(await cluster.finish(writeDeadline(eu, base!, cluster.wallMs + 60_000))).toBe(false);
  expect((await eu.get('k')).expiresAtMs).toBeUndefined();
});
