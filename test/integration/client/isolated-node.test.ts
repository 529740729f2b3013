/* Clients that make only quorum-less calls, while their node is cut off from the rest of its region. */
import { assertPresent, nodeId } from '@skerry/base';
import { connectWith, type Client } from '@skerry/client';
import { sessionStore } from '@skerry/express';
import { startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { expect, onTestFinished, test, vi } from 'vitest';

const local = { consistent: false } as const;

interface Scene {
  readonly cluster: VirtualCluster;
  /** Starts on eu-1. */
  readonly db: Client;
  /** Stays on eu-2. */
  readonly other: Client;
  /** The number of connections that `db` has opened since its first. */
  readonly dials: () => number;
  readonly isolate: (node: string) => void;
  readonly heal: () => void;
  /** Makes a local read every second. */
  readonly readFor: (seconds: number) => Promise<void>;
}

async function start(): Promise<Scene> {
  const cluster = await startVirtualCluster({ regions: { eu: 3 }, partitions: 2, history: false });
  onTestFinished(() => cluster.close());
  const { network } = assertPresent(cluster.regions[0], 'a region');
  // The nodes announce their addresses.
  await cluster.advance(500);
  const host = cluster.host('eu');
  const db = await cluster.finish(connectWith(host, { endpoints: ['ws://eu-1/client'] }));
  const other = await cluster.finish(
    connectWith(cluster.host('eu'), { endpoints: ['ws://eu-2/client'], discover: false }),
  );
  const dial = vi.spyOn(host, 'openSocket');
  const isolate = (node: string): void => {
    for (const peer of cluster.nodes('eu').filter((one) => one !== node)) {
      network.cut(nodeId(node), nodeId(peer));
      network.cut(nodeId(peer), nodeId(node));
    }
  };
  const readFor = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left--) {
      await cluster.finish(db.get('any', local));
      await cluster.advance(1_000);
    }
  };
  return { cluster, db, other, dials: () => dial.mock.calls.length, isolate, heal: () => network.healAll(), readFor };
}

test('a client that only reads locally leaves an isolated node within seconds, also between two calls', async () => {
  const { cluster, db, other, isolate } = await start();
  await other.set('session', 'in');
  await cluster.advance(100);
  expect((await db.get('session', local)).value).toBe('in');
  isolate('eu-1');
  await cluster.finish(other.delete('session'));
  await cluster.advance(8_000);
  expect(await cluster.finish(db.get('session', local))).toMatchObject({ value: null });
  expect(db.connection?.node).not.toBe('eu-1');
});

test('an idle client opens no connection, and leaves the node once it is used', async () => {
  const { cluster, db, dials, isolate } = await start();
  isolate('eu-1');
  await cluster.advance(10_000);
  expect(dials()).toBe(0);
  await db.get('k', local);
  await cluster.advance(100);
  expect(db.connection?.node).not.toBe('eu-1');
});

test('without a quorum in the region, a client stays, dials less and less, and moves once other nodes have a leader', async () => {
  const { cluster, db, dials, isolate, heal, readFor } = await start();
  for (const node of ['eu-1', 'eu-2']) isolate(node);
  await readFor(25);
  expect(db.connection?.node).toBe('eu-1');
  expect(dials()).toBeGreaterThan(3);
  expect(dials()).toBeLessThanOrEqual(6);
  await cluster.advance(25_000);
  const before = dials();
  await cluster.advance(35_000);
  expect(dials()).toBe(before);
  heal();
  isolate('eu-1');
  await cluster.advance(5_000);
  await readFor(1);
  expect(db.connection?.node).not.toBe('eu-1');
});

test.each(['calls', 'a local watch'])(
  'a client that has left because of %s reads its pending writes',
  async (cause) => {
    const { cluster, db, other, isolate, heal, readFor } = await start();
    for (const key of ['own/deleted', 'own/renewed', 'foreign']) await other.set(key, 'old');
    await cluster.advance(100);
    if (cause !== 'calls')
      void (async () => {
        for await (const _ of db.watch('foreign', local));
      })().catch(() => {});
    isolate('eu-1');
    for (const key of ['own/set', 'own/replaced', 'own/set twice', 'own/removed']) await db.set(key, 'pending', local);
    await db.delete('own/deleted', local);
    await db.expire('own/renewed', 3_600_000, local);
    await db.counter('count').add(2, local);
    await db.map('map').update({ first: 1 }, local);
    await readFor(8);
    expect(db.connection?.node).not.toBe('eu-1');
    for (const key of ['own/replaced', 'foreign']) await cluster.finish(other.set(key, 'new'));
    await cluster.finish(db.set('own/set twice', 'new', local));
    await cluster.finish(db.delete('own/removed', local));
    await cluster.finish(db.counter('count').add(3, local));
    await cluster.finish(db.map('map').update({ second: 2 }, local));
    await cluster.advance(100);
    const expected = {
      'own/set': 'pending',
      'own/deleted': null,
      'own/replaced': 'new',
      'own/set twice': 'new',
      'own/removed': null,
      foreign: 'new',
    };
    const check = async (): Promise<void> => {
      const { nowMs } = cluster;
      for (const [key, value] of Object.entries(expected)) {
        const read = await cluster.finish(db.get(key, local));
        expect([key, read.value, read.version === null, read.behind]).toEqual([key, value, value === null, undefined]);
      }
      expect(await cluster.finish(db.get('own/renewed', local))).toHaveProperty('expiresAtMs');
      expect((await cluster.finish(db.counter('count').get(local))).value).toBe(5n);
      expect((await cluster.finish(db.list('own/set', local))).entries[0]).toMatchObject({ value: 'pending' });
      expect((await cluster.finish(db.map('map').get(local))).value).toEqual({ first: 1, second: 2 });
      expect(cluster.nowMs).toBe(nowMs);
    };
    await check();
    expect((await other.get('own/set twice')).value).toBe('new');
    expect((await other.map('map').get()).value).toEqual({ second: 2 });
    heal();
    await cluster.converged();
    await cluster.advance(12_000);
    await check();
  },
);

test('a session that was renewed on the isolated node ends when another server logs it out', async () => {
  const { cluster, db, other, isolate } = await start();
  type Done = (error: Error | null, data?: object | null) => void;
  interface Store {
    get(id: string, done: Done): void;
    set(id: string, data: object, done: Done): void;
    touch(id: string, data: object, done: Done): void;
    destroy(id: string, done: Done): void;
  }
  const session = { Store: Object as unknown as new () => Store };
  const [here, there] = [sessionStore(session, db), sessionStore(session, other)];
  const run = (call: (done: Done) => void): Promise<unknown> =>
    cluster.finish(new Promise((resolve, reject) => call((error, data) => (error ? reject(error) : resolve(data)))));
  const data = { user: 'ada', cookie: {} };
  await run((done) => there.set('id', data, done));
  await cluster.advance(100);
  isolate('eu-1');
  await run((done) => there.destroy('id', done));
  for (let second = 0; second < 8; second++) {
    if ((await run((done) => here.get('id', done))) !== null) await run((done) => here.touch('id', data, done));
    await cluster.advance(1_000);
  }
  expect(await run((done) => here.get('id', done))).toBeNull();
});
