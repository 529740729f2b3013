/* Sessions that have seen a write which was lost with its region. */
import { assertPresent } from '@skerry/base';
import type { Client, WatchBatch } from '@skerry/client';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { expect, onTestFinished, test } from 'vitest';

const local = { consistent: false } as const;
const keys = ['a', 'b', 'c', 'd'];

interface Scene {
  readonly cluster: VirtualCluster;
  /** Its home is eu. */
  readonly db: Client;
  readonly us: Client;
  readonly warnings: string[];
  readonly onWarning: (message: string) => void;
}

/** The next writes of `db` stay in eu. */
async function start(regions: Record<string, number> = { eu: 1, us: 1, ap: 1 }, options = {}): Promise<Scene> {
  const cluster = await startVirtualCluster({ regions, partitions: 2, history: false, ...options });
  onTestFinished(() => cluster.close());
  const warnings: string[] = [];
  const onWarning = (message: string): void => void warnings.push(message);
  const [db, us] = [await cluster.connect('eu', { onWarning }), await cluster.connect('us')];
  await cluster.finish(us.set('a', 'old', { regions: 'all' }));
  cluster.cut('eu');
  return { cluster, db, us, warnings, onWarning };
}

async function stopEurope(cluster: VirtualCluster): Promise<void> {
  cluster.stop('eu');
  cluster.heal();
  await cluster.advance(6_000);
}

async function rebuildEurope(cluster: VirtualCluster): Promise<void> {
  await stopEurope(cluster);
  for (const machine of assertPresent(cluster.regions[0], 'a region').machines.values()) {
    const { bootstrap } = machine;
    machine.wipe();
    machine.bootstrap = bootstrap;
  }
  await cluster.restart('eu');
  await cluster.advance(5_000);
}

async function isBehind(cluster: VirtualCluster, db: Client): Promise<boolean> {
  return (await cluster.finish(db.list('', local))).behind === true;
}

test.each([
  ['consistent', {}],
  ['quorum-less', local],
])('a session reports lost %s writes once after the eviction, and continues', async (_, options) => {
  const { cluster, db, us, warnings } = await start();
  for (const key of keys) await db.set(key, 'lost', options);
  await stopEurope(cluster);
  expect(await isBehind(cluster, db)).toBe(true);
  await cluster.advance(5_000);
  expect(await isBehind(cluster, db)).toBe(true);
  if (options !== local) await expect(cluster.finish(db.get('a'))).rejects.toMatchObject({ code: 'BEHIND' });
  expect(warnings).toEqual([]);
  await cluster.finish(us.evictRegion('eu'));
  await cluster.advance(1_000);
  expect([await isBehind(cluster, db), await isBehind(cluster, db)]).toEqual([true, false]);
  for (const how of [local, {}]) {
    const read = await db.get('a', how);
    expect([read.value, read.behind]).toEqual(['old', undefined]);
  }
  await expect(cluster.finish(db.replicated())).rejects.toMatchObject({ code: 'WRITES_LOST' });
  expect(await cluster.finish(db.replicated())).toMatchObject({ valid: true });
  expect(warnings).toEqual([expect.stringContaining('lost')]);
});

test('the eviction ends the waiting calls of replicated(), and a watch is no longer behind', async () => {
  const { cluster, db, us } = await start();
  await db.set('a', 'lost');
  const batches: WatchBatch[] = [];
  void (async () => {
    for await (const batch of db.watch('a', { cursor: '' })) batches.push(batch);
  })().catch(() => {});
  await stopEurope(cluster);
  const waits = Promise.allSettled([db.replicated(), db.replicated()]);
  await cluster.advance(6_000);
  expect(batches.at(-1)?.behind).toBe(true);
  await cluster.finish(us.evictRegion('eu'));
  expect(await cluster.finish(waits, 3_000)).toMatchObject([0, 1].map(() => ({ reason: { code: 'WRITES_LOST' } })));
  await cluster.advance(1_000);
  expect(batches.at(-1)).not.toHaveProperty('behind');
  expect(await cluster.finish(db.replicated())).toMatchObject({ valid: true });
});

test.each([
  ['consistent', {}],
  ['quorum-less', local],
])('a token with a lost %s write continues in a rebuilt region and beside it', async (_, options) => {
  const { cluster, db, warnings, onWarning } = await start({ eu: 1, us: 1 });
  await db.set('a', 'lost', options);
  const token = db.token();
  await db.close();
  await rebuildEurope(cluster);
  for (const region of ['eu', 'us']) {
    const next = await cluster.connect(region, { token, onWarning });
    await expect(cluster.finish(next.replicated({ regions: 1 }))).rejects.toMatchObject({ code: 'WRITES_LOST' });
    expect(await isBehind(cluster, await cluster.connect(region, { token: next.token() }))).toBe(false);
  }
  expect(warnings).toHaveLength(2);
});

test('a client that stays in its region reports the loss once that region is rebuilt, and continues', async () => {
  const { cluster, warnings, onWarning } = await start({ eu: 1, us: 1 });
  const db = await cluster.connect('eu', { failover: false, onWarning });
  await db.set('a', 'lost');
  await rebuildEurope(cluster);
  // Unlike a local read, a consistent one stays in eu. A node of us would report the loss in any case.
  await expect(cluster.finish(db.get('a'))).rejects.toMatchObject({ code: 'BEHIND', region: 'eu' });
  // A node gives a log that it has never heard of 4 s to appear.
  await cluster.advance(5_000);
  await cluster.finish(db.list('other/'));
  expect(await cluster.finish(db.get('a'))).toMatchObject({ value: 'old', region: 'eu' });
  expect(warnings).toEqual([expect.stringContaining('lost')]);
});

test('a node learns of a loss from the replicas of the partitions that it does not host, also after a split', async () => {
  const { cluster, db, us } = await start({ eu: 1, us: 2 }, { replication: 1 });
  for (const key of keys) await cluster.finish(db.set(key, 'lost'));
  await stopEurope(cluster);
  await cluster.finish(us.evictRegion('eu'));
  await cluster.finish(us.splitPartitions(4));
  await expect(cluster.finish(db.replicated({ regions: 1 }))).rejects.toMatchObject({ code: 'WRITES_LOST' });
  expect(await isBehind(cluster, db)).toBe(false);
});

test('a write is not lost while a region that may have it is down', async () => {
  const { cluster, db, us, warnings } = await start();
  cluster.cut('us');
  cluster.heal('eu', 'ap');
  await cluster.finish(db.set('a', 'rescued', { regions: 2 }));
  cluster.stop('ap');
  await stopEurope(cluster);
  await cluster.finish(us.evictRegion('eu'));
  const wait = db.replicated({ regions: 1 });
  await cluster.advance(8_000);
  await cluster.restart('ap');
  await cluster.finish(wait);
  expect([(await db.get('a')).value, warnings]).toEqual(['rescued', []]);
});

test('a write that is pending in a region that runs is not lost with another region', async () => {
  const { cluster, us, warnings, onWarning } = await start({ eu: 1, us: 3 });
  await stopEurope(cluster);
  await cluster.finish(us.evictRegion('eu'));
  const db = await cluster.connect('us', { onWarning });
  const [node = '', ...peers] = new Set([db.connection?.node ?? '', ...cluster.nodes('us')]);
  for (const peer of peers) cluster.stop(peer);
  await cluster.finish(db.set('a', 'pending', local));
  cluster.stop(node);
  for (const peer of peers) await cluster.restart(peer);
  const wait = db.replicated({ regions: 1 });
  await cluster.advance(10_000);
  await cluster.restart(node);
  await cluster.finish(wait);
  expect(warnings).toEqual([]);
});

test('the writes of an evicted region return with it, and the session then keeps them', async () => {
  const { cluster, db, us } = await start({ eu: 1, us: 1 });
  await db.set('a', 'late');
  await stopEurope(cluster);
  await cluster.finish(us.evictRegion('eu'));
  await expect(cluster.finish(db.replicated({ regions: 1 }))).rejects.toMatchObject({ code: 'WRITES_LOST' });
  expect((await db.get('a')).value).toBe('old');
  await cluster.restart('eu');
  await cluster.advance(20_000);
  const read = await db.get('a', local);
  expect([read.value, read.behind]).toEqual(['late', undefined]);
});

test('the lag of a region that is down or evicted is unknown', async () => {
  const { cluster, us } = await start();
  const lags = async (): Promise<unknown> =>
    Object.fromEntries((await us.regions()).map(({ region, partitions }) => [region, partitions[0]?.lagMs]));
  await stopEurope(cluster);
  expect(await lags()).toEqual({ us: 0, eu: null, ap: 0 });
  await cluster.finish(us.evictRegion('eu'));
  expect(await lags()).toEqual({ us: 0, eu: null, ap: 0 });
});
