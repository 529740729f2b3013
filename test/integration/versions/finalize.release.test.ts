import { describe, expect, test } from 'vitest';
import { finalizedUpgrade } from '../../faults/finalized-upgrade.ts';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { Cluster } from '../../faults/lib/cluster.ts';
import { hasNatsServer } from '../../faults/lib/nats-broker.ts';
import { skerryBin, type RegionNode } from '../../faults/lib/region-node.ts';
import type { Region } from '../../faults/lib/region.ts';
import { until } from '../../faults/lib/until.ts';
import { removeTestDirectory } from '../../lib/directories.mjs';
import { runShort } from '../faults/run-check.ts';
import { runCli } from './folders.ts';
import { cleanedUp, startRegion } from './regions.ts';

const eventually = { timeout: 30_000 };
/** Twelve restarts under load take three minutes on two cores, and twice that on a slow machine. */
const nineNodes = { timeout: 900_000 };
const noBuild = whyNoBuilds('0.3', '0.4') !== null;

for (const link of ['direct', 'nats'] as const) {
  // Skipped where the release cannot be built, as in a shallow clone, or where nats-server is missing.
  describe.skipIf(noBuild || (link === 'nats' && !hasNatsServer))(
    `over ${link} links (skipped without the git history or the link's server)`,
    () => {
      test(
        'three regions of 0.4 are upgraded and finalized under load, and no call fails',
        nineNodes,
        async (context) => {
          await runShort(context, finalizedUpgrade, { trials: 1, link });
        },
      );

      test.each(['0.3', '0.4'])(
        'new regions adopt the cluster version %s of a 0.4 region, which relays their writes',
        async (clusterVersion) => {
          const bin = await binOf('0.4');
          const ofRegion = (name: string) => (name === 'region-2' ? { bin, settings: { clusterVersion } } : {});
          const cluster = cleanedUp(await Cluster.start({ sizes: [1, 1, 1], link, ofRegion }));
          const [near, far] = [await cluster.region(0).client(), await cluster.region(2).client()];
          await near.set('k', 'secret', { regions: 'all' });
          await cluster.cut(cluster.region(0), cluster.region(2));
          await near.set('k', 'second', { message: 'through 0.4' });
          await near.purge('k');
          await expect
            .poll(async () => (await far.history('k')).entries, eventually)
            .toMatchObject([{ value: 'second', region: 'region-1', message: 'through 0.4' }, { purged: true }]);
          const status = await runCli(skerryBin, cluster.region(0), ['upgrade', 'status', '-o', 'json']);
          expect(JSON.parse(status)).toMatchObject({ state: 'waiting', clusterVersion });
        },
      );

      test('an evicted region of 0.4 is rejected after the finalization, and rejoins once it is upgraded', async () => {
        const cluster = cleanedUp(await Cluster.start({ sizes: [1, 1], link, bin: await binOf('0.4') }));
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
        await until('the rejection', () => told.every(({ log }) => log.includes('upgrade all of its nodes to 0.5')));
        expect((await db.get('old')).value).toBeNull();
        // Over NATS, the old region reads the other's stream from the broker by itself (docs/internals/old-releases.md).
        if (link === 'direct') expect((await far.get('new')).value).toBeNull();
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
describe.skipIf(noBuild)('a 0.4 region that was never finalized (skipped without the git history)', () => {
  /** Starts the region on 0.4, and upgrades every node but the first. */
  async function mixedRegion(): Promise<Region> {
    const region = await startRegion({ bin: await binOf('0.4'), settings: { partitions: 2, clusterVersion: '0.3' } });
    await (await region.client()).set('k', 'v');
    for (const node of region.nodes.slice(1)) await upgrade(region, node);
    return region;
  }

  async function upgrade(region: Region, node: RegionNode): Promise<void> {
    await node.stop();
    node.start({ bin: skerryBin });
    await region.ready();
  }

  const versionsIn = ({ nodes }: Region): Promise<number[]> =>
    Promise.all(nodes.map((node) => node.metric('skerry_cluster_version')));

  test('is finalized straight to 0.5, also by the command of 0.4', async () => {
    const region = await mixedRegion();
    await upgrade(region, region.node('n1'));
    expect(await versionsIn(region)).toEqual([3, 3, 3]);
    const output = await runCli(await binOf('0.4'), region, ['upgrade', 'finalize']);
    expect(output).toBe('The cluster version is 0.5: the upgrade is finalized.\n');
    await expect.poll(() => versionsIn(region), eventually).toEqual([5, 5, 5]);
    expect((await (await region.client()).get('k')).value).toBe('v');
  });

  test('is finalized to 0.4 by its last node of 0.4, and the nodes of 0.5 then accept schemas', async () => {
    const region = await mixedRegion();
    await region.node('n1').order('/admin/upgrade', { finalize: true });
    await expect.poll(() => versionsIn(region), eventually).toEqual([4, 4, 4]);
    await upgrade(region, region.node('n1'));
    const old = await binOf('0.4');
    await runCli(old, region, ['schema', 'set', 'any', '--keys', 'app/*']);
    await expect(runCli(old, region, ['kv', 'set', 'app/k', '{'])).rejects.toThrow('SCHEMA_VIOLATION');
    expect(await runCli(old, region, ['upgrade', 'status'])).toContain('is 0.4, and all nodes run 0.5');
  });
});

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(noBuild)(
  'version 0.4 does not start on a directory that 0.5 has finalized (skipped without the git history)',
  async () => {
    const region = await startRegion({ nodes: 1 });
    await runCli(skerryBin, region, ['upgrade', 'finalize']);
    const node = region.node('n1');
    await node.stop();
    node.start({ bin: await binOf('0.4') });
    expect(await node.ended).toBe(70);
    expect(node.log).toContain('the data has the cluster version 0.5: start that release');
  },
);

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(noBuild)(
  'a finalized region rejects a node of 0.4, and both logs say why (skipped without the git history)',
  async () => {
    const region = await startRegion({ settings: { partitions: 1 } });
    await runCli(skerryBin, region, ['upgrade', 'finalize']);
    await region.settled();
    const [old, ...others] = region.nodes as [RegionNode, ...RegionNode[]];
    await old.stop();
    removeTestDirectory(old.dataFolder);
    old.start({ bin: await binOf('0.4') });
    const reason = 'the cluster version is 0.5, and the node runs 0.4: upgrade the node';
    await until('the rejection', () => old.log.includes(reason) && others.some(({ log }) => log.includes(reason)));
    expect((await (await region.client(others)).set('k', 'v')).valid).toBe(true);
    region.requireNoCrash();
  },
);
