import type { Client } from '@skerry/client';
import { election, lock, type Waiting } from '@skerry/recipes';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { expect, onTestFinished, test } from 'vitest';

async function start(): Promise<VirtualCluster> {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, asia: 1 } });
  onTestFinished(() => cluster.close());
  return cluster;
}

test('a default lock excludes other regions, even if its client has discover: false and knows only one', async () => {
  const cluster = await start();
  const [db, other] = [await cluster.connect('eu', { discover: false }), await cluster.connect('us')];
  const [hold, second] = await cluster.finish(Promise.all([db, other].map((one) => lock(one, 'job', { wait: false }))));
  expect([hold, second].filter((one) => one !== null)).toHaveLength(1);
});

test('when a region dies, a global election gets a new leader automatically, and a regional lock waits until setHome names another region', async () => {
  const cluster = await start();
  const [first, second, survivor] = [
    await cluster.connect('eu'),
    await cluster.connect('us'),
    await cluster.connect('eu'),
  ];
  const elect = (db: Client, name: string): ReturnType<typeof election> => election(db, 'e', name);
  const old = await cluster.finish(elect(first, 'first').campaign({ ttlMs: 3_000 }));
  const waits: Waiting[] = [];
  const campaign = elect(second, 'second').campaign({ onWait: (waiting) => waits.push(waiting) });
  await cluster.advance(1_000);
  expect(waits.at(-1)).toEqual({ reason: 'held', holder: 'first' });
  cluster.disconnect(first);
  cluster.stop('eu');
  const { token } = await cluster.finish(campaign);
  expect(token > old.token).toBe(true);
  expect(await cluster.finish(elect(survivor, 'observer').leader())).toEqual({ candidate: 'second', token });

  const regional = lock(survivor, 'report', { scope: 'region', onWait: (waiting) => waits.push(waiting) });
  await cluster.advance(30_000);
  expect(waits.at(-1)).toEqual({ reason: 'unavailable', regions: ['eu'] });
  survivor.setHome('us');
  expect((await cluster.finish(regional)).held).toBe(true);
  expect(await cluster.finish(lock(second, 'report', { scope: 'region', wait: false }))).toBeNull();
});
