import { election, lock, type Hold, type Leader, type Waiting } from '@skerry/recipes';
import { describe, expect, it } from 'vitest';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

const ttlMs = 3_000;
const global = { scope: 'global', ttlMs } as const;

const regional = { scope: 'region' } as const;

const clusterOf = (regionCount: number, seed = 1): ScriptedCluster =>
  new ScriptedCluster(regionCount, { seed, isNew: true, timing: { tickMs: 20 } });

describe('a global lock in three regions', () => {
  it.each([
    { seed: 1, scope: undefined },
    { seed: 3, scope: 'global' },
  ] as const)(
    "moves to one of two contenders within its TTL plus 2 s after its holder's region is cut off (scope: $scope)",
    async ({ seed, scope }) => {
      const cluster = clusterOf(3, seed);
      const [holder, ...contenders] = await cluster.clients([1, 2, 3]);
      const old = await cluster.finish(lock(holder, 'l', { ttlMs, scope }));
      const won: { hold: Hold; wasOldLost: boolean }[] = [];
      const waiting = contenders.map(async (db) =>
        won.push({ hold: await lock(db, 'l', { ttlMs, scope }), wasOldLost: old.lost.aborted }),
      );
      await cluster.run(1_000 + 250 * seed);
      cluster.set(1, 'cut');
      await cluster.finish(Promise.race(waiting), ttlMs + 2_000);
      await cluster.run(2 * ttlMs);
      expect(won).toMatchObject([{ hold: { held: true }, wasOldLost: true }]);
      expect((won[0]?.hold.token ?? '') > old.token).toBe(true);
    },
  );

  it('is acquired and released while one region is unreachable, and stays held when another is cut off', async () => {
    const cluster = clusterOf(3);
    const [db] = await cluster.clients([1]);
    cluster.set(3, 'cut');
    await cluster.finish((await cluster.finish(lock(db, 'l', global), 1_200)).release(), 300);
    const hold = await cluster.finish(lock(db, 'l', global), 800);
    cluster.set(3, 'heal');
    await cluster.run(ttlMs);
    cluster.set(2, 'cut');
    await cluster.run(2 * ttlMs);
    expect([hold.held, await cluster.finish(hold.release(), 300)]).toEqual([true, true]);
  });

  it('goes to exactly one of several contenders that do not wait', async () => {
    const cluster = clusterOf(3);
    const clients = await cluster.clients([1, 2, 3]);
    const holds = await cluster.finish(Promise.all(clients.map((db) => lock(db, 'l', { wait: false }))));
    expect(holds.filter((hold) => hold !== null)).toHaveLength(1);
  });

  it('stays held when a partitioned region evicts the others and then rejoins', async () => {
    const cluster = clusterOf(3);
    const [holder, operator] = await cluster.clients([1, 3]);
    const hold = await cluster.finish(lock(holder, 'l', global));
    await cluster.run(500);
    cluster.set(3, 'cut');
    await cluster.finish(Promise.all([operator.evictRegion('r1'), operator.evictRegion('r2')]));
    await cluster.run(ttlMs);
    cluster.set(3, 'heal');
    await cluster.run(2 * ttlMs);
    expect(await cluster.finish(lock(operator, 'l', { ...global, wait: false }))).toBeNull();
    expect(hold.held).toBe(true);
  });

  it('is observed from every region, and an observer that is cut off sees no leader', async () => {
    const cluster = clusterOf(3);
    const clients = await cluster.clients([1, 2, 3]);
    const elections = clients.map((db) => election(db, 'e', db.home));
    const seen = elections.map(({ observe }) => {
      const names: (Leader['candidate'] | null)[] = [];
      void (async (): Promise<void> => {
        for await (const leader of observe()) names.push(leader?.candidate ?? null);
      })();
      return names;
    });
    await cluster.run(1_000);
    await cluster.finish(Promise.resolve(elections[0]?.campaign({ ttlMs })));
    void elections[1]?.campaign({ ttlMs });
    await cluster.run(1_000);
    cluster.set(1, 'cut');
    await cluster.run(ttlMs + 4_000);
    const [cutOff, ...others] = seen;
    expect(cutOff).toEqual([null, 'r1', null]);
    // An observer may skip the moment without a leader.
    for (const names of others) expect(names.filter((name) => name !== null)).toEqual(['r1', 'r2']);
  });
});

describe('a global lock', () => {
  it('works in a cluster of one region, and rejects a misspelled scope', async () => {
    const cluster = clusterOf(1);
    const [db] = await cluster.clients([1]);
    await cluster.finish(lock(db, 'l', global), 500);
    expect(await cluster.finish(lock(db, 'l', { ...global, wait: false }))).toBeNull();
    await expect(lock(db, 'l', { scope: 'Global' as 'global' })).rejects.toThrow(TypeError);
  });

  it('is refused until an upgrade is finalized, while a default lock is regional', async () => {
    const cluster = new ScriptedCluster(2, { timing: { tickMs: 20, globalLockTtlMsMax: ttlMs } });
    const clients = await cluster.clients([1, 2]);
    const race = (name: string) =>
      cluster.finish(Promise.all(clients.map((db) => lock(db, name, { ttlMs, wait: false }))));
    await expect(cluster.finish(lock(clients[0], 'l', global))).rejects.toMatchObject({ code: 'UPGRADE_FIRST' });
    expect(await race('before')).not.toContain(null);
    const world = cluster.system.worlds[0]!;
    const finalize = { operation: { kind: 'finalizeUpgrade' }, timeoutMs: 4_000 } as const;
    world.request([...world.members][0]!, finalize, { onAnswer: () => {}, onLost: () => {} });
    await cluster.run(2_000);
    expect((await race('after')).filter((hold) => hold !== null)).toHaveLength(1);
    expect((await cluster.finish(lock(clients[0], 'l', global))).held).toBe(true);
  });

  it('is lost when its key is deleted, and has no next holder before that', async () => {
    const cluster = clusterOf(3);
    const [db, rival] = await cluster.clients([1, 2]);
    const hold = await cluster.finish(lock(db, 'l', global));
    await cluster.finish(rival.delete('skerry/lock/l'));
    const next = await cluster.finish(
      lock(rival, 'l', global).then(({ token }) => ({ token, wasLost: hold.lost.aborted })),
    );
    expect([next.wasLost, next.token > hold.token]).toEqual([true, true]);
    expect(await cluster.finish(hold.release())).toBe(false);
  });

  it('reports ttlTooShort if its TTL is shorter than a round trip', async () => {
    const cluster = clusterOf(2);
    const [db] = await cluster.clients([1]);
    const waits: Waiting[] = [];
    const aborter = new AbortController();
    const waiting = lock(db, 'l', { ...global, ttlMs: 1, signal: aborter.signal, onWait: (why) => waits.push(why) });
    await cluster.run(2_000);
    aborter.abort();
    await expect(cluster.finish(waiting)).rejects.toMatchObject({ code: 'ABORTED' });
    expect(waits).toEqual([{ reason: 'ttlTooShort', ttlMs: 1 }]);
  });

  it('needs both of two regions, reports the unavailable one, and is free after an aborted attempt', async () => {
    const cluster = clusterOf(2);
    const [db] = await cluster.clients([1]);
    const hold = await cluster.finish(lock(db, 'l', global));
    cluster.set(2, 'cut');
    const waits: Waiting[] = [];
    const waiting = lock(db, 'l', { ...global, onWait: (why) => waits.push(why) });
    await cluster.run(ttlMs);
    expect(hold.lost.aborted).toBe(true);
    await cluster.run(ttlMs);
    expect(waits).toEqual([{ reason: 'unavailable', regions: ['r2'] }]);
    cluster.set(2, 'heal');
    await cluster.finish((await cluster.finish(waiting)).release());
    const aborter = new AbortController();
    const aborted = lock(db, 'l', { ...global, signal: aborter.signal });
    await cluster.run(20);
    aborter.abort();
    await expect(cluster.finish(aborted)).rejects.toMatchObject({ code: 'ABORTED' });
    expect(await cluster.finish(lock(db, 'l', { ...global, wait: false }))).not.toBeNull();
  });
});

describe('a regional lock', () => {
  it("that is released in an evicted region does not release a newer holder's lock in another region", async () => {
    const cluster = clusterOf(2);
    const [first, second] = await cluster.clients([1, 2]);
    const old = await cluster.finish(lock(first, 'l', regional));
    await cluster.run(500);
    cluster.set(1, 'cut');
    await cluster.finish(second.evictRegion('r1'));
    const newer = await cluster.finish(lock(second, 'l', regional));
    await cluster.run(100);
    await cluster.finish(old.release());
    cluster.set(1, 'heal');
    await cluster.run(5_000);
    expect(newer.held).toBe(true);
    expect(await cluster.finish(lock(first, 'l', { ...regional, wait: false }))).toBeNull();
  });

  it('tells a waiter the holder and the loss of the home region, and is then acquired in the region given to setHome', async () => {
    const cluster = clusterOf(2);
    const [holder, db] = await cluster.clients([1, 1], { ...regional, failover: false });
    await cluster.finish(lock(holder, 'l', { holder: 'web 1' }));
    const waits: Waiting[] = [];
    const waiting = lock(db, 'l', { ttlMs, onWait: (why) => waits.push(why) });
    await cluster.run(500);
    cluster.destroy(1);
    const [write, read] = [db.set('k', 'v').catch((error: unknown) => error), db.get('j')];
    await cluster.run(2 * ttlMs);
    expect(() => db.setHome('r9')).toThrow(/no node of r9 is known/);
    db.setHome('r2');
    expect(await cluster.finish(Promise.all([write, read]))).toMatchObject([
      { outcome: 'undecided' },
      { region: 'r2' },
    ]);
    await cluster.run(500);
    const held = { reason: 'held', holder: 'web 1' };
    expect(waits).toEqual([held, { reason: 'unavailable', regions: ['r1'] }, held]);
    await cluster.finish(db.evictRegion('r1'));
    expect((await cluster.finish(waiting, 1_000)).held).toBe(true);
  });
});
