import { describe, test } from 'vitest';
import { whyNoBuilds } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { expectDeadlinesPreserved, expectExpiryFollowed } from './expiry-beside-release.ts';
import { expectFieldConflictRead, expectMapsShownAsRegisters } from './maps-beside-release.ts';
import { startRegion } from './regions.ts';
import { upgrade } from './rolling-upgrade.ts';

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds('0.6') !== null)('the programs of 0.6 (skipped without the git history)', () => {
  test('make no key with a deadline permanent, and see a map as a register', async () => {
    const region = await startRegion({ nodes: 1 });
    await upgrade(region, 'finalize');
    await expectDeadlinesPreserved(region);
    await expectMapsShownAsRegisters(region);
  });

  test('follow an expiry and a late extension, and read the conflict of a field', async () => {
    const cluster = cleanedUp(await Cluster.start({ sizes: [1, 1], settings: { partitions: 1 } }));
    for (const region of cluster.regions) await upgrade(region, 'finalize');
    await expectExpiryFollowed(cluster, '0.6');
    await expectFieldConflictRead(cluster);
  });
});
