import type { Client } from '@skerry/client';
import { election, getLastLog, lock, update } from '@skerry/recipes';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { proxyOf, startVirtualCluster, type VirtualCluster } from '@skerry/testing/internal';
import { apply } from '../../../packages/delivery/delivery/src/apply.ts';
import { plan } from '../../../packages/delivery/delivery/src/plan.ts';
import { filesOf } from '../../../packages/delivery/delivery/src/testing/files.ts';

/* What applications see of conditions in three regions (I38). */

const regions = ['eu', 'us', 'ap'];
const roundTripMs = 80;
const inRegion = { scope: 'region' } as const;
const isMissing = { key: 'k', value: null } as const;

let cluster: VirtualCluster;
let clients: [Client, Client, Client];
beforeEach(async () => {
  cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 }, latencyMs: roundTripMs / 2 });
  clients = [await cluster.connect('eu'), await cluster.connect('us'), await cluster.connect('ap')];
  return () => cluster.close();
});

const failureOf = (call: Promise<unknown>): Promise<unknown> =>
  cluster.finish(
    call.then(
      () => null,
      (error) => error,
    ),
  );

async function roundTripsOf(call: () => Promise<unknown>): Promise<number> {
  const startMs = cluster.wallMs;
  return cluster.finish(call().then(() => (cluster.wallMs - startMs) / roundTripMs));
}

/** Cuts only the links between nodes, and waits until the region has noticed. */
async function cutReplication(region: string): Promise<void> {
  cluster.cutReplication(region);
  await cluster.advance(6_000);
}

describe('without a scope', () => {
  test.each<[string, (db: Client) => Promise<boolean>]>([
    ['a swap', async (db) => (await db.swap('k', db.home, null)).valid],
    [
      'a transaction on one key',
      async (db) =>
        (await db.txn({ if: [isMissing], then: [{ set: 'k', value: db.home }], else: [{ get: 'k' }] })).succeeded ===
        true,
    ],
    ["a swap with regions: 'all'", async (db) => (await db.swap('k', db.home, null, { regions: 'all' })).valid],
    ['`getLastLog`', async (db) => (await getLastLog(db, 'server', 'line\n')) !== ''],
    ['a lock', async (db) => (await lock(db, 'k', { wait: false })) !== null],
  ])('%s has one winner', async (_, claim) => {
    const wins = await cluster.finish(Promise.all(clients.map(claim)));
    expect(wins.filter(Boolean)).toHaveLength(1);
  });

  test('a transaction on two keys is refused, and names the option that allows it', async () => {
    const txn = { if: [isMissing], then: [{ set: 'j', value: 'v' }] };
    expect(await failureOf(clients[0].txn(txn))).toMatchObject({
      code: 'SCOPE_REQUIRED',
      message: expect.stringContaining("scope: 'region'"),
    });
    expect(await cluster.finish(clients[0].txn(txn, inRegion))).toMatchObject({ succeeded: true });
  });

  test('a swap fails without a majority, and names the missing regions, while its region still decides by itself', async () => {
    const db = await cluster.connect('eu', { failover: false, timeoutMs: 2_000 });
    await cutReplication('eu');
    expect(await failureOf(db.swap('k', 'a', null))).toMatchObject({
      code: 'TIMEOUT',
      outcome: 'notApplied',
      message: expect.stringMatching(/eu does not hear ap, us.*scope: 'region'/),
    });
    expect(await cluster.finish(db.swap('k', 'b', null, inRegion))).toMatchObject({ outcome: 'applied' });
  });

  test('a swap that was open when the cut began is undecided, and does not suggest its region', async () => {
    const db = await cluster.connect('eu', { failover: false, timeoutMs: 8_000 });
    cluster.cutReplication('eu');
    expect(await failureOf(db.swap('k', 'a', null))).toMatchObject({
      outcome: 'undecided',
      message: expect.not.stringContaining('scope'),
    });
  });

  test('a swap is decided in a region that was rebuilt empty', async () => {
    await cluster.finish(clients[1].swap('k', 'a', null));
    cluster.destroy('eu');
    await cluster.finish(cluster.rebuild('eu'));
    const db = await cluster.connect('eu');
    expect(await cluster.finish(db.swap('k', 'b', null))).toMatchObject({ outcome: 'refused', value: 'a' });
  });

  test.each([-3_600_000, 3_600_000])(
    "a swap is decided although its client's clock is off by %i ms",
    async (offsetMs) => {
      cluster.moveClock(offsetMs, 'eu');
      await cluster.advance(2_000);
      expect(await cluster.finish(clients[0].swap('k', 'a', null))).toMatchObject({ outcome: 'applied' });
    },
  );
});

// The simulator's seed 139500292 reaches this with --global.
test('a client follows its home while only other regions have finalized an upgrade', async () => {
  const mixed = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 }, release: 8, latencyMs: 200 });
  onTestFinished(() => mixed.close());
  const [db, us] = [await mixed.connect('eu'), await mixed.connect('us')];
  await mixed.advance(2_000);

  const [machine] = mixed.regions[1]!.machines.values();
  await mixed.finish(
    machine!.node!.requests.ask({ operation: { kind: 'finalizeUpgrade' }, timeoutMs: 5_000 }, null).answer,
  );
  mixed.cutReplication('eu');
  await mixed.advance(6_000);
  expect((await mixed.finish(db.get('k', { regions: 'global' }))).region).not.toBe('eu');
  expect([db.scope, us.scope]).toEqual(['region', 'global']);
  mixed.heal();
  await mixed.advance(6_000);
  expect(db.scope).toBe('global');
});

// The simulator's seed 139500495 reaches this with --global.
test('a global transaction shows a key that has since been deleted, in a region that lacks other writes of the session', async () => {
  const [eu, us] = clients;
  await cutReplication('us');
  await cluster.finish(us.txn({ then: Array.from({ length: 8 }, (_, at) => ({ set: `other/${at}`, value: 'v' })) }));
  await cluster.finish(eu.set('k', 'a'));
  const db = await cluster.connect('eu', { token: us.token(), failover: false });
  expect((await cluster.finish(db.get('k'))).value).toBe('a');
  await cluster.finish(eu.delete('k'));
  const txn = db.txn({ if: [{ key: 'k', value: 'a' }], then: [{ delete: 'k' }], else: [{ get: 'k' }] });
  expect(await cluster.finish(txn)).toMatchObject({ succeeded: false, results: [{ value: null }] });
});

describe('the timeout of a swap', () => {
  test('blames no other region if its own has no quorum', async () => {
    const own = await startVirtualCluster({ regions: { eu: 3, us: 1 } });
    onTestFinished(() => own.close());
    const db = await own.connect('eu', { failover: false });
    for (const node of ['eu-2', 'eu-3']) own.stop(node);
    await own.advance(6_000);
    await expect(own.finish(db.swap('k', 'v', null))).rejects.toThrow(
      /but eu has no quorum of its own nodes(?!.*scope)/,
    );
  });

  test('names the voters that do not count after a majority was rebuilt', async () => {
    await cluster.finish(clients[0].swap('k', 'a', null));
    cluster.destroy('ap');
    await cluster.finish(cluster.rebuild('us'));
    await cluster.finish(cluster.rebuild('ap'));
    await cluster.advance(5_000);
    await expect(cluster.finish(clients[0].swap('k', 'b', 'a'))).rejects.toThrow(/the votes of ap, us do not count/);
  });
});

// The simulator's seed 139300140 reaches this with --global.
test("a swap is decided although its client's clock is behind by less than a minute, but by more than a short retention", async () => {
  const short = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 }, timing: { sessionIdleMs: 4_000 } });
  onTestFinished(() => short.close());
  for (const region of ['us', 'ap']) short.moveClock(30_000, region);
  await short.advance(2_000);
  const db = await short.connect('eu');
  await short.finish(db.swap('k', 'a', null));
  await short.advance(6_000);
  expect(await short.finish(db.swap('k', 'b', 'a'))).toMatchObject({ outcome: 'applied' });
});

describe('history 5: where a condition goes', () => {
  test('a swap without failover waits for its restarting region', async () => {
    const db = await cluster.connect('eu', { failover: false });
    await cluster.finish(db.set('k', 'v'));
    cluster.stop('eu');
    const swapping = db.swap('k', 'x', 'v');
    await cluster.advance(8_000);
    await cluster.finish(cluster.restart('eu'));
    expect(await cluster.finish(swapping)).toMatchObject({ outcome: 'applied', region: 'eu' });
  });

  test('a swap leaves a region without a majority, also after a global write of its key', async () => {
    await cluster.finish(clients[0].swap('k', 'a', null));
    await cutReplication('eu');
    const { outcome, region } = await cluster.finish(clients[0].swap('k', 'b', 'a'));
    expect([outcome, region === 'eu']).toEqual(['applied', false]);
  });

  test("it does not fail with BEHIND after its client's global delete, whatever that client's clock read", async () => {
    const [eu, us] = clients;
    cluster.moveClock(30_000, 'eu');
    await cluster.finish(eu.swap('k', 'a', null));
    await cluster.finish(eu.swap('k', null, 'a'));
    await cluster.finish(us.swap('k', 'b', null));
    await cutReplication('eu');
    // The other regions then lack a write of the session, and so compare the key with what the client knows.
    await cluster.finish(eu.set('other', 'v'));
    expect(await cluster.finish(eu.swap('k', 'c', 'b'))).toMatchObject({ outcome: 'applied' });
  });

  test('it fails with BEHIND if the other region lacks a set of its client, even one that was not awaited', async () => {
    await cutReplication('eu');
    void clients[0].set('k', 'v');
    expect(await failureOf(clients[0].swap('k', 'x', null))).toMatchObject({ code: 'BEHIND' });
    expect(await cluster.finish(clients[1].get('k', { regions: 'global' }))).toMatchObject({ value: null });
  });

  test('a swap goes to the last region once its home has been removed', async () => {
    const [eu, us] = clients;
    const lost = ['ap', 'eu'];
    for (const region of lost) cluster.destroy(region);
    for (const region of lost) await cluster.finish(us.evictRegion(region));
    for (const region of lost) await cluster.finish(us.forceVoters(region, { voting: false }));
    for (const region of lost) await cluster.finish(us.removeRegion(region));
    await cluster.advance(8_000);
    expect([eu.scope, await cluster.finish(eu.swap('k', 'a', null))]).toMatchObject([
      'region',
      { outcome: 'applied', region: 'us' },
    ]);
  });

  test('a regional swap does not fail over', async () => {
    cluster.stop('eu');
    expect((await cluster.finish(clients[0].get('k'))).region).not.toBe('eu');
    expect(await failureOf(clients[0].swap('k', 'a', null, { ...inRegion, timeoutMs: 5_000 }))).toMatchObject({
      code: 'TIMEOUT',
    });
    expect(await cluster.finish(clients[1].get('k', { regions: 'global' }))).toMatchObject({ value: null });
  });
});

describe('history 12: the holder is lost just after a fast response', () => {
  interface Shown {
    readonly value: string | null | undefined;
    readonly behind?: true | undefined;
  }

  async function firstBatchOf(db: Client): Promise<Shown> {
    for await (const { events, behind } of db.watch('k', { cursor: '' })) return { value: events[0]?.value, behind };
    throw new Error('the watch has ended');
  }

  test.each<[string, (db: Client) => Promise<Shown>, object]>([
    ['consistent read', (db) => db.get('k'), { code: 'BEHIND' }],
    ['local read', (db) => db.get('k', { consistent: false }), { value: 'old', behind: true }],
    [
      'list',
      (db) => db.list('k').then(({ entries, behind }) => ({ value: entries[0]?.value, behind })),
      { code: 'BEHIND' },
    ],
    ['watch', firstBatchOf, { value: 'old', behind: true }],
  ])(
    "the session's %s says that it lacks the write, and shows it once a majority has finished it",
    async (_, read, meanwhile) => {
      const [eu] = clients;
      await cluster.finish(eu.swap('k', 'old', null));
      await cluster.converged();
      // The cut loses the commit, which is still on its way at the response.
      const swapAndCut = (): Promise<void> => eu.swap('k', 'new', 'old').then(() => cluster.cutReplication('eu'));
      expect(await roundTripsOf(swapAndCut)).toBeLessThanOrEqual(1.3);
      await cluster.advance(roundTripMs);
      cluster.destroy('eu');
      // The other regions would finish the proposal before the read's wait ends.
      cluster.cut('us', 'ap');
      expect(await cluster.finish(read(eu).catch((error: unknown) => error))).toMatchObject(meanwhile);
      cluster.heal();
      await cluster.advance(5_000);
      // The read can still be marked `behind`, because the session also holds a position in the lost region's log.
      expect(await cluster.finish(read(eu))).toMatchObject({ value: 'new' });
    },
  );
});

test("history 13: the client's own conditions work in a cut-off region", async () => {
  const db = await cluster.connect('eu', { failover: false, timeoutMs: 3_000 });
  await cluster.finish(Promise.all(['a', 'p/1', 'p/2'].map((key) => db.set(key, 'v'))));
  await cutReplication('eu');
  await cluster.finish(db.deletePrefix('p/'));
  expect(await cluster.finish(db.delete('a'))).toMatchObject({ outcome: 'applied' });
  expect(await cluster.finish(db.list(''))).toMatchObject({ entries: [] });
  expect(await cluster.finish(lock(db, 'l', { ...inRegion, wait: false }))).not.toBeNull();
});

test('history 13: a rollback, a purge and an apply work in a cut-off region', async () => {
  const own = await startVirtualCluster({ regions: { eu: 1, us: 1 }, history: true });
  onTestFinished(() => own.close());
  const db = await own.connect('eu', { failover: false, timeoutMs: 3_000 });
  await own.finish(db.set('k', 'old'));
  await own.finish(db.set('k', 'new'));
  own.cutReplication('eu');
  await own.advance(6_000);
  await own.finish(db.rollback('k'));
  await own.finish(db.purge('k'));
  expect(await own.finish(db.get('k'))).toMatchObject({ value: 'old' });
  const planned = await own.finish(plan(db, filesOf([['a', 'text']]), { prefix: 'shop/' }));
  expect(await own.finish(apply(db, planned))).toMatchObject({ outcome: 'applied' });
});

describe('`update`', () => {
  test('rejects only the call whose change throws', async () => {
    const changes = [() => 'a', () => JSON.parse('{') as string, (value: string | null) => `${value}b`];
    const results = await cluster.finish(Promise.allSettled(changes.map((change) => update(clients[0], 'k', change))));
    expect(results).toMatchObject([{ value: 'a' }, { status: 'rejected' }, { value: 'ab' }]);
  });

  test('does not trust an outdated value that its change leaves as it is', async () => {
    await cluster.finish(clients[1].swap('k', 'a', null));
    await cluster.converged();
    await cluster.finish(clients[1].swap('k', 'b', 'a'));
    expect(await cluster.finish(update(clients[0], 'k', (value) => value))).toBe('b');
  });
});

describe('round trips', () => {
  test('a swap and a lock take one, whichever region holds the ballot', async () => {
    const [eu, us] = clients;
    await cluster.finish(eu.swap('k', '0', null));
    await cluster.advance(10_000);
    const times = [];
    for (let count = 0; count < 40; count++)
      times.push(await roundTripsOf(() => us.swap('k', `${count + 1}`, `${count}`)));
    expect(times[0]).toBeLessThanOrEqual(1.3);
    expect(times.toSorted((a, b) => a - b)[20]).toBeLessThanOrEqual(1.3);
    expect(await roundTripsOf(() => eu.swap('k', 'x', '40'))).toBeLessThanOrEqual(1.3);
    expect(await roundTripsOf(() => lock(eu, 'l'))).toBeLessThanOrEqual(1.5);
  });

  test('a result that is too large fails only its own update', async () => {
    const changes = ['a', 'b', 'x'.repeat(600_000), 'c'].map((part) =>
      update(clients[0], 'k', (old) => (old ?? '') + part),
    );
    expect(await cluster.finish(Promise.allSettled(changes))).toMatchObject([
      { value: 'a' },
      { value: 'ab' },
      { reason: { code: 'VALUE_TOO_LARGE' } },
      { value: 'abc' },
    ]);
  });

  test('30 concurrent updates of one client end within a second', async () => {
    const add = (db: Client): Promise<unknown> => update(db, 'k', (value) => `${Number(value) + 1}`);
    const addMany = (db: Client): Promise<unknown> => Promise.all(Array.from({ length: 30 }, () => add(db)));
    expect((await roundTripsOf(() => addMany(clients[1]))) * roundTripMs).toBeLessThan(1_000);
    await cluster.finish(Promise.all(clients.map(addMany)));
    expect(await cluster.finish(clients[0].get('k', { regions: 'global' }))).toMatchObject({ value: '120' });
  });
});

describe('a default lock', () => {
  test('is lost by a cut-off holder before the next one gets it, with a higher token', async () => {
    const first = await cluster.finish(lock(clients[0], 'l', { ttlMs: 3_000 }));
    const next = lock(clients[1], 'l').then((hold) => ({ hold, wasLost: first.lost.aborted }));
    await cluster.advance(10_000);
    expect(first.lost.aborted).toBe(false);
    cluster.cut('eu');
    const { hold, wasLost } = await cluster.finish(next);
    expect([wasLost, hold.token > first.token]).toEqual([true, true]);
  });

  /** Delays the response to the client's swap with this number, counted from 1. With `isLast`, later swaps are never sent. */
  function withLateSwap(db: Client, { at, delayMs, isLast }: { at: number; delayMs: number; isLast: boolean }): Client {
    let count = 0;
    const swap = async (...parameters: Parameters<Client['swap']>): Promise<unknown> => {
      const number = ++count;
      if (isLast && number > at) return new Promise(() => {});
      const response = await db.swap(...parameters);
      if (number === at) await new Promise<void>((resolve) => db.runtime.setTimer(delayMs, resolve));
      return response;
    };
    return proxyOf(db, { swap: swap as Client['swap'] });
  }

  test.each([1_500, 4_000])(
    'is lost before the next holder gets it, if the last renewal responds %i ms late',
    async (delayMs) => {
      const db = withLateSwap(clients[0], { at: 2, delayMs, isLast: true });
      const first = await cluster.finish(lock(db, 'l', { ttlMs: 3_000 }));
      expect(await cluster.finish(lock(clients[1], 'l').then(() => first.lost.aborted))).toBe(true);
      await cluster.advance(3_000);
      expect(first.held).toBe(false);
    },
  );

  test('is renewed before it is returned, if its acquire has taken most of the TTL', async () => {
    const db = withLateSwap(clients[0], { at: 1, delayMs: 2_000, isLast: false });
    const acquiring = lock(db, 'l', { ttlMs: 3_000 });
    await cluster.advance(1_000);
    const { version } = await cluster.finish(clients[0].get('skerry/lock/l'));
    const hold = await cluster.finish(acquiring);
    expect([hold.token, hold.remainingMs > 2_000]).toEqual([version, true]);
  });

  test('excludes a regional lock of its name and is excluded by one, and the tokens rise', async () => {
    const [eu, us] = clients;
    const regional = await cluster.finish(lock(eu, 'l', inRegion));
    await cluster.converged();
    expect(await cluster.finish(lock(us, 'l', { wait: false }))).toBeNull();
    await cluster.finish(regional.release());
    const global = await cluster.finish(lock(us, 'l'));
    await cluster.advance(500);
    expect(await cluster.finish(lock(eu, 'l', { ...inRegion, wait: false }))).toBeNull();
    await cluster.finish(global.release());
    const last = await cluster.finish(lock(eu, 'l', inRegion));
    expect([regional.token < global.token, global.token < last.token]).toEqual([true, true]);
  });

  test('goes to a waiter when it ends without a change of its key', async () => {
    await cluster.finish(lock(clients[0], 'l', { ttlMs: 3_000 }));
    await cluster.finish(clients[0].delete('skerry/lock/l'));
    await cluster.converged();
    let isHeld = false;
    lock(clients[1], 'l', { ttlMs: 3_000 }).then(
      () => (isHeld = true),
      () => null,
    );
    await cluster.advance(1_500);
    expect(isHeld).toBe(false);
    await cluster.advance(4_000);
    expect(isHeld).toBe(true);
  });

  test('stays taken in a region that was cut off while it was held', async () => {
    const db = await cluster.connect('eu', { failover: false });
    const hold = await cluster.finish(lock(clients[1], 'l', { ttlMs: 2_000 }));
    await cluster.advance(500);
    await cutReplication('eu');
    await cluster.finish(hold.release());
    expect(await cluster.finish(lock(db, 'l', { ...inRegion, wait: false }))).toBeNull();
  });

  test('leaves no hold if `onWait` throws', async () => {
    const db = await cluster.connect('eu', { failover: false });
    await cutReplication('eu');
    const onWait = (): void => {
      throw new Error('gave up');
    };
    expect(await failureOf(lock(db, 'l', { onWait }))).toMatchObject({ message: 'gave up' });
    cluster.heal();
    await cluster.advance(5_000);
    expect(await cluster.finish(lock(clients[1], 'l', { wait: false }))).not.toBeNull();
  });

  test('an election has one leader, and the next follows its resignation at once', async () => {
    const leaders: string[] = [];
    const terms = clients.map(async (db, at) => {
      const hold = await election(db, 'e', regions[at]!).campaign();
      leaders.push(regions[at]!);
      return hold;
    });
    const hold = await cluster.finish(Promise.race(terms));
    await cluster.advance(20_000);
    expect(leaders).toHaveLength(1);
    await cluster.finish(hold.release());
    await cluster.advance(1_000);
    expect(leaders).toHaveLength(2);
    for (const term of terms) term.catch(() => null);
  });
});
