// Programs of an earlier release against a cluster that has deadlines. Those of 0.6 know none.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { expect, onTestFinished } from 'vitest';
import { binOf, loadConnect, type Release } from '../../support/harness/builds.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin, startAgent } from '../../support/harness/cli.ts';
import type { Cluster } from '../../support/harness/cluster.ts';
import { outputIn } from '../../support/harness/in-process.ts';
import type { Region } from '../../support/harness/region.ts';
import { runCli } from './folders.ts';

const eventually = { timeout: 30_000 };
const hourMs = 3_600_000;

export async function releasedClient({ nodes }: Region, release: Release): Promise<Client> {
  const open = await loadConnect(release);
  const db = await open({ endpoints: nodes.map(({ clientUrl }) => clientUrl), failover: false });
  onTestFinished(() => db.close());
  return db;
}

/** Returns a function that lists the content of `banner` at each reload. */
function startReloading(bin: string, { nodes }: Region): () => string[] {
  const cwd = temporaryDirectory();
  const flags = ['--prefix', 'shop/', '--dir', 'files', '--reload', 'echo $(cat files/banner || echo none) >> loads'];
  killedAtEnd(startAgent(flags, { bin, cwd, env: { SKERRY_ENDPOINTS: nodes[0]?.clientUrl ?? '' } }));
  const file = join(cwd, 'loads');
  return () => (existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : []);
}

/** The released client and agent, and the current agent, see an expiry as a delete and follow a late extension. */
export async function expectExpiryFollowed(cluster: Cluster, release: Release): Promise<void> {
  const [home, ...others] = cluster.regions as readonly [Region, Region, ...Region[]];
  const [near, far, old] = [await home.client(), await others[0].client(), await releasedClient(home, release)];
  await near.counter('shop/visits').add(1, { expiresInMs: hourMs });
  await near.set('shop/banner', 'sale', { expiresInMs: hourMs });
  await expect.poll(async () => (await far.get('shop/banner')).value, eventually).toBe('sale');
  const agents = [await binOf(release), skerryBin].map((bin) => startReloading(bin, home));
  const watch = old.watch('shop/', { prefix: true, cursor: '' });
  const expectSeen = async (value: string | null, loads: readonly string[]): Promise<void> => {
    for (let isSeen = false; !isSeen;) {
      const { value: batch } = await watch.next();
      if (batch === undefined) throw new Error('the watch has ended');
      isSeen = batch.events.some((event) => event.key === 'shop/banner' && event.value === value);
    }
    expect((await old.get('shop/banner')).value).toBe(value);
    expect((await old.list('shop/')).entries).toMatchObject([
      ...(value === null ? [] : [{ value }]),
      { key: 'shop/visits' },
    ]);
    expect((await old.history('shop/banner')).entries[0]).toMatchObject({ value, deleted: value === null });
    await expect.poll(() => agents.map((loadsOf) => loadsOf()), eventually).toEqual([loads, loads]);
  };

  await expectSeen('sale', ['sale']);
  for (const other of others) await cluster.cut(home, other);
  await far.expire('shop/banner', 2 * hourMs);
  // The agents get this change of the deadline before the expiry, and must not reload for it.
  await near.expire('shop/banner', 500);
  await expectSeen(null, ['sale', 'none']);
  await cluster.heal();
  await expectSeen('sale', ['sale', 'none', 'sale']);
  await watch.return();
}

/** Neither a backup, a restore nor a prefix rollback by 0.6 makes a session permanent. */
export async function expectDeadlinesPreserved(region: Region): Promise<void> {
  const [bin, db] = [await binOf('0.6'), await region.client()];
  const file = join(temporaryDirectory(), 'backup.jsonl');
  const stored = async (): Promise<unknown[]> =>
    (await db.list('app/', { withExpired: true })).entries.map(({ key, expiresAtMs }) => [key, expiresAtMs]);
  await db.set('app/mode', 'fast');
  await db.set('app/hidden', 'v', { expiresAtMs: Date.now() - hourMs });
  const { expiresAtMs } = await db.set('app/session', 'v', { expiresInMs: hourMs });
  const time = Date.now();
  expect(await runCli(bin, region, ['backup', 'save', file, '--prefix', 'app/'])).toContain('saved 3 keys');
  for (const name of ['mode', 'hidden', 'session']) await db.delete(`app/${name}`);

  const restore = ['backup', 'restore', file, '--prefix', 'app/', '--mode', 'merge'];
  expect(await runCli(bin, region, restore)).toBe('restored 1 key; 2 skipped (attached to a lease)\n');
  const { skipped } = await (await releasedClient(region, '0.6')).rollback('app/', { prefix: true, time });
  expect(skipped).toContainEqual({ key: 'app/session', reason: 'leased' });
  expect(await stored()).toEqual([['app/mode', undefined]]);

  expect(await outputIn(region, restore)).toBe('restored 1 key; 1 already existed; 1 skipped (expired)\n');
  expect(await stored()).toEqual([
    ['app/mode', undefined],
    ['app/session', expiresAtMs ?? 'a deadline'],
  ]);
}

/** Below cluster version 0.7, every node refuses a deadline, whichever release it runs, and writes nothing. */
export async function expectDeadlinesRefused(region: Region): Promise<void> {
  for (const node of region.nodes) {
    const db = await region.pinned(node);
    for (const consistent of [true, false])
      await expect(db.set('session', 'v', { expiresInMs: hourMs, consistent })).rejects.toMatchObject({
        code: 'UPGRADE_FIRST',
      });
    expect((await db.list('session', { withExpired: true })).entries).toEqual([]);
    expect((await db.status()).acceptsDeadlines).toBeUndefined();
    await db.close();
  }
}
