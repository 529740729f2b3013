import { purgeMarkerPrefix } from '@skerry/protocol';
import { recordKey, rolloutKeys } from '@skerry/delivery-records';
import { startVirtualCluster } from '@skerry/testing/internal';
import { expect, test } from 'vitest';

test('a purge erases the rollout records of an evicted region when that region rejoins', async () => {
  await using cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 } });
  const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  await eu.set('app/password', 'current');
  await cluster.converged();
  cluster.cut('us');
  const changes = [{ key: 'app/password', value: 'leaked', replaces: null }];
  await us.set(rolloutKeys('app/').start('r'), JSON.stringify({ id: 'r', bakeMs: 1, changes }));
  await cluster.advance(10_000);
  await cluster.finish(eu.evictRegion('us'));
  expect(await cluster.finish(eu.purge('app/password', { regions: 'all' }))).toMatchObject({ valid: true });
  await cluster.advance(60_000);
  cluster.heal();
  await cluster.advance(90_000);
  for (const db of [eu, us]) {
    const records = JSON.stringify((await db.list(recordKey('rollout', 'app/'))).entries);
    expect(records).toContain('was purged');
    expect(records).not.toContain('leaked');
    expect((await db.list(purgeMarkerPrefix)).entries).toEqual([]);
  }
});
