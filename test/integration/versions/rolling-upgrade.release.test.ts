import { describe, test } from 'vitest';
import { previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { upgradeLastRegion } from './rolling-upgrade.ts';

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds(previousRelease) !== null)(
  'a region of the previous release (skipped without the git history)',
  () => {
    test('relays for new regions over direct links, and is rejected after they finalize until it is upgraded', () =>
      upgradeLastRegion('direct'));

    // Skipped where nats-server is missing.
    test.skipIf(!hasNatsServer)(
      'relays for new regions over NATS links, and is rejected after they finalize until it is upgraded',
      () => upgradeLastRegion('nats'),
    );
  },
);
