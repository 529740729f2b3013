import { describe, test } from 'vitest';
import { previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { upgradeLastRegion, upgradeUnderLoad } from './rolling-upgrade.ts';

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)('a cluster of 0.7 (skipped without the git history)', () => {
  test.each(['0.3', '0.4', '0.5', '0.6'])(
    'at cluster version %s is upgraded and finalized under load, one node goes back and forward, and no call fails',
    (clusterVersion) => upgradeUnderLoad(clusterVersion),
  );

  // Skipped where nats-server is missing.
  test.skipIf(!hasNatsServer)(
    'relays for new regions over NATS links, and is rejected after they finalize until it is upgraded',
    () => upgradeLastRegion('nats', '0.7'),
  );
});
