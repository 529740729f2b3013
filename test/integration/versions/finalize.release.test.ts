import { describe, expect, test } from 'vitest';
import { finalizedUpgrade } from '../../faults/finalized-upgrade.ts';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { Cluster } from '../../faults/lib/cluster.ts';
import { hasNatsServer } from '../../faults/lib/nats-broker.ts';
import { skerryBin, type RegionNode } from '../../faults/lib/region-node.ts';
import { until } from '../../faults/lib/until.ts';
import { removeTestDirectory } from '../../lib/directories.mjs';
import { runShort } from '../faults/run-check.ts';
import { runCli } from './folders.ts';
import { cleanedUp, startRegion } from './regions.ts';

const eventually = { timeout: 30_000 };
/** Twelve restarts under load take three minutes on two cores, and twice that on a slow machine. */
const nineNodes = { timeout: 900_000 };
const noBuild = whyNoBuilds('0.3') !== null;

for (const link of ['direct', 'nats'] as const) {
  // Skipped where the release cannot be built, as in a shallow clone, or where nats-server is missing.
  describe.skipIf(noBuild || (link === 'nats' && !hasNatsServer))(
    `over ${link} links (skipped without the git history or the link's server)`,
    () => {
      test(
        'three regions of 0.3 are upgraded and finalized under load, and no call fails',
        nineNodes,
        async (context) => {
          await runShort(context, finalizedUpgrade, { trials: 1, link });
        },
      );

      test('new regions write the old forms beside a region of 0.3, which relays messages and purges', async () => {
        const bin = await binOf('0.3');
        const ofRegion = (name: string) => (name === 'region-2' ? { bin } : {});
        const cluster = cleanedUp(await Cluster.start({ sizes: [1, 1, 1], link, ofRegion }));
        const [near, far] = [await cluster.region(0).client(), await cluster.region(2).client()];
        await near.set('k', 'secret', { regions: 'all' });
        await cluster.cut(cluster.region(0), cluster.region(2));
        await near.set('k', 'second', { message: 'through 0.3' });
        await near.purge('k');
        await expect
          .poll(async () => (await far.history('k')).entries, eventually)
          .toMatchObject([{ value: 'second', region: 'region-1', message: 'through 0.3' }, { purged: true }]);
        const status = await runCli(skerryBin, cluster.region(0), ['upgrade', 'status', '-o', 'json']);
        expect(JSON.parse(status)).toMatchObject({ state: 'waiting', clusterVersion: '0.3' });
      });

      test('an evicted region of 0.3 is rejected after the finalization, and rejoins once it is upgraded', async () => {
        const cluster = cleanedUp(await Cluster.start({ sizes: [1, 1], link, bin: await binOf('0.3') }));
        const [first, second] = [cluster.region(0), cluster.region(1)];
        const [node, late] = cluster.nodes as [RegionNode, RegionNode];
        await Promise.all([node.stop(), late.stop()]);
        node.start({ bin: skerryBin });
        await first.ready();
        await node.order('/admin/regions', { evict: second.name });
        await runCli(skerryBin, first, ['upgrade', 'finalize']);
        const db = await first.client(first.nodes, { failover: false });
        await db.set('new', 'v', { message: 'finalized' });
        late.start();
        await second.ready();
        const far = await second.client(second.nodes, { failover: false });
        await far.set('old', 'v');
        const told = link === 'direct' ? [node, late] : [node];
        await until('the rejection', () => told.every(({ log }) => log.includes('upgrade all of its nodes to 0.4')));
        expect([(await db.get('old')).value, (await far.get('new')).value]).toEqual([null, null]);
        second.requireNoCrash();
        await late.stop();
        late.start({ bin: skerryBin });
        await expect.poll(async () => (await db.get('old')).value, eventually).toBe('v');
        await expect
          .poll(async () => (await far.history('new')).entries, eventually)
          .toMatchObject([{ message: 'finalized' }]);
      });
    },
  );
}

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(noBuild)(
  'a finalized region rejects a node of 0.3, and both logs say why (skipped without the git history)',
  async () => {
    const region = await startRegion({ settings: { partitions: 1 } });
    await runCli(skerryBin, region, ['upgrade', 'finalize']);
    await region.settled();
    const [old, ...others] = region.nodes as [RegionNode, ...RegionNode[]];
    await old.stop();
    removeTestDirectory(old.dataFolder);
    old.start({ bin: await binOf('0.3') });
    const reason = 'the cluster version is 0.4, and the node runs 0.3: upgrade the node';
    await until('the rejection', () => old.log.includes(reason) && others.some(({ log }) => log.includes(reason)));
    expect((await (await region.client(others)).set('k', 'v')).valid).toBe(true);
    region.requireNoCrash();
  },
);
