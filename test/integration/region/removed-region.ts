import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../harness/cluster.ts';
import { skerry } from '../../harness/in-process.ts';
import { hasNatsServer } from '../../harness/nats-broker.ts';
import type { RegionNode } from '../../harness/node.ts';
import { removeTestDirectory } from '../../lib/directories.mjs';

const eventually = { timeout: 30_000, interval: 100 };

const listedAt = async (node: RegionNode): Promise<string[] | undefined> =>
  (await node.status())?.regions.map(({ region }) => region).sort();
const metricsOf = async ({ adminUrl }: RegionNode): Promise<string> => (await fetch(`${adminUrl}/metrics`)).text();

/** Declares the test of a region's removal for one kind of link. */
export function testRegionRemoval(link: 'direct' | 'nats'): void {
  // NATS needs a real nats-server.
  test.skipIf(link === 'nats' && !hasNatsServer)(
    `over the link ${link}, a region replicates around a broken link; once removed, it leaves all lists, reports why it is refused, and returns only by region add (skipped without nats-server)`,
    async () => {
      const cluster = await Cluster.start({
        link,
        sizes: [1, 1, 1],
        ofRegion: () => ({ settings: { timing: { globalLockTtlMsMax: 1_000 } } }),
      });
      onTestFinished(async () => {
        await cluster.stop();
        cluster.remove();
      });
      const [first, second, third] = cluster.nodes as [RegionNode, RegionNode, RegionNode];
      const run = (...words: string[]) => skerry(first.clientUrl, ['region', ...words]);
      await cluster.cut(cluster.region(0), cluster.region(2));
      const written = await (await cluster.region(2).client()).set('from-third', 'kept', { regions: 'all' });
      expect(written.replicatedTo).toEqual(['region-1', 'region-2', 'region-3']);
      await cluster.heal();
      const early = await run('remove', 'region-3');
      expect([early.code === 0, early.err]).toEqual([false, expect.stringContaining('skerry region evict region-3')]);

      await third.stop();
      const upSeries = /^skerry_region_up\{.*remote_region="region-3"/m;
      expect(await metricsOf(first)).toMatch(upSeries);
      expect(await run('evict', 'region-3', '--yes')).toMatchObject({ code: 0 });
      expect(await metricsOf(first)).not.toMatch(upSeries);
      await expect.poll(() => run('rm', 'region-3'), eventually).toMatchObject({ code: 0, out: 'done\n' });
      await expect.poll(() => listedAt(second), eventually).toEqual(['region-1', 'region-2']);

      await second.stop();
      for (const node of [second, third]) node.start();
      const refusals = (): string[] => third.log.split('\n').filter((line) => line.includes('this region was removed'));
      for (const by of ['region-1', 'region-2'])
        await expect.poll(() => refusals().some((line) => line.includes(by)), eventually).toBe(true);
      for (const line of refusals()) expect(JSON.parse(line)).toMatchObject({ level: 'warn', code: 'REGION_REMOVED' });
      expect((await skerry(third.clientUrl, ['status'])).err).toContain('This region was removed from the cluster');
      for (const node of [first, second]) {
        expect(await listedAt(node)).toEqual(['region-1', 'region-2']);
        expect(await metricsOf(node)).not.toContain('remote_region="region-3"');
      }

      await third.stop();
      removeTestDirectory(third.dataFolder);
      third.start();
      expect(await run('add', 'region-3', '--peer', third.peerUrl)).toMatchObject({ code: 0 });
      await cluster.joined(30_000);
      const rebuilt = await cluster.region(2).client();
      await expect.poll(async () => (await rebuilt.get('from-third')).value, eventually).toBe('kept');
      expect((await skerry(third.clientUrl, ['status'])).err).not.toContain('was removed');
    },
  );
}
