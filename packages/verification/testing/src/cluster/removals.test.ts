/* Removals with default options, of keys that have not arrived from another region (I39). */
import type { CallOptions, Client } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import type { VirtualClusterOptions } from './options.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

interface Scene {
  readonly cluster: VirtualCluster;
  readonly eu: Client;
  readonly us: Client;
  /** Runs the call, and returns how long it took. */
  readonly timeOf: (call: Promise<unknown>) => Promise<number>;
}

const latencyMs = 50;

async function start(options: VirtualClusterOptions = {}): Promise<Scene> {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 }, history: false, latencyMs, ...options });
  const timeOf = async (call: Promise<unknown>): Promise<number> => {
    const startMs = cluster.nowMs;
    await cluster.finish(call);
    return cluster.nowMs - startMs;
  };
  return { cluster, eu: await cluster.connect('eu'), us: await cluster.connect('us'), timeOf };
}

/** Cuts the link, and waits until each region knows that the other is down. */
async function startApart(options?: VirtualClusterOptions): Promise<Scene> {
  const scene = await start(options);
  scene.cluster.cut('eu');
  await scene.cluster.advance(4_000);
  return scene;
}

async function heal({ cluster }: Scene): Promise<void> {
  cluster.heal();
  await cluster.converged();
}

async function keysOf(db: Client): Promise<string[]> {
  return (await db.list('', { keysOnly: true })).entries.map(({ key }) => key);
}

const creations: Readonly<Record<string, (db: Client, key: string) => Promise<unknown>>> = {
  register: (db, key) => db.set(key, 'v'),
  map: (db, key) => db.map(key).update({ a: 1 }),
  set: (db, key) => db.setOf(key).add('x'),
  flag: (db, key) => db.flag(key).enable(),
  counter: (db, key) => db.counter(key).add(2),
  multi: (db, key) => db.multi(key).set('v'),
  bounded: (db, key) => db.boundedCounter(key).add(2),
};
const types = Object.keys(creations);

function createAll(db: Client, prefix = ''): Promise<unknown> {
  return Promise.all(Object.entries(creations).map(([type, create]) => create(db, prefix + type)));
}

describe('while the other region responds', () => {
  const deletes: Readonly<Record<string, (db: Client) => Promise<unknown>>> = {
    delete: (db) => Promise.all(types.map((key) => db.delete(key))),
    'a transaction': (db) => db.txn({ then: types.map((key) => ({ delete: key })) }),
    deletePrefix: (db) => db.deletePrefix('', { all: true }),
  };

  test.each([
    ['one partition', {}],
    ['placed partitions', { regions: { eu: 1, us: 2 }, partitions: 3, replication: 1 }],
  ])('every kind of delete removes keys of every type that are on their way, with %s', async (_, options) => {
    const { cluster, eu, us } = await start(options);
    for (const [name, remove] of Object.entries(deletes)) {
      await cluster.finish(createAll(eu));
      await cluster.finish(remove(us));
      expect(await cluster.finish(keysOf(us)), name).toEqual([]);
      await cluster.advance(4 * latencyMs);
      expect(await cluster.finish(keysOf(eu)), name).toEqual([]);
    }
  });

  test('the removals of sets, maps, flags and counters cover a write that is on its way', async () => {
    const { cluster, eu, us } = await start();
    await us.map('map').update({ here: 1 });
    await Promise.all([createAll(eu), eu.setOf('step').add('x')]);
    await cluster.finish(
      Promise.all([
        us.map('map').remove(['here', 'a']),
        us.setOf('set').remove('x'),
        us.flag('flag').disable(),
        us.counter('counter').reset(),
        us.txn({ then: [{ setOf: 'step', remove: 'x' }] }),
      ]),
    );
    const values = [eu.map('map').get(), eu.setOf('set').values(), eu.setOf('step').values()];
    const read = await Promise.all([...values, eu.flag('flag').get(), eu.counter('counter').get()]);
    expect(read.map(({ value }) => value)).toEqual([{}, [], [], false, 0n]);
  });

  test('a removal does not wait if it finds its key, names `regions`, needs no quorum or tests the key', async () => {
    const { cluster, eu, us, timeOf } = await start();
    const local = await cluster.connect('us', { regions: 1 });
    await Promise.all([eu.set('far', 'v'), us.setOf('set').add('x')]);
    const calls = [
      us.set('here', 'v'),
      us.delete('here'),
      us.setOf('set').remove('x'),
      us.delete('far', { regions: 1 }),
      local.delete('far'),
      us.delete('none', { consistent: false }),
      us.txn({ if: [{ key: 'far', version: null }], then: [{ delete: 'far' }] }, { scope: 'region' }),
      us.deletePrefix('far', { regions: 1 }),
    ];
    expect(await timeOf(Promise.all(calls))).toBe(0);
    await cluster.converged();
    expect(await keysOf(us)).toEqual(['far', 'set']);
  });

  test('the delete of a key that exists nowhere takes one round trip, and leaves no tombstone', async () => {
    const { eu, us, timeOf } = await start();
    await timeOf(eu.set('other', 'v', { regions: 'all' }));
    await us.get('other');
    const before = us.token();
    expect(await timeOf(us.delete('none'))).toBeLessThan(3 * latencyMs);
    await us.get('other');
    expect(us.token()).toBe(before);
  });

  test("a client's later write survives its delete", async () => {
    const { cluster, eu, us } = await start();
    await eu.counter('k').add(5);
    await cluster.finish(Promise.all([us.delete('k'), us.counter('k').add(1)]));
    expect((await eu.counter('k').get()).value).toBe(1n);
  });
});

test('a removal stays in its region until the upgrade from 0.8 is finalized', async () => {
  const { cluster, eu, us, timeOf } = await start({ release: 8 });
  await eu.set('k', 'v');
  expect(await timeOf(us.delete('k'))).toBe(0);
  await cluster.converged();
  expect(await keysOf(us)).toEqual(['k']);
});

test('a cluster of one region deletes an absent key at once', async () => {
  const cluster = await startVirtualCluster({ history: false });
  const db = await cluster.connect();
  const startMs = cluster.nowMs;
  await cluster.finish(Promise.all([db.delete('k'), db.deletePrefix('p/')]));
  expect(cluster.nowMs).toBe(startMs);
});

describe('if the other region does not respond', () => {
  test('a removal waits for a second, or half of its timeout, and not at all once the region is down', async () => {
    const { cluster, us, timeOf } = await start();
    const timesOf = (options: CallOptions): Promise<number> =>
      timeOf(Promise.all([us.delete('k', options), us.deletePrefix('p/', options)]));
    cluster.cut('eu');
    expect(await timesOf({})).toBeCloseTo(1_000, -2.1);
    expect(await timesOf({ blocking: false, timeoutMs: 600 })).toBeCloseTo(300, -2.1);
    await cluster.advance(3_000);
    expect(await timesOf({})).toBe(0);
  });

  test('a delete removes the earlier writes of every type when they arrive, and keeps the later ones', async () => {
    const scene = await startApart();
    const { cluster, eu, us } = scene;
    await Promise.all([createAll(eu, 'earlier/'), eu.counter('both').add(5)]);
    const keys = ['both', ...types.flatMap((type) => [`earlier/${type}`, `later/${type}`, `own/${type}`])];
    await Promise.all(keys.map((key) => us.delete(key)));
    await createAll(us, 'own/');
    await cluster.advance(10);
    await Promise.all([createAll(eu, 'later/'), eu.counter('both').add(1)]);
    await heal(scene);
    const kept = keys.filter((key) => !key.startsWith('earlier/')).sort();
    expect([await keysOf(eu), await keysOf(us)]).toEqual([kept, kept]);
    expect((await us.counter('both').get()).value).toBe(1n);
    expect((await us.conflicts('')).entries.map(({ key }) => key)).toEqual(['earlier/register']);
  });

  test('a client deletes its own keys after a failover', async () => {
    const { cluster, eu, us } = await start();
    cluster.cut('eu');
    await createAll(eu);
    cluster.stop('eu');
    cluster.heal();
    await cluster.advance(1_500);
    for (const response of await cluster.finish(Promise.all(types.map((key) => eu.delete(key)))))
      expect(response).toMatchObject({ valid: true, region: 'us' });
    await cluster.restart('eu');
    await cluster.converged();
    expect(await keysOf(us)).toEqual([]);
  });

  test('tombstones stop at their budget, which a restart keeps and the return of the region renews', async () => {
    const scene = await startApart({ limits: { blindTombstonesMax: 2 } });
    const { cluster, eu, us } = scene;
    for (const key of ['a', 'b', 'c']) await eu.set(key, 'v');
    for (const key of ['a', 'b']) await cluster.finish(us.delete(key));
    await cluster.restart('us');
    await cluster.advance(2_000);
    await cluster.finish(us.delete('c'));
    await heal(scene);
    expect(await cluster.finish(keysOf(us))).toEqual(['c']);
    await cluster.advance(3_000);
    cluster.cut('eu');
    await eu.set('d', 'v');
    await cluster.finish(us.delete('d'));
    await heal(scene);
    expect(await cluster.finish(keysOf(us))).toEqual(['c']);
  });
});
