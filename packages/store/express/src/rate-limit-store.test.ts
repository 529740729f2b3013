import { nodeId } from '@skerry/base';
import { proxyOf, startVirtualCluster } from '@skerry/testing/internal';
import type { Store } from 'express-rate-limit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { rateLimitStore, type RateLimitStore } from './rate-limit-store.ts';

const windowMs = 60_000;
const caller = '192.0.2.1';

async function start(regions: Record<string, number> = { eu: 1, us: 1 }) {
  const cluster = await startVirtualCluster({ regions });
  const now = vi.spyOn(Date, 'now').mockReturnValue(100 * windowMs + 5);
  onTestFinished(() => (now.mockRestore(), cluster.close()));
  const open = async (region: string) => {
    const db = await cluster.connect(region);
    const store = rateLimitStore(db) satisfies Store;
    store.init({ windowMs });
    return Object.assign(store, { db });
  };
  return { cluster, now, open };
}

test('counts the requests of all regions, and starts again in the next window', async () => {
  const { cluster, now, open } = await start();
  const [eu, us] = [await open('eu'), await open('us')];
  cluster.cut('eu');
  await eu.increment(caller);
  await us.increment(caller);
  cluster.heal();
  await cluster.converged();
  expect(await us.increment(caller)).toEqual({ totalHits: 3, resetTime: new Date(101 * windowMs) });
  expect(await eu.get('another caller')).toBeUndefined();
  now.mockReturnValue(101 * windowMs);
  expect((await eu.increment(caller)).totalHits).toBe(1);
});

test('a decrement keeps a deadline, and gives the next window no extra request', async () => {
  const { now, open } = await start();
  const eu = await open('eu');
  await eu.increment(caller);
  await eu.increment(caller);
  await eu.decrement(caller);
  expect((await eu.get(caller))?.totalHits).toBe(1);
  now.mockReturnValue(101 * windowMs);
  await eu.decrement(caller);
  await eu.increment(caller);
  expect((await eu.increment(caller)).totalHits).toBe(2);
  const { entries } = await eu.db.list('', { consistent: false });
  const counter = { key: expect.stringMatching(/^rate\/60000\/[\da-f]{64}\/10[01]$/), expiresAtMs: expect.any(Number) };
  expect(entries).toMatchObject([counter, counter]);
});

test('counts and resets without a quorum, and fails if no node responds', async () => {
  const { cluster, open } = await start({ eu: 3 });
  const eu = await open('eu');
  for (const node of cluster.nodes('eu')) if (node !== eu.db.connection!.node) cluster.stop(node);
  await cluster.finish(eu.increment(caller));
  expect((await cluster.finish(eu.increment(caller))).totalHits).toBe(2);
  await cluster.finish(eu.resetKey(caller));
  expect((await cluster.finish(eu.increment(caller))).totalHits).toBe(1);
  cluster.stop('eu');
  await expect(cluster.finish(eu.increment(caller))).rejects.toMatchObject({ code: 'TIMEOUT' });
});

test('concurrent decrements allow no extra requests', async () => {
  const { open } = await start();
  const eu = await open('eu');
  await eu.increment(caller);
  await Promise.all([eu.decrement(caller), eu.decrement(caller), eu.decrement(caller)]);
  await eu.increment(caller);
  expect((await eu.increment(caller)).totalHits).toBe(2);
});

test('a token that cannot read its counter fails, instead of allowing every request', async () => {
  const { open } = await start();
  const { db } = await open('eu');
  // A node returns no value to a caller that may only write.
  const counter = (key: string) =>
    proxyOf(db.counter(key), { add: async () => ({ valid: true, value: null }) as never });
  const store = rateLimitStore(proxyOf(db, { counter }));
  store.init({ windowMs });
  await expect(store.increment(caller)).rejects.toThrow('needs the right to read "rate/60000/"');
});

/** Three servers, each on its own node of one region. */
async function startServers(options: Parameters<typeof rateLimitStore>[1] = {}) {
  const cluster = await startVirtualCluster({ regions: { eu: 3 }, latencyMs: 20, hasDistinctNodes: true });
  const now = vi.spyOn(Date, 'now').mockReturnValue(100 * windowMs + 5);
  onTestFinished(() => (now.mockRestore(), cluster.close()));
  const clients = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
  const stores = clients.map((db) => rateLimitStore(db, options));
  for (const store of stores) store.init({ windowMs });
  const leader = (await cluster.finish(clients[0]!.status())).partitions[0]!.leader!;
  /** Makes the call concurrently, this many times on each server. */
  const onAll = <T>(times: number, call: (store: RateLimitStore) => Promise<T>, servers = stores): Promise<T[]> =>
    cluster.finish(Promise.all(servers.flatMap((store) => Array.from({ length: times }, () => call(store)))));
  const burst = async (times: number, servers = stores): Promise<number[]> =>
    (await onAll(times, async (store) => (await store.increment(caller)).totalHits, servers)).toSorted((a, b) => a - b);
  const isolate = (node: string): void => {
    for (const peer of cluster.nodes('eu').filter((one) => one !== node)) {
      cluster.regions[0]!.network.cut(nodeId(node), nodeId(peer));
      cluster.regions[0]!.network.cut(nodeId(peer), nodeId(node));
    }
  };
  const followers = cluster.nodes('eu').filter((node) => node !== leader);
  const storeOn = (node: string): RateLimitStore => stores[cluster.nodes('eu').indexOf(node)]!;
  return { cluster, clients, stores, leader, followers, storeOn, onAll, burst, isolate };
}

const range = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, at) => first + at);

test('concurrent requests on three nodes each get their own count, and a reset reaches all nodes', async () => {
  const { cluster, stores, burst } = await startServers();
  expect(await burst(5)).toEqual(range(1, 15));
  await cluster.finish(stores[1]!.resetKey(caller));
  expect(await burst(1)).toEqual(range(1, 3));
});

test.for(['stopped leader', 'isolated leader', 'isolated follower'])(
  'no count is given twice while a region with a quorum has one %s',
  async (fault) => {
    const { cluster, stores, leader, followers, burst, isolate } = await startServers();
    await burst(1);
    if (fault === 'stopped leader') cluster.stop(leader);
    else isolate(fault === 'isolated leader' ? leader : followers[0]!);
    expect([...(await burst(2)), ...(await burst(2))]).toEqual(range(4, 15));
    expect((await cluster.finish(stores[0]!.get(caller)))?.totalHits).toBe(15);
  },
);

test('surplus decrements neither allow extra requests nor inflate the count of concurrent ones', async () => {
  const { cluster, stores, onAll, burst } = await startServers();
  await cluster.finish(stores[0]!.increment(caller));
  await onAll(3, (store) => store.decrement(caller));
  await cluster.converged();
  expect(await burst(3, [stores[0]!])).toEqual(range(1, 3));
  expect(await burst(2)).toEqual(range(4, 9));
});

test('concurrent decrements and increments lose no update', async () => {
  const { cluster, stores, onAll, burst } = await startServers();
  await burst(10);
  await Promise.all([onAll(10, (store) => store.decrement(caller)), burst(4)]);
  expect((await cluster.finish(stores[0]!.get(caller)))?.totalHits).toBe(12);
});

test.for(['leader', 'follower'])(
  'on a lone %s only the first request waits, and the counts are exact again once the quorum returns',
  async (role) => {
    const { cluster, leader, followers, storeOn, burst } = await startServers();
    const survivor = role === 'leader' ? leader : followers[0]!;
    const stopped = cluster.nodes('eu').filter((node) => node !== survivor);
    await burst(1);
    for (const node of stopped) cluster.stop(node);
    await burst(1, [storeOn(survivor)]);
    const startMs = cluster.nowMs;
    await burst(2, [storeOn(survivor)]);
    expect(cluster.nowMs - startMs).toBeLessThan(100);
    for (const node of stopped) await cluster.restart(node);
    await cluster.advance(5_000);
    expect(await burst(2)).toEqual(range(7, 12));
  },
);

test('a store counts in another region after a failover, whatever the defaults of its client', async () => {
  const { cluster } = await start({ eu: 1, us: 1, ap: 1 });
  const store = rateLimitStore(await cluster.connect('eu', { failover: false, regions: 'all' }));
  store.init({ windowMs });
  await cluster.finish(store.increment(caller));
  await cluster.converged();
  cluster.cutReplication('eu');
  await cluster.finish(store.increment(caller));
  cluster.destroy('eu');
  expect((await cluster.finish(store.get(caller)))?.totalHits).toBe(1);
  expect((await cluster.finish(store.increment(caller))).totalHits).toBe(2);
});

test('limiters with the same window count separately, and each shares its count with the other servers', async () => {
  const { cluster, clients, stores, burst } = await startServers();
  const seconds = clients.map((db) => rateLimitStore(db));
  for (const store of seconds) store.init({ windowMs });
  await burst(2);
  expect(await burst(1, seconds)).toEqual(range(1, 3));
  expect((await cluster.finish(stores[0]!.get(caller)))?.totalHits).toBe(6);
  expect([stores[0]!.prefix, seconds[0]!.prefix]).toEqual(['rate/60000/', 'rate/60000-2/']);
});

test('a limiter that is created for each request fails, instead of counting from 0 for good', async () => {
  const { db } = await (await start({ eu: 1 })).open('eu');
  const create = (prefix?: string) => () => {
    for (let request = 0; request < 100; request++) rateLimitStore(db, { prefix }).init({ windowMs });
  };
  expect(create()).toThrow('create each limiter once, or give it a prefix');
  expect(create('login/')).not.toThrow();
});

test('a failed decrement, and a failed reset that nobody awaits, are warnings', async () => {
  const { cluster, open } = await start({ eu: 1 });
  const eu = await open('eu');
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  cluster.stop('eu');
  await cluster.finish(eu.decrement(caller));
  await expect(cluster.finish(eu.resetKey(caller))).rejects.toMatchObject({ code: 'TIMEOUT' });
  void eu.resetKey(caller);
  await cluster.advance(10_000);
  expect(warn.mock.calls).toMatchObject([[{ code: 'TIMEOUT' }], [{ code: 'TIMEOUT' }]]);
});
