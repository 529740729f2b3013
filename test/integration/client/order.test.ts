import type { Client } from '@skerry/client';
import { startVirtualCluster, type VirtualCluster, type VirtualClusterOptions } from '@skerry/testing/internal';
import { describe, expect, onTestFinished, test } from 'vitest';

async function start(options: VirtualClusterOptions = { regions: { eu: 3 }, partitions: 4 }) {
  const cluster = await startVirtualCluster(options);
  onTestFinished(() => cluster.close());
  return { cluster, db: await cluster.connect('eu') };
}

const keys = Array.from({ length: 8 }, (_, at) => `k/${at}`);
const setAll = (db: Client, value: string) => db.txn({ then: keys.map((set) => ({ set, value })) });
const listed = async (db: Client) => (await db.list('k/')).entries.map(({ value }) => value);

describe('the calls of one client, without await between them (I39)', () => {
  test('a consistent read sees each kind of earlier write', async () => {
    const { cluster, db } = await start();
    const writes: Record<string, () => Promise<unknown>> = {
      delete: () => db.delete('k/1'),
      swap: () => db.swap('k/1', null, 'old'),
      expireAt: () => db.expireAt('k/1', cluster.wallMs - 1_000),
      txn: () => db.txn({ then: keys.map((key) => ({ delete: key })) }),
      deletePrefix: () => db.deletePrefix('k'),
    };
    for (const [name, write] of Object.entries(writes)) {
      await setAll(db, 'old');
      const calls = [write(), db.get('k/1'), db.list('k/1'), db.txn({ then: [{ get: 'k/1' }, { get: 'other' }] })];
      expect(await cluster.finish(Promise.all(calls.slice(1))), name).toMatchObject([
        { value: null },
        { entries: [] },
        { results: [{ value: null }, {}] },
      ]);
      await calls[0];
    }
    void db.counter('c').add(2);
    expect((await db.counter('c').get()).value).toBe(2n);
    void db.document('d').change((draft) => void (draft['a'] = 1));
    expect((await db.document('d').get()).value).toEqual({ a: 1 });
  });

  test('a write follows an earlier transaction of several partitions, and an earlier deletePrefix', async () => {
    const { cluster, db } = await start();
    await cluster.finish(Promise.all([setAll(db, 'first'), ...keys.map((key) => db.set(key, 'second'))]));
    expect(await listed(db)).toEqual(keys.map(() => 'second'));
    await cluster.finish(Promise.all([db.set('k/new', 'x'), db.deletePrefix('k/'), db.set('k/1', 'third')]));
    expect(await listed(db)).toEqual(['third']);
  });

  test('writes of one key do not wait for each other', async () => {
    const { cluster, db } = await start();
    const tookMs = async (count: number) => {
      const startMs = cluster.nowMs;
      await cluster.finish(Promise.all(Array.from({ length: count }, (_, at) => db.set('k', String(at)))));
      return cluster.nowMs - startMs;
    };
    await tookMs(1);
    expect(await tookMs(100)).toBeLessThan(5 * Math.max(1, await tookMs(1)));
  });

  test('a read waits for no other region, no global call, no other key, and a local read for nothing', async () => {
    const { cluster, db } = await start({ regions: { eu: 3, us: 1, ap: 1 } });
    await db.set('k', 'old', { regions: 'all' });
    cluster.cut('eu');
    const open = [db.set('k', 'new', { regions: 'all' }), db.set('k', 'global', { regions: 'global' })];
    for (const write of open) write.catch(() => {});
    expect((await cluster.finish(db.get('k', { timeoutMs: 500 }))).value).toBe('new');

    for (const node of cluster.nodes('eu')) if (node !== db.connection!.node) cluster.stop(node);
    db.set('k', 'stuck').catch(() => {});
    expect((await cluster.finish(db.get('k', { consistent: false, timeoutMs: 500 }))).value).toBe('new');
    await expect(cluster.finish(db.get('k', { timeoutMs: 500 }))).rejects.toThrow('an earlier write of this client');
    await expect(cluster.finish(db.get('j', { timeoutMs: 500 }))).rejects.toThrow('a quorum of eu');
  });
});

describe('close', () => {
  test('waits for the open writes, and refuses new calls', async () => {
    const { cluster, db } = await start();
    await db.set('gone/1', 'v');
    const writes = [
      ...Array.from({ length: 100 }, (_, at) => db.set(`k/${at}`, 'v')),
      db.deletePrefix('gone/'),
      db.document('d').change((draft) => void (draft['a'] = 1)),
      db.inRegion('eu').set('pinned', 'v'),
    ];
    const closing = db.close();
    await expect(db.set('late', 'v')).rejects.toMatchObject({ code: 'CLOSED', definite: true });
    await cluster.finish(Promise.all([...writes, closing]));
    expect((await (await cluster.connect('eu')).list('')).entries).toHaveLength(102);
  });

  test.for([
    [{}, 30_000],
    [{ force: true }, 0],
  ] as const)('with %j gives up after %i ms', async ([options, ms]) => {
    const { cluster, db } = await start({ regions: { eu: 1 } });
    cluster.stop('eu');
    const failure = db.set('k', 'v', { blocking: true }).catch((error: unknown) => error);
    const startMs = cluster.nowMs;
    await cluster.finish(db.close(options));
    expect([cluster.nowMs - startMs, await failure]).toMatchObject([ms, { code: 'CLOSED' }]);
  });
});

// The simulator's seeds 139200012 and 139300118 reach these with --global.
describe("a write that follows this client's delete, but is not later by the client's clock", () => {
  const found = { value: 'new' };
  /** Both writes fall into one millisecond. */
  async function deleteAndSet(cluster: VirtualCluster, remove: () => Promise<unknown>): Promise<void> {
    const other = await cluster.connect('eu');
    await cluster.finish(remove().then(() => other.set('k', 'new')));
  }

  async function expectFound(cluster: VirtualCluster, db: Client): Promise<void> {
    const reads = Promise.all([db.get('k'), db.list('k'), db.txn({ then: [{ get: 'k' }] })]);
    expect(await cluster.finish(reads)).toMatchObject([
      { ...found, behind: true },
      { entries: [found] },
      { results: [found] },
    ]);
  }

  test('is read in a region that has not caught up since it started', async () => {
    const { cluster } = await start({ regions: { eu: 1, us: 1 } });
    cluster.stop('us');

    await cluster.finish(cluster.rebuild('eu'));
    const db = await cluster.connect('eu');
    await deleteAndSet(cluster, () => db.delete('k', { consistent: false }));
    expect(await cluster.finish(db.get('k'))).toMatchObject({ ...found, behind: true });
  });

  test('is read, and refuses a swap, in a region that lacks other writes of the session', async () => {
    const { cluster } = await start({ regions: { eu: 1, us: 1, ap: 1 } });
    cluster.cutReplication('us');
    const us = await cluster.connect('us');
    await cluster.finish(us.txn({ then: keys.map((key) => ({ set: `other/${key}`, value: 'v' })) }));

    const db = await cluster.connect('eu', { token: us.token(), failover: false });
    await deleteAndSet(cluster, () => db.delete('k'));
    await expectFound(cluster, db);
    await deleteAndSet(cluster, () => db.delete('k'));
    expect(await cluster.finish(db.swap('k', 'mine', null))).toMatchObject({ outcome: 'refused', ...found });
  });
});

// The simulator's seed 139800059 reaches this with --global.
test.for(['new', null])(
  'a read that waits for its session is repeated if its client writes %s meanwhile',
  async (value) => {
    const { cluster } = await start({ regions: { eu: 1, us: 1 } });
    const us = await cluster.connect('us');
    await us.set('k', 'old');
    await cluster.converged();
    cluster.cutReplication('us');
    await cluster.finish(us.set('k', 'unseen'));
    const db = await cluster.connect('eu', { token: us.token(), failover: false });
    const brief = { timeoutMs: 200 };

    // The node reads at once, and responds with that value when the read's time is up.
    const read = db.get('k', { blocking: false, timeoutMs: 500 });
    await cluster.advance(50);
    await cluster.finish(db.set('k', 'first', brief));
    await cluster.finish<unknown>(value === null ? db.delete('k', brief) : db.set('k', value, brief));
    expect(await cluster.finish(read)).toMatchObject({ valid: true, value });
  },
);

// The simulator's seed 139600660 reaches this with --global.
test('a local read in a region that lacks a key does not make the client take it for deleted', async () => {
  const { cluster } = await start({ regions: { eu: 1, us: 1 } });
  const db = await cluster.connect('eu', { failover: false });
  await db.set('k', 'v');
  await cluster.converged();
  cluster.stop('us');
  await cluster.finish(cluster.rebuild('eu'));
  for (const { node } of cluster.regions[0]?.machines.values() ?? []) node?.loop?.declareFirstRegion();
  await cluster.advance(2_000);
  expect(await cluster.finish(db.get('k', { consistent: false }))).toMatchObject({ value: null, behind: true });
  await expect(cluster.finish(db.get('k'))).rejects.toMatchObject({ code: 'BEHIND' });
});

describe('after a failover to a region that lacks a write of this client', () => {
  async function failedOver(write: (db: Client, other: Client) => Promise<unknown>) {
    const { cluster, db } = await start({ regions: { eu: 1, us: 1 } });
    await db.txn({ then: ['k', 'other'].map((set) => ({ set, value: 'old' })) });
    await db.setOf('s').add('admin');
    const other = await cluster.connect('eu');
    await other.set('unseen', 'old');
    await cluster.converged();
    cluster.cut('eu');
    await cluster.finish(write(db, other));
    await other.close();
    cluster.stop('eu');
    cluster.heal();
    await cluster.advance(10_000);
    return { cluster, db };
  }
  const behind = { code: 'BEHIND', definite: true, details: { key: 'k' } };

  test.for<[string, (db: Client) => Promise<unknown>]>([
    ['delete', (db) => db.delete('k')],
    ['a quorum-less delete', (db) => db.delete('k', { consistent: false })],
    ['set', (db) => db.set('k', 'new')],
    ['a regional swap', (db) => db.swap('k', null, 'old', { scope: 'region' })],
    ['txn', (db) => db.txn({ then: [{ delete: 'k' }] })],
  ])('a read of the key that %s wrote throws BEHIND until it is written again', async ([, write]) => {
    const { cluster, db } = await failedOver(write);
    for (const read of [() => db.get('k'), () => db.list(''), () => db.txn({ then: [{ get: 'k' }] })])
      await expect(cluster.finish<unknown>(read())).rejects.toMatchObject(behind);
    expect(await cluster.finish(db.get('other'))).toMatchObject({ value: 'old', behind: true });
    expect(await cluster.finish(db.get('k', { consistent: false }))).toMatchObject({ value: 'old', behind: true });
    await cluster.finish(db.set('k', 'again'));
    expect((await cluster.finish(db.get('k'))).value).toBe('again');
  });

  test.for<[string, (db: Client) => Promise<unknown>]>([
    ['delete', (db) => db.delete('unseen')],
    ['deletePrefix', (db) => db.deletePrefix('unseen')],
    ['regional swap', (db) => db.swap('unseen', null, 'old', { scope: 'region' })],
    ['txn', (db) => db.txn({ then: [{ delete: 'unseen' }] })],
  ])(
    'so does a key that the client had never read before its %s, until another client writes it',
    async ([, remove]) => {
      const { cluster, db } = await failedOver(remove);
      await expect(cluster.finish(db.get('unseen'))).rejects.toMatchObject({ code: 'BEHIND' });
      await (await cluster.connect('us')).set('unseen', 'new');
      expect((await cluster.finish(db.get('unseen'))).value).toBe('new');
    },
  );

  test('so does a key that the client has seen disappear, and one that it has only renewed since', async () => {
    const { cluster, db } = await failedOver(async (its, other) => {
      await Promise.all([other.delete('other'), its.delete('k')]);
      await its.get('other');
    });
    await cluster.finish(db.expire('k', 60_000));
    for (const key of ['other', 'k'])
      await expect(cluster.finish(db.get(key))).rejects.toMatchObject({ code: 'BEHIND' });
  });

  test('so does a read of a created key, and of a set that has lost an element', async () => {
    const { cluster, db } = await failedOver((its) =>
      Promise.all([its.set('new', 'v'), its.setOf('s').remove('admin')]),
    );
    await expect(cluster.finish(db.get('new'))).rejects.toMatchObject({ code: 'BEHIND' });
    await expect(cluster.finish(db.setOf('s').has('admin'))).rejects.toMatchObject({ code: 'BEHIND' });
  });

  test('a key that has expired meanwhile is absent', async () => {
    const { cluster, db } = await failedOver((its) => its.set('new', 'v', { expiresInMs: 1_000 }));
    expect((await cluster.finish(db.get('new'))).value).toBeNull();
  });
});

test('a deletePrefix that fails over spares the writes that its client made after it', async () => {
  const { cluster, db } = await start({ regions: { eu: 1, us: 1, ap: 1 }, partitions: 1 });
  await db.set('k/old', 'v');
  await cluster.converged();
  // The wait for this region keeps the call open.
  cluster.stop('ap');
  const deleting = db.deletePrefix('k/');
  // The client handles the response to the set before that to the transaction.
  const writes = [db.txn({ then: [{ set: 'k/twice', value: 'first' }] }), db.set('k/twice', 'second')];
  await cluster.finish(Promise.all([...writes, db.set('k/new', 'v', { regions: 2 })]));
  cluster.stop('eu');
  await cluster.restart('ap');
  expect(await cluster.finish(deleting)).toMatchObject({ deleted: 1, region: expect.not.stringMatching('eu') });
  expect((await cluster.finish(db.list('k/'))).entries).toMatchObject([{ key: 'k/new' }, { value: 'second' }]);
});
