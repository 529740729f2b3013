import { describe, expect, it, onTestFinished } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

const global = { regions: 'global' } as const;
const roundTripMs = 80;
const three = { eu: 3, us: 1, asia: 1 };

type Options = Parameters<typeof startVirtualCluster>[0];

/** Starts a cluster with one client in each region. The first write makes eu the holder of its partition. */
async function start(options: Options = {}) {
  const cluster = await startVirtualCluster({ regions: three, latencyMs: roundTripMs / 2, ...options });
  onTestFinished(() => cluster.close());
  const clients = [];
  for (const { region } of cluster.regions) clients.push(await cluster.connect(region));
  await cluster.finish(clients[0]!.set('first', 'v', global));
  const timed = async (call: () => Promise<unknown>) => {
    const startMs = cluster.nowMs;
    await cluster.finish(call());
    return cluster.nowMs - startMs;
  };
  /** Repeats each step for this long, and returns how often each has returned true. */
  const repeat = async (steps: (() => Promise<boolean>)[], forMs: number) => {
    const untilMs = cluster.nowMs + forMs;
    const loops = steps.map(async (step) => {
      let count = 0;
      while (cluster.nowMs < untilMs) if ((await step()) && cluster.nowMs <= untilMs) count++;
      return count;
    });
    return cluster.finish(Promise.all(loops));
  };
  return { cluster, clients, timed, repeat };
}

describe('global calls', () => {
  it.each([
    ['one region', { local: 3 }],
    ['two regions', { eu: 1, us: 1 }],
    ['three regions', three],
    ['five regions', { a: 1, b: 1, c: 1, d: 1, e: 1 }],
  ])('give each name to exactly one of the clients that race for it, in %s', async (_, regions) => {
    const { cluster, clients } = await start({ regions, partitions: 2 });
    const racers = [...clients, await cluster.connect()];
    for (let number = 0; number < 10; number++) {
      const key = `name/${number}`;
      const results = await cluster.finish(Promise.all(racers.map((db, at) => db.swap(key, `${at}`, null, global))));
      const winners = results.flatMap(({ outcome }, at) => (outcome === 'applied' ? [`${at}`] : []));
      expect(winners).toHaveLength(1);
      const shown = results.filter(({ outcome }) => outcome === 'refused').map(({ value }) => value);
      expect(shown).toEqual(racers.slice(1).map(() => winners[0]));
    }
    await cluster.converged();
    for (const db of clients) expect((await cluster.finish(db.conflicts(''))).entries).toEqual([]);
  });

  it('take two round trips for a write in each region, and one for a read', async () => {
    const { cluster, clients, timed } = await start();
    const roundTrips = [];
    for (const [at, db] of clients.entries()) {
      await cluster.advance(2_000);
      const writeMs = await timed(() => db.swap(`name/${at}`, 'v', null, global));
      const readMs = await timed(() => db.get(`name/${at}`, global));
      const missMs = await timed(() => db.get('missing', global));
      roundTrips.push([writeMs, readMs, missMs].map((ms) => Math.ceil(ms / roundTripMs - 0.25)));
    }
    expect(roundTrips).toEqual([
      [2, 1, 1],
      [2, 1, 1],
      [2, 1, 1],
    ]);
  });

  it('share their exchanges, so that 100 writers reach more than 60 times the rate of one', async () => {
    const { clients, repeat } = await start();
    const writer = (at: number) => async () => (await clients[0]!.set(`key/${at}`, 'v', global)).valid;
    const [alone] = await repeat([writer(0)], 3_000);
    const together = await repeat(
      Array.from({ length: 100 }, (_, at) => writer(at)),
      3_000,
    );
    expect(together.reduce((sum, count) => sum + count)).toBeGreaterThan(60 * alone!);
  });

  it.each([40, 150])('let every region increment one contended key, with %i ms between regions', async (latencyMs) => {
    const { cluster, clients, repeat } = await start({ latencyMs });
    const loops = clients.map((db) => {
      let known: string | null = null;
      return async () => {
        const next = String(Number(known) + 1);
        const { outcome, value } = await db.swap('number', next, known, global);
        known = outcome === 'applied' ? next : value;
        return outcome === 'applied';
      };
    });
    const counts = await repeat(loops, 500 * latencyMs);
    expect(Math.min(...counts)).toBeGreaterThanOrEqual(5);
    const { value } = await cluster.finish(clients[1]!.get('number', global));
    expect(Number(value) - counts.reduce((sum, count) => sum + count)).toBeLessThanOrEqual(clients.length);
  });

  it("resume within three seconds of the loss of the holder's region", async () => {
    const { cluster, clients, timed } = await start();
    cluster.destroy('eu');
    const others = clients.slice(1);
    expect(await timed(() => Promise.all(others.map((db) => db.set('after', 'v', global))))).toBeLessThan(3_000);
  });

  it('leave no state of 10,000 deleted names after the retention, and then commit nothing', async () => {
    const retentionMs = 24_000;
    const { cluster, clients } = await start({
      regions: { eu: 1, us: 1, asia: 1 },
      history: false,
      timing: { sessionIdleMs: retentionMs, tombstoneKeepMs: retentionMs },
    });
    const states = () =>
      cluster.regions.map(({ machines }) => [...machines.values()][0]!.core!.replicasForTests[0]!.state);
    /** The feed of watches follows the Raft log, which has a limit of its own. */
    const records = () =>
      states().map(({ store, keys }) =>
        Array.from(store.scan(keys), ({ key }) => key.slice(keys.from.length)).filter((name) => !/^[bfh]/.test(name)),
      );
    await cluster.advance(2 * retentionMs);
    const before = records();
    const live = async (number: number) => {
      const [db, key] = [clients[number % 3]!, `name/${number}`];
      // Every tenth name ends by its deadline.
      if (number % 10 === 0) return db.swap(key, 'v', null, { ...global, expiresInMs: 2_000 });
      await db.swap(key, 'v', null, global);
      return db.delete(key, global);
    };
    const results = await cluster.finish(Promise.all(Array.from({ length: 10_000 }, (_, number) => live(number))));
    expect(results.filter(({ outcome }) => outcome === 'applied')).toHaveLength(10_000);
    await cluster.advance(4 * retentionMs);
    expect(records()).toEqual(before);
    const applied = states().map((state) => state.applied);
    await cluster.advance(2 * retentionMs);
    expect(states().map((state) => state.applied)).toEqual(applied);
  });
});
