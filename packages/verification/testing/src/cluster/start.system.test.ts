import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import type { ClusterOptions } from './api.ts';
import { startCluster } from './start.ts';

afterEach(() => vi.useRealTimers());

async function start(options?: ClusterOptions) {
  const cluster = await startCluster(options);
  onTestFinished(() => cluster.close());
  return { cluster, db: await cluster.connect() };
}

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test('a timeout takes its real time, also right after the test has blocked the process', async () => {
  const { cluster, db } = await start({ regions: { eu: 1, us: 1 } });
  cluster.cut('eu');
  block(300);
  const startMs = performance.now();
  const response = await db.set('k', 'v', { regions: 'all', blocking: false, timeoutMs: 200 });
  expect(response.timeout).toBe(true);
  expect(performance.now() - startMs).toBeGreaterThan(150);
});

test('by default, two regions both win a race of regional swaps, and a call to another region takes a round trip', async () => {
  const { cluster, db } = await start({ regions: { eu: 1, us: 1 } });
  const us = await cluster.connect('us');
  const swaps = await Promise.all([db, us].map((client) => client.swap('k', client.home, null, { scope: 'region' })));
  expect(swaps.map(({ outcome }) => outcome)).toEqual(['applied', 'applied']);
  await db.inRegion('us').get('k');
  for (const call of [() => db.inRegion('us').get('k'), () => db.set('k', 'v', { regions: 'all' })]) {
    const startMs = performance.now();
    await call();
    expect(performance.now() - startMs).toBeGreaterThan(39);
  }
});

test('the clients of a region use different nodes, which learn of a quorum-less write only after a delay', async () => {
  const { cluster, db } = await start({ regions: { eu: 3 } });
  const clients = [db, await cluster.connect(), await cluster.connect()];
  expect(clients.map(({ connection }) => connection?.node)).toEqual(cluster.nodes('eu'));
  const startMs = performance.now();
  await db.set('k', 'v', { consistent: false, w: 2 });
  expect(performance.now() - startMs).toBeGreaterThan(1.9);
});

test('a test that blocks the process for longer than an election timeout causes no election', async () => {
  const { db } = await start({ regions: { eu: 3 } });
  const term = async () => (await db.status()).partitions[0]!.term;
  const before = await term();
  block(600);
  await db.set('k', 'v');
  expect(await term()).toBe(before);
});

test('the fake timers of a test do not stop the cluster', async () => {
  vi.useFakeTimers({ now: 0 });
  const { cluster, db } = await start({ regions: { eu: 3 } });
  await db.set('k', 'v');
  await cluster.restart('eu');
  expect((await db.get('k')).value).toBe('v');
});

test.each<[unknown, string]>([
  [null, 'takes an object'],
  [{ eu: 3 }, 'has no option "eu"'],
  [{ regions: ['eu'] }, 'number of nodes by name'],
  [{ regions: {} }, 'the number of regions must be an integer from 1 to 8, not 0'],
  [{ regions: { eu: '3' } }, `nodes in "eu" must be an integer from 1 to 9, not '3'`],
  [{ regions: { eu: 1e9 } }, 'from 1 to 9'],
  [{ regions: { 'eu west': 1 } }, 'cannot name a region'],
  [{ regions: { eu: 1, 'eu-1': 1 } }, 'both a region and a node'],
  [{ partitions: 1.5 }, 'partitions must be an integer'],
  [{ regions: { eu: 3 }, partitions: 64 }, 'from 1 to 128, not 192'],
  [{ latencyMs: -1 }, 'latencyMs must be a number from 0 to 1000'],
  [{ name: '' }, 'cannot name a cluster'],
  [{ history: 'no' }, 'true or false'],
])('the options %j are refused', async (options, message) => {
  await expect(startCluster(options as ClusterOptions)).rejects.toThrow(message);
});
