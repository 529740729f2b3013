import { expect, test } from 'vitest';
import { runAs } from '../../scenarios/lib/delivery.ts';
import { missingPrograms } from '../../scenarios/lib/disks.ts';
import { dyingAtSyncs } from '../../scenarios/lib/dying-at-syncs.ts';
import { leaseProblems } from '../../scenarios/lib/kept-extras.ts';
import { missing, type Kept } from '../../scenarios/lib/kept.ts';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { cleanedUp, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { expectContents } from './contents.ts';
import { readJson, settings, unpack } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';
import { isKilledBy, stopAllAndMigrate } from './migration.ts';
import { expectClusterVersion, floor } from './regions.ts';

// Skipped where the release cannot be built, or nats-server is missing.
test.skipIf(whyNoBuilds(previousRelease) !== null || !hasNatsServer)(
  'a node exits while a region that is linked over NATS runs below the floor, and both migrate once they have stopped (skipped without the git history or nats-server)',
  () => stopAllAndMigrate('nats'),
);

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds(previousRelease) !== null)(
  'a migration from cluster version 0.6 warns of the role that it widens (skipped without the git history)',
  async () => {
    const bin = await binOf(previousRelease);
    const region = cleanedUp(await Region.plan({ nodes: 1, bin, settings: { bootstrapToken } }));
    const node = region.node('n1');
    node.start({ env: { SKERRY_CLUSTER_VERSION: '0.6' } });
    await region.ready();
    await expectClusterVersion([node], '0.6');
    await runAs(region, { bin, accessToken: bootstrapToken }, 'access role set on-call --allow bypass:prod/');
    await node.stop();
    node.start({ bin: skerryBin });
    await until('the warning', () => node.log.includes('the role on-call gains rights'));
  },
);

// Skipped where there is no C compiler.
test.skipIf(missingPrograms(['cc']).length > 0)(
  'data of 0.1 stays whole if a node is killed before or after any sync of its conversion and migration (skipped without a C compiler)',
  // Each of the steps starts five nodes.
  { timeout: 1_800_000 },
  async () => {
    const fixture = 'release-0.1';
    const [dyingAt, kept] = [dyingAtSyncs(temporaryDirectory()), readJson<Kept>(fixture, 'kept.json')];
    let step = 0;
    for (let isKilled = true; isKilled;) {
      const region = cleanedUp(await Region.plan({ folder: unpack(fixture), settings }));
      // Only n1 has the pending write, and no entry is committed without it.
      region.node('n2').start();
      isKilled = await isKilledBy(dyingAt(++step), region.node('n1'));
      await region.stop();
      for (const node of region.nodes) node.start();
      await region.ready();
      await expectClusterVersion(region.nodes, floor);
      expect(await missing(region, kept), `step ${step}`).toEqual([]);
      await expectContents(region, fixture);
      expect(await leaseProblems(region), `step ${step}`).toEqual([]);
      await region.stop();
    }
    expect(step).toBeGreaterThan(4);
  },
);
