/* Where a watch without a cursor starts, as an application sees it on real nodes. */
import type { WatchBatch } from '@skerry/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { VirtualClusterOptions } from './options.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

async function start(options: VirtualClusterOptions = {}): Promise<VirtualCluster> {
  const cluster = await startVirtualCluster({ history: false, ...options });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Reads for a second of virtual time. An event of the current state is marked with a star. */
async function eventsOf(cluster: VirtualCluster, watch: AsyncGenerator<WatchBatch, void>): Promise<string[]> {
  const lines: string[] = [];
  void (async () => {
    for await (const { events, reset } of watch)
      for (const { key, value } of events) lines.push(`${reset === undefined ? '' : '*'}${key}=${value}`);
  })();
  await cluster.advance(1_000);
  await watch.return();
  return lines;
}

describe('a watch without a cursor', () => {
  test.each([true, false])('shows the writes before its loop as the state, with consistent: %s', async (consistent) => {
    const cluster = await start();
    const db = await cluster.connect();
    await db.set('app/a', '1');
    const watch = db.watch('app/', { prefix: true, consistent });
    await db.set('app/b', '2');
    expect(await eventsOf(cluster, watch)).toEqual(['*app/a=1', '*app/b=2']);
  });
});

describe('a watch with fromNow', () => {
  test('delivers each write that follows the call, although its partitions are on other nodes', async () => {
    const cluster = await start({ regions: { eu: 3 }, partitions: 4, replication: 1 });
    const db = await cluster.connect();
    const keys = Array.from({ length: 8 }, (_, at) => `app/${at}`);
    await Promise.all(keys.map((key) => db.set(key, 'old')));
    const watch = db.watch('app/', { prefix: true, fromNow: true });
    await Promise.all(keys.map((key) => db.set(key, 'new')));
    expect((await eventsOf(cluster, watch)).toSorted()).toEqual(keys.map((key) => `${key}=new`));
  });

  test('starts with the state if the client was disconnected, because it may have missed writes', async () => {
    const cluster = await start();
    const [db, other] = [await cluster.connect(), await cluster.connect()];
    const reconnect = cluster.disconnect(db);
    const watch = db.watch('k', { fromNow: true });
    await other.set('k', '1');
    await cluster.advance(2_000);
    reconnect();
    await db.get('k');
    expect(await eventsOf(cluster, watch)).toEqual(['*k=1']);
  });

  test('ends when its reader leaves before the first batch, and refuses a cursor', async () => {
    const cluster = await start();
    const db = await cluster.connect();
    const watch = db.watch('k', { fromNow: true });
    expect(db.openCount).toBe(1);
    await watch.return();
    expect([db.openCount, await watch.next()]).toEqual([0, { done: true, value: undefined }]);
    expect(() => db.watch('k', { fromNow: true, cursor: '' })).toThrow('fromNow and cursor: give only one of them');
  });
});
