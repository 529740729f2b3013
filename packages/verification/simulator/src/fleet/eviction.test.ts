import { followPrefix } from '@skerry/config';
import { rolloutKeys } from '@skerry/delivery-records';
import { startVirtualCluster } from '@skerry/testing/internal';
import { expect, it, onTestFinished } from 'vitest';

it('an instance registers again when its region rejoins after an eviction, which has deleted its report', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  onTestFinished(() => cluster.close());
  const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  const reports = async (): Promise<number> => (await us.list(rolloutKeys('app/').report(''))).entries.length;
  await eu.set('app/a', '1');
  followPrefix(eu, { prefix: 'app/', instance: 'web-1', activate: () => {} });
  await cluster.advance(2_000);
  expect(await reports()).toBe(1);

  cluster.cut('eu', 'us');
  await cluster.finish(us.evictRegion('eu'));
  await cluster.advance(2_000);
  expect(await reports()).toBe(0);
  cluster.heal();
  await cluster.advance(6_000);
  expect(await reports()).toBe(1);
});
