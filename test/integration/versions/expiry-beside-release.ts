// The client and the agent of the previous release follow an expiry in a cluster of this version.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { expect, onTestFinished } from 'vitest';
import { binOf, loadConnect, type Release } from '../../support/harness/builds.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin, startAgent } from '../../support/harness/cli.ts';
import type { Cluster } from '../../support/harness/cluster.ts';
import type { Region } from '../../support/harness/region.ts';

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
