import type { Client } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { Cluster } from '../../faults/lib/cluster.ts';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { until } from '../../faults/lib/until.ts';
import { removeTestDirectory } from '../../lib/directories.mjs';
import { cleanedUp, startRegion } from './regions.ts';

describe('history', () => {
  // Skipped where the release cannot be built, as in a shallow clone.
  test.skipIf(whyNoBuilds('0.2') !== null)(
    'makes a region reject a node of 0.2, and both logs say why (skipped without the git history)',
    async () => {
      const region = await startRegion({ settings: { partitions: 1 } });
      const db = await region.client();
      await until('history', async () => (await db.historyStatus()).enabled);
      await region.settled();
      const [old, ...others] = region.nodes as [RegionNode, ...RegionNode[]];
      await old.stop();
      removeTestDirectory(old.dataFolder);
      old.start({ bin: await binOf('0.2') });
      const reason = 'the region uses the feature revisions, which the node lacks: upgrade the node to 0.3';
      await until('the rejection', () => old.log.includes(reason) && others.some(({ log }) => log.includes(reason)));
      expect((await db.set('k', 'v')).valid).toBe(true);
      region.requireNoCrash();
    },
  );

  // Skipped where the release cannot be built, as in a shallow clone.
  test.skipIf(whyNoBuilds('0.2') !== null)(
    'replicates with a region of 0.2, which relays messages and purges (skipped without the git history)',
    async () => {
      const bin = await binOf('0.2');
      const cluster = cleanedUp(
        await Cluster.start({
          sizes: [1, 1, 1],
          ofRegion: (name) => (name === 'region-2' ? { bin } : {}),
        }),
      );
      const [near, old, far] = (await Promise.all(cluster.regions.map((region) => region.client()))) as [
        Client,
        Client,
        Client,
      ];
      const arrived = async (db: Client, value: string): Promise<void> => {
        for await (const { events } of db.watch('k', { cursor: '' }))
          if (events.some((event) => event.value === value)) return;
      };
      await old.set('k', 'from 0.2', { message: 'dropped' });
      await Promise.all([arrived(near, 'from 0.2'), arrived(far, 'from 0.2')]);
      await cluster.cut(cluster.region(0), cluster.region(2));
      await near.set('k', 'second', { message: 'through 0.2' });
      await near.purge('k');
      // The old region could not decode flags, and would stop at that log entry.
      const flagged = near.txn({ then: [{ set: 'k', value: 'flagged', flags: '1' }] });
      await expect(flagged).rejects.toMatchObject({ code: 'UPGRADE_FIRST' });
      await near.set('k', 'third');
      await Promise.all([arrived(old, 'third'), arrived(far, 'third')]);
      expect((await far.history('k')).entries).toMatchObject([
        { value: 'third' },
        { value: 'second', region: 'region-1', message: 'through 0.2' },
        { purged: true, region: 'region-2', message: null },
      ]);
      await expect(old.history('k')).rejects.toMatchObject({ code: 'UPGRADE_FIRST' });
      expect((await old.conflicts('')).entries).toEqual([]);
      for (const region of cluster.regions) region.requireNoCrash();
    },
  );
});
