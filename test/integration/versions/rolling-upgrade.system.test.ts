import { describe, expect, test } from 'vitest';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { until } from '../../support/harness/until.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { filesOf, startRegion } from './regions.ts';
import { upgrade, upgradeUnderLoad } from './rolling-upgrade.ts';

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)(
  'a cluster of the previous release (skipped without the git history)',
  () => {
    // Eight starts of nodes under load take about a minute of CPU time, which a busy machine spreads over more than the default timeout.
    test(
      'is upgraded and finalized under load from its own clients and agents, one node goes back and forward, and no call fails',
      { timeout: 300_000 },
      upgradeUnderLoad,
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
      expect(old.log).toMatch(/cannot be downgraded: the cluster version of .+ is 0\.9/);
      old.start({ bin: previous });
      expect(await old.ended).toBe(70);
      expect(old.log).toContain('the data has the cluster version 0.9: start that release');

      removeTestDirectory(old.dataFolder);
      old.start({ bin: previous });
      const reason = 'the cluster version is 0.9, and the node runs 0.8: upgrade the node';
      await until('the rejection', () => old.log.includes(reason) && others.some(({ log }) => log.includes(reason)));
      expect((await (await region.client(others)).set('k', 'v')).valid).toBe(true);
      region.requireNoCrash();
    });
  },
);
