import { proxyOf, startVirtualCluster } from '@skerry/testing/internal';
import type { Store } from 'express-rate-limit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { rateLimitStore } from './rate-limit-store.ts';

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
