import { describe, expect, test } from 'vitest';
import { binOf, previousRelease, whyNoBuilds } from '../../faults/lib/builds.ts';
import { missing, type Kept } from '../../faults/lib/kept.ts';
import { restartOn } from '../../faults/lib/rolling-upgrade.ts';
import { cleanedUp } from '../../harness/cleanup.ts';
import { skerryBin } from '../../harness/cli.ts';
import { Cluster } from '../../harness/cluster.ts';
import { hasNatsServer } from '../../harness/nats-broker.ts';
import type { RegionNode } from '../../harness/node.ts';
import type { Region } from '../../harness/region.ts';
import { until } from '../../harness/until.ts';
import { removeTestDirectory } from '../../lib/directories.mjs';
import { Callers } from './callers.ts';
import { readJson, runCli, settings, unpack } from './folders.ts';
import { filesOf, startRegion } from './regions.ts';

const eventually = { timeout: 30_000 };

const upgrade = (region: Region, line: string): Promise<string> =>
  runCli(skerryBin, region, ['upgrade', ...line.split(' ')]);

/** The cluster version that each node reports. */
function versionsIn({ nodes }: Region): Promise<string[]> {
  return Promise.all(nodes.map(async (node) => `0.${await node.metric('skerry_cluster_version')}`));
}

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)('a cluster of 0.5 (skipped without the git history)', () => {
  // Each cluster has the data that the release of its cluster version wrote, and was never finalized since.
  test.each(['0.3', '0.4', '0.5'])(
    'at cluster version %s is upgraded and finalized under load, one node goes back and forward, and no call fails',
    async (clusterVersion) => {
      const [previous, fixture] = [await binOf(previousRelease), `release-${clusterVersion}`];
      const region = await startRegion({ bin: previous, folder: unpack(fixture), settings });
      const callers = await Callers.start(region);
      const restart = async (bin: string, node: RegionNode): Promise<void> => {
        await restartOn(bin, node);
        await callers.progress();
      };

      const leader = await region.leader();
      for (const node of [...region.others(leader), leader]) await restart(skerryBin, node);
      const returning = await region.leader();
      await restart(previous, returning);
      await expect(upgrade(region, 'finalize')).rejects.toThrow(
        new RegExp(`exited with 2\\n[^]*UPGRADE_FIRST.*${returning.name}.* runs 0\\.5`),
      );
      await restart(skerryBin, returning);
      expect(await versionsIn(region)).toEqual([clusterVersion, clusterVersion, clusterVersion]);

      expect(await upgrade(region, 'finalize')).toBe('The cluster version is 0.6: the upgrade is finalized.\n');
      await expect.poll(() => versionsIn(region), eventually).toEqual(['0.6', '0.6', '0.6']);
      await callers.progress();

      await callers.finish();
      expect(await missing(region, readJson<Kept>(fixture, 'kept.json'))).toEqual([]);
      region.requireNoCrash();
    },
  );

  test('cannot take over the data directories of a finalized cluster or join it, and the logs say why', async () => {
    const previous = await binOf(previousRelease);
    const region = await startRegion({ settings: { partitions: 1 } });
    await upgrade(region, 'finalize');
    await region.settled();
    const [old, ...others] = region.nodes as [RegionNode, ...RegionNode[]];
    // After a kill, only the journal has the new cluster version.
    await old.kill();
    const files = filesOf(old);
    expect([await old.downgrade(), filesOf(old)]).toEqual([1, files]);
    expect(old.log).toMatch(/cannot be downgraded: the cluster version of .+ is 0\.6/);
    old.start({ bin: previous });
    expect(await old.ended).toBe(70);
    expect(old.log).toContain('the data has the cluster version 0.6: start that release');

    removeTestDirectory(old.dataFolder);
    old.start({ bin: previous });
    const reason = 'the cluster version is 0.6, and the node runs 0.5: upgrade the node';
    await until('the rejection', () => old.log.includes(reason) && others.some(({ log }) => log.includes(reason)));
    expect((await (await region.client(others)).set('k', 'v')).valid).toBe(true);
    region.requireNoCrash();
  });

  for (const [link, clusterVersion] of [
    ['direct', '0.3'],
    ['nats', '0.5'],
  ] as const)
    // Skipped where nats-server is missing.
    test.skipIf(link === 'nats' && !hasNatsServer)(
      `at cluster version ${clusterVersion} relays for new regions over ${link} links, and is rejected after they finalize until it is upgraded (skipped without the link's server)`,
      async () => {
        const bin = await binOf(previousRelease);
        const ofRegion = (name: string) => (name === 'region-2' ? { bin, settings: { clusterVersion } } : {});
        const cluster = cleanedUp(
          await Cluster.start({ sizes: [1, 1, 1], link, settings: { partitions: 1 }, ofRegion }),
        );
        const [first, old, third] = [cluster.region(0), cluster.region(1), cluster.region(2)];
        const clientIn = (region: Region) => region.client(region.nodes, { failover: false });
        const [near, far] = [await clientIn(first), await clientIn(third)];
        await near.set('k', 'secret', { regions: 'all' });
        await cluster.cut(first, third);
        await near.set('k', 'second', { message: 'relayed' });
        await near.purge('k');
        await expect
          .poll(async () => (await far.history('k')).entries, eventually)
          .toMatchObject([{ value: 'second', region: 'region-1', message: 'relayed' }, { purged: true }]);
        expect(JSON.parse(await upgrade(first, 'status -o json'))).toMatchObject({ state: 'waiting', clusterVersion });
        await cluster.heal();
        await cluster.joined();

        const [node, late] = cluster.nodes as [RegionNode, RegionNode];
        await late.stop();
        // Finalizing waits for a region until every other region has evicted it.
        for (const db of [near, far])
          await expect
            .poll(() => db.regions(), eventually)
            .toContainEqual(expect.objectContaining({ region: old.name, state: 'down' }));
        for (const db of [near, far]) await db.evictRegion(old.name);
        await upgrade(first, 'finalize');
        await near.set('new', 'v', { message: 'finalized' });
        await expect.poll(() => versionsIn(third), eventually).toEqual(['0.6']);
        late.start();
        await old.ready();
        const inOld = await clientIn(old);
        await inOld.set('old', 'v');
        const told = link === 'direct' ? [node, late] : [node];
        await until('the rejection', () => told.every(({ log }) => log.includes('upgrade all of its nodes to 0.6')));
        expect((await near.get('old')).value).toBeNull();
        // Over NATS, the old region reads the other's stream from the broker by itself (docs/internals/old-releases.md).
        if (link === 'direct') expect((await inOld.get('new')).value).toBeNull();

        await restartOn(skerryBin, late);
        await expect.poll(async () => (await near.get('old')).value, eventually).toBe('v');
        await expect
          .poll(async () => (await inOld.history('new')).entries, eventually)
          .toMatchObject([{ message: 'finalized' }]);
        for (const region of cluster.regions) region.requireNoCrash();
      },
    );
});
