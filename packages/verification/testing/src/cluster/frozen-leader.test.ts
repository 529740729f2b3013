/* The leases of an otherwise idle region, whose leader freezes with its connections open. */
import { connectWith } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

test.each([2_000, 10_000])('leases of %i ms survive, on any node and at any point of their period', async (ttlMs) => {
  const cluster = await startVirtualCluster({ regions: { eu: 3 } });
  onTestFinished(() => cluster.close());
  const all = cluster.endpoints('eu');
  const leases = [];
  for (let index = 0; index < 24; index++) {
    const endpoints = [...all.slice(index % 3), ...all.slice(0, index % 3)];
    const db = await cluster.finish(connectWith(cluster.host('eu'), { endpoints }));
    leases.push(await cluster.finish(db.lease(ttlMs, { key: 'k' })));
    await cluster.advance(ttlMs / 72);
  }
  await cluster.advance(ttlMs);
  const machines = [...cluster.regions[0]!.machines.values()];
  machines.find(({ core }) => core!.replicasForTests[0]!.isLeader)!.pause();
  await cluster.advance(2 * ttlMs);
  expect(leases.map(({ held }) => held)).not.toContain(false);
});
