import { promisify } from 'node:util';
import {
  proxyOf,
  startVirtualCluster,
  type VirtualCluster,
  type VirtualClusterOptions,
} from '@skerry/testing/internal';
import session, { type SessionData } from 'express-session';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sessionStore, type SessionStoreOptions } from './session-store.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];
const id = 'the-secret-session-id';

type Data = SessionData & { user?: string; theme?: string };
const ana = (originalMaxAge: number | null = hourMs): Data => ({ user: 'ana', cookie: { originalMaxAge } });

/** A store whose calls let virtual time pass. `load` builds the session as express-session does for a request. */
async function openStore(cluster: VirtualCluster, region: string, options?: SessionStoreOptions) {
  const db = await cluster.connect(region);
  const store: session.Store = sessionStore(session, db, options);
  return {
    db,
    store,
    load: async () => (await cluster.finish(promisify(store.load.bind(store))(id))) as Data | undefined,
    set: (data: Data) => cluster.finish(promisify(store.set.bind(store))(id, data)),
    touch: (data: Data) => cluster.finish(promisify(store.touch!.bind(store))(id, data)),
    destroy: () => cluster.finish(promisify(store.destroy.bind(store))(id)),
  };
}

async function start(regions: Record<string, number> = { eu: 1, us: 1, ap: 1 }, options: VirtualClusterOptions = {}) {
  const cluster = await startVirtualCluster({ regions, latencyMs: 20, ...options });
  onTestFinished(() => cluster.close());
  const open = (region: string) => openStore(cluster, region in regions ? region : 'eu');
  return { cluster, eu: await open('eu'), us: await open('us') };
}

async function startSignedIn(maxAge = hourMs) {
  const parts = await start();
  await parts.eu.set(ana(maxAge));
  await parts.cluster.converged();
  return parts;
}

test('a logout stands although a region that was cut off saved and renewed the session for days', async () => {
  const { cluster, eu, us } = await startSignedIn(2 * dayMs);
  cluster.cut('us');
  await eu.destroy();
  for (let day = 0; day < 3; day++) {
    cluster.moveClock(dayMs);
    const data = (await us.load())!;
    await us.set(Object.assign(data, { theme: `theme ${day}` }));
    await us.touch(data);
  }
  cluster.heal();
  await cluster.converged();
  expect([await eu.load(), await us.load()]).toEqual([undefined, undefined]);
});

test.for([0, 2 * dayMs])(
  'a request that loaded the session before the logout cannot save it %i ms later',
  async (ms) => {
    const { cluster, eu } = await startSignedIn();
    const data = (await eu.load())!;
    await eu.destroy();
    cluster.moveClock(ms);
    await eu.set(data);
    await eu.touch(data);
    expect(await eu.load()).toBeUndefined();
  },
);

test('a logout also ends a session whose login has not arrived', async () => {
  const { cluster, eu, us } = await start();
  cluster.cut('eu');
  await eu.set(ana(30 * dayMs));
  await us.destroy();
  cluster.moveClock(2 * dayMs);
  cluster.heal();
  await cluster.converged();
  expect([await eu.load(), await us.load()]).toEqual([undefined, undefined]);
});

test('a logout in a region that lacks the session ends it, although express-session has replaced its ID', async () => {
  const { cluster, eu, us } = await start();
  cluster.cut('us');
  await eu.set(ana());
  // The middleware gives its store the function that makes a new ID, and calls it after a miss.
  session({ store: us.store, secret: 'secret', resave: false, saveUninitialized: false });
  const request = { sessionID: id, sessionStore: us.store, session: {} as session.Session };
  const logOut = (done: (error: unknown) => void) =>
    us.store.get(id, () => {
      (us.store as unknown as { generate(request: object): void }).generate(request);
      request.session.destroy(done);
    });
  await cluster.finish(promisify(logOut)());
  expect(request.sessionID).not.toBe(id);
  cluster.heal();
  await cluster.converged();
  expect(await eu.load()).toBeUndefined();
});

test('a save just after the deadline does not delete a session that another region has renewed', async () => {
  const { cluster, eu, us } = await startSignedIn();
  cluster.cut('us');
  cluster.moveClock(hourMs - 1_000);
  await eu.touch(ana());
  const data = (await us.load())!;
  cluster.moveClock(2_000);
  await us.set(data);
  cluster.heal();
  await cluster.converged();
  expect((await eu.load())?.user).toBe('ana');
});

test('a login and a logout survive the loss of their region', async () => {
  const { cluster, eu } = await start({ eu: 1, us: 1, ap: 1, sa: 1, af: 1 });
  await eu.set(ana());
  cluster.destroy('eu');
  expect((await eu.load())?.user).toBe('ana');
  const serving = eu.db.connection!.region;
  await eu.destroy();
  cluster.destroy(serving);
  expect(await eu.load()).toBeUndefined();
});

test('a hit takes no time, and a miss finds a login that its region lacks', async () => {
  const { cluster, eu, us } = await start();
  const stalled = cluster.links.pairs.filter(([, to]) => to === 'us');
  for (const pair of stalled) cluster.links.stall(...pair);
  await eu.set(ana());
  const lagging = us.load();
  await cluster.advance(100);
  for (const pair of stalled) cluster.links.goOn(...pair);
  expect((await lagging)?.user).toBe('ana');
  const startMs = cluster.nowMs;
  await us.load();
  expect(cluster.nowMs).toBe(startMs);
});

test('without a quorum, every operation proceeds after a brief wait, and the session outlives the outage', async () => {
  const { cluster, eu } = await start({ eu: 3 });
  await eu.set(ana());
  const stopped = cluster.nodes('eu').filter((node) => node !== eu.db.connection!.node);
  for (const node of stopped) cluster.stop(node);
  for (let round = 0; round < 3; round++) {
    cluster.moveClock(hourMs / 2);
    const startMs = cluster.nowMs;
    const data = (await eu.load())!;
    await (round === 0 ? eu.touch(data) : eu.set(Object.assign(data, { theme: 'dark' })));
    expect(cluster.nowMs - startMs).toBeLessThan(1_000);
  }
  for (const node of stopped) await cluster.restart(node);
  await cluster.converged();
  expect(await eu.load()).toMatchObject({ user: 'ana', theme: 'dark' });
});

test.for(['its links', 'its quorum'])(
  'with requireMajority, writes fail in a region without %s, and reads and renewals proceed',
  async (lost) => {
    const { cluster } = await start({ eu: 3, us: 1, ap: 1 });
    const eu = await openStore(cluster, 'eu', { requireMajority: true });
    await eu.set(ana());
    if (lost === 'its links') cluster.cut('eu');
    else for (const node of cluster.nodes('eu')) if (node !== eu.db.connection!.node) cluster.stop(node);
    const data = (await eu.load())!;
    await eu.touch(data);
    await expect(eu.set(data)).rejects.toMatchObject({ code: 'TIMEOUT', definite: false });
    await expect(eu.destroy()).rejects.toThrow('has not reached a majority of the regions in 500 ms');
    expect(await eu.load()).toBeUndefined();
  },
);

test('a logout that is in flight while its region is lost is repeated in the next', async () => {
  const { cluster, eu, us } = await startSignedIn();
  const ended = eu.destroy();
  cluster.destroy('eu');
  await ended;
  expect(await us.load()).toBeUndefined();
});

test('a save from an evicted region revives no session, although the mark of its logout is gone', async () => {
  const { cluster, eu, us } = await start(undefined, { timing: { tombstoneKeepMs: 1_000 } });
  await eu.set(ana(30 * dayMs));
  await cluster.converged();
  cluster.cut('us');
  await us.set((await us.load())!);
  await eu.destroy();
  await cluster.finish(eu.db.evictRegion('us'));
  cluster.moveClock(2 * dayMs);
  await cluster.advance(10_000);
  expect((await eu.db.list('', { withExpired: true })).entries).toEqual([]);
  cluster.heal();
  await cluster.advance(10_000);
  expect((await eu.db.list('')).entries).toHaveLength(1);
  expect([await eu.load(), await us.load()]).toEqual([undefined, undefined]);
});

test('if no node responds, every operation fails, and none reports a missing session or a disconnect', async () => {
  const { cluster, eu } = await startSignedIn();
  const events: unknown[] = [];
  eu.store.on('disconnect', () => events.push('disconnect'));
  for (const region of ['eu', 'us', 'ap']) cluster.stop(region);
  for (const call of [eu.load, eu.destroy, () => eu.set(ana()), () => eu.touch(ana())])
    await expect(call()).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect(events).toEqual([]);
});

test('a miss is an error if the nodes stop responding while it waits for a majority', async () => {
  const { cluster, eu } = await start();
  const loading = eu.load();
  await cluster.advance(1);
  for (const region of ['eu', 'us', 'ap']) cluster.stop(region);
  await expect(loading).rejects.toMatchObject({ code: 'TIMEOUT' });
});

test.for<[string, object, number]>([
  ['originalMaxAge', { originalMaxAge: hourMs, expires: new Date(0) }, hourMs],
  ['maxAge', { maxAge: 60_000 }, 60_000],
  ['no maxAge', { originalMaxAge: null, expires: null }, dayMs],
  ['a century', { originalMaxAge: 36_500 * dayMs }, 3_650 * dayMs],
])('a cookie with %s gives the key its deadline', async ([, cookie, lifetimeMs]) => {
  const { cluster, eu } = await start({ eu: 1 });
  const startMs = cluster.wallMs;
  await eu.set({ cookie } as Data);
  expect((await eu.db.list('')).entries).toMatchObject([{ expiresAtMs: startMs + lifetimeMs }]);
});

test('every key has a deadline, and none reveals the session ID', async () => {
  const { cluster, eu } = await start({ eu: 1 });
  await eu.touch(ana());
  expect((await eu.db.list('')).entries).toEqual([]);
  for (const write of [() => eu.set(ana(null)), eu.destroy]) {
    await write();
    const { entries } = await eu.db.list('');
    expect(entries).toMatchObject([{ key: expect.stringMatching(/^session\/[\da-f]{64}$/) }]);
    expect(entries[0]!.expiresAtMs).toBeCloseTo(cluster.wallMs + dayMs, -3);
    expect(JSON.stringify(entries)).not.toContain(id);
  }
});

test('wrong arguments name their remedy', async () => {
  const { eu } = await start({ eu: 1 });
  expect(() => sessionStore(eu.db as never, eu.db)).toThrow('sessionStore(session, db)');
  expect(() => sessionStore(session, Promise.resolve(eu.db) as never)).toThrow('await connect()');
  expect(() => sessionStore(session, eu.db, { ttl: 60 } as never)).toThrow('has no option "ttl"');
  expect(() => sessionStore(session, eu.db, { ttlMs: 0 })).toThrow('ttlMs: expected a number');
  expect(() => sessionStore(session, eu.db, { requireMajority: 'no' as never })).toThrow('expected a boolean');
});

test('without a callback, each call returns a promise, whose failure is a warning if nobody awaits it', async () => {
  const { cluster, eu } = await start({ eu: 1 });
  const store = sessionStore(session, eu.db);
  await cluster.finish(store.set(id, ana()));
  await cluster.finish(store.touch(id, ana()));
  expect(await cluster.finish(store.get(id))).toEqual(ana());
  await cluster.finish(store.destroy(id));
  expect(await cluster.finish(store.get(id))).toBeNull();

  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  cluster.stop('eu');
  const calls = Promise.allSettled([store.get(id), store.set(id, ana()), store.touch(id, ana()), store.destroy(id)]);
  for (const result of await cluster.finish(calls)) expect(result).toMatchObject({ reason: { code: 'TIMEOUT' } });
  void store.destroy(id);
  await cluster.advance(10_000);
  expect(warn.mock.calls).toMatchObject([[{ code: 'TIMEOUT' }]]);
});

test.for(['generate', 'createSession'])('a store refuses an express-session that bypasses its %s', async (name) => {
  const { eu } = await start({ eu: 1 });
  const changed = (options: session.SessionOptions) => {
    const own = Object.create(options.store!) as session.Store;
    const get: session.Store['get'] = (...args) => options.store!.get(...args);
    const kept = name === 'generate' ? 'createSession' : 'generate';
    Object.defineProperties(own, {
      get: { value: get },
      [name]: { value: Reflect.get(session.Store.prototype, name), writable: true },
      [kept]: {
        get: () => (Reflect.get(options.store!, kept) as () => void).bind(options.store),
        set: (value: unknown) => {
          Reflect.set(options.store!, kept, value);
        },
      },
    });
    return session({ ...options, store: own });
  };
  const module = Object.assign(changed, { Store: session.Store });
  for (const given of [module, { default: module, Store: session.Store }])
    expect(() => sessionStore(given, eu.db)).toThrow('does not work with this version of express-session');
});

/** Two servers of one region, and the number of renewals that they have written. `skewMs` is the error of their clocks. */
async function startRenewing(skewMs = 0) {
  const { cluster, eu } = await start({ eu: 1 });
  const expire = vi.fn<typeof eu.db.expire>(eu.db.expire.bind(eu.db));
  const runtime = proxyOf(eu.db.runtime, { stampMs: () => cluster.wallMs + skewMs });
  const stores = [1, 2].map(() => sessionStore(session, proxyOf(eu.db, { expire: expire as never, runtime })));
  await eu.set(ana());
  const request = async (server: number) => stores[server % 2]!.touch(id, (await stores[server % 2]!.get(id))!);
  const leftMs = async () => (await eu.db.list('')).entries[0]!.expiresAtMs! - cluster.wallMs;
  return { cluster, eu, stores, expire, request, leftMs };
}

test.for([0, -600_000, 600_000])(
  'with a clock that is off by %i ms, few requests write a renewal, and the session ends neither early nor over 1% late',
  async (skewMs) => {
    const { cluster, eu, expire, request, leftMs } = await startRenewing(skewMs);
    for (let count = 0; count < 60; count++) {
      cluster.moveClock(3_000);
      await request(count);
      const ms = await leftMs();
      expect(ms).toBeGreaterThanOrEqual(hourMs);
      expect(ms).toBeLessThanOrEqual(1.01 * hourMs);
    }
    expect(expire).toHaveBeenCalledTimes(6);
    cluster.moveClock(1.01 * hourMs);
    expect(await eu.load()).toBeUndefined();
  },
);

test('concurrent requests of one session share a renewal', async () => {
  const { cluster, expire, request } = await startRenewing();
  cluster.moveClock(60_000);
  await Promise.all(Array.from({ length: 20 }, () => request(0)));
  expect(expire).toHaveBeenCalledOnce();
});

test('a save keeps the time on which a request that skips its renewal relies', async () => {
  const { cluster, eu, stores, request, leftMs } = await startRenewing();
  await request(0);
  const data = (await stores[0]!.get(id))!;
  await eu.set((await eu.load())!);
  cluster.moveClock(10_000);
  await stores[0]!.touch(id, data);
  expect(await leftMs()).toBeGreaterThanOrEqual(hourMs);
});

test('a renewal that shortens the session is written, and a long session ends at most a minute late', async () => {
  const { stores, request, leftMs } = await startRenewing();
  await request(0);
  await stores[0]!.touch(id, ana(10_000));
  expect(await leftMs()).toBe(10_100);
  await stores[0]!.touch(id, ana(30 * dayMs));
  expect(await leftMs()).toBe(30 * dayMs + 60_000);
});
