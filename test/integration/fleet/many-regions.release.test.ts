import { describe, expect, test } from 'vitest';
import { crossRegionChecks, delaysToLastRegion, withManyRegions } from '../../scenarios/lib/many-regions.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';

describe.for(['direct', 'nats'] as const)('over the link %s', (link) => {
  // NATS needs a real nats-server.
  describe.skipIf(link === 'nats' && !hasNatsServer)('with default timers (skipped without nats-server)', () => {
    test('24 regions form, and the features that need other regions work', async () => {
      // A rollout starts 24 agents, and needs nothing of the link that a majority write does not need.
      const checks = Object.entries(crossRegionChecks).filter(([name]) => link === 'direct' || name !== 'rollout');
      await withManyRegions({ link, count: 24, voterCount: 5 }, async (cluster) => {
        for (const [name, check] of checks) await expect(check(cluster), name).resolves.toBeUndefined();
      });
    });

    test('a write reaches all of 12 regions with a p99 under one second', async () => {
      const delaysMs = await withManyRegions({ link, count: 12, voterCount: 5 }, (cluster) =>
        delaysToLastRegion(cluster, { writes: 110, perSecond: 5 }),
      );
      expect(delaysMs.length).toBeGreaterThanOrEqual(100);
      expect(delaysMs.toSorted((a, b) => a - b)[Math.ceil(0.99 * delaysMs.length) - 1]).toBeLessThan(1_000);
    });
  });
});
