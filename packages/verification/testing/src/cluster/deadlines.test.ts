/* The client's calls with deadlines, as an application uses them on real nodes. */
import type { Client } from '@skerry/client';
import { beforeAll, describe, expect, test } from 'vitest';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const hourMs = 3_600_000;
const hour = { expiresInMs: hourMs };
const local = { consistent: false };

/** Collects what a watch delivers until its client closes. */
function collect<T>(watch: AsyncIterable<T>): T[] {
  const items: T[] = [];
  void (async () => {
    for await (const item of watch) items.push(item);
  })().catch((error: unknown) => expect(error).toMatchObject({ code: 'CLOSED' }));
  return items;
}

describe('in one region', () => {
  let cluster: VirtualCluster;
  let db: Client;

  beforeAll(async () => {
    cluster = await startVirtualCluster({ partitions: 2 });
    db = await cluster.connect();
    return () => cluster.close();
  });

  test('every kind of write sets a deadline, and moving the clock past it hides the values immediately', async () => {
    const expiresAtMs = cluster.wallMs + hourMs;
    const writes = [
      await db.set('all/set', 'v', { expiresInMs: hourMs - 0.5 }),
      await db.set('all/local', 'v', { ...hour, ...local }),
      await db.swap('all/swap', 'v', null, { expiresAtMs }),
      await db.counter('all/counter').add(1, hour),
      await db.setOf('all/tags').add('a', hour),
      await db.flag('all/flag').enable(hour),
      await db.multi('all/multi').set('a', hour),
      await db.document('all/document').change((draft) => (draft['a'] = 1), hour),
      ...(await db.txn({ then: [{ set: 'all/txn', value: 'v', ...hour }] })).results,
    ];
    await cluster.converged();
    const expected = writes.map(() => ({ expiresAtMs }));
    expect(writes).toMatchObject(expected);
    expect((await db.list('all/')).entries).toMatchObject(expected);
    cluster.moveClock(hourMs);
    expect((await cluster.finish(db.get('all/set'), 100)).value).toBeNull();
    expect((await cluster.finish(db.list('all/'), 100)).entries).toEqual([]);
    expect((await db.list('all/', { withExpired: true })).entries).toMatchObject(writes.map(() => ({ expired: true })));
  });

  test('an update keeps the deadline, while null and a plain set remove it', async () => {
    const { expiresAtMs } = await db.counter('kept').add(1, hour);
    expect(await db.counter('kept').add(1)).toMatchObject({ value: 2n, expiresAtMs });
    expect(await db.counter('kept').add(1, { expiresInMs: null })).not.toHaveProperty('expiresAtMs');
    await db.set('replaced', 'a', hour);
    await db.set('replaced', 'b');
    expect(await db.get('replaced')).not.toHaveProperty('expiresAtMs');
  });

  test.for([true, false])(
    'expire changes only the deadline, and revives nothing (consistent: %s)',
    async (consistent) => {
      const key = `renewed/${consistent}`;
      await db.set(key, 'v');
      const expiresAtMs = cluster.wallMs + hourMs;
      expect(await db.expire(key, hourMs, { consistent })).toMatchObject({ valid: true, expiresAtMs });
      expect(await db.get(key, local)).toMatchObject({ value: 'v', expiresAtMs });
      await db.expire(key, null, { consistent });
      expect(await db.get(key, local)).not.toHaveProperty('expiresAtMs');
      await db.expireAt(key, new Date(cluster.wallMs - 1), { consistent });
      expect(await db.expire(key, hourMs, { consistent })).toMatchObject({ valid: false, outcome: 'refused' });
      const { value, behind } = await db.get(key, local);
      expect([value, behind]).toEqual([null, undefined]);
    },
  );

  test('an edit that changes nothing renews a document, and an expired document starts again', async () => {
    const cart = db.document('cart', { initial: { items: ['bag'] } });
    await cart.change(({ items }) => items.push('tea'), { expiresInMs: 1_000 });
    expect(await cart.change(() => {}, hour)).toMatchObject({
      value: { items: ['bag', 'tea'] },
      expiresAtMs: cluster.wallMs + hourMs,
    });
    cluster.moveClock(hourMs);
    await cluster.finish(cart.change(({ items }) => items.push('jam')));
    expect((await cart.get()).value).toEqual({ items: ['bag', 'jam'] });
  });

  describe.for([true, false])('an edit (consistent: %s)', (consistent) => {
    test.for(['expires', 'is deleted', 'is recreated'])(
      'fails without a trace if its document %s after the read',
      async (end) => {
        const key = `ended/${consistent}/${end}`;
        const list = db.document(key, { initial: { items: ['first'] } });
        await list.change(({ items }) => items.push('old'), hour);
        const other = await cluster.connect();
        // The edit disconnects its client, which delays the write until the document has ended.
        let onEdit: (reconnect: () => void) => void;
        const edited = new Promise<() => void>((resolve) => (onEdit = resolve));
        const late = list.change(
          ({ items }) => {
            items.push('late'.repeat(100));
            onEdit(cluster.disconnect(db));
          },
          { consistent },
        );
        const reconnect = await edited;
        if (end === 'is deleted') await other.delete(key);
        else cluster.moveClock(hourMs);
        if (end === 'is recreated')
          await cluster.finish(other.document(key, { initial: { items: ['first'] } }).change(() => {}));
        const before = await cluster.finish(other.list(key, { keysOnly: true }));
        reconnect();
        await expect(cluster.finish(late)).rejects.toMatchObject({ code: 'NOT_FOUND', definite: true });
        expect(await db.list(key, { keysOnly: true })).toEqual(before);

        await list.change(({ items }) => items.push('a'), { consistent });
        await list.change(({ items }) => items.push('b'), { consistent });
        await cluster.finish(list.compact());
        await list.change(({ items }) => items.push('c'), { consistent });
        expect((await list.get(local)).value).toEqual({ items: ['first', 'a', 'b', 'c'] });
      },
    );
  });

  test('watchers and the history see an expiry within a second after the clock has moved', async () => {
    const { expiresAtMs } = await db.set('watched', 'v', hour);
    const batches = collect(db.watch('watched', { cursor: '' }));
    await cluster.advance(2_000);
    cluster.moveClock(hourMs);
    await cluster.advance(1_000);
    const changes = [
      { value: 'v', expiresAtMs },
      { value: null, expired: true },
    ];
    expect(batches.flatMap(({ events }) => events)).toMatchObject(changes);
    expect((await db.history('watched')).entries.toReversed()).toMatchObject(changes);
  });

  test('a freeze refuses expire unless it has a bypass, and does not stop an expiry', async () => {
    await db.set('frozen/a', 'v');
    await cluster.finish(
      db.setChangeRule({ kind: 'freeze', name: 'sale', keys: ['frozen/**'], untilMs: cluster.wallMs + 2 * hourMs }),
    );
    for (const options of [{}, local])
      await expect(db.expire('frozen/a', 1, options)).rejects.toMatchObject({ code: 'FROZEN' });
    await db.expire('frozen/a', hourMs, { bypass: 'incident', message: 'temporary' });
    expect((await db.history('frozen/a')).entries[0]?.message).toBe('bypass "incident": temporary');
    cluster.moveClock(hourMs);
    expect((await cluster.finish(db.get('frozen/a'))).value).toBeNull();
    expect(await db.deletePrefix('frozen/', { bypass: 'cleanup' })).toMatchObject({ deleted: 0 });
    expect((await db.list('frozen/', { withExpired: true })).entries).toEqual([]);
  });
});

test('without a quorum, a client reads its expired sessions as missing, without waiting and without behind', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 2 } });
  const db = await cluster.connect();
  await db.set('committed', 'v', hour);
  await cluster.converged();
  cluster.stop(db.connection?.node === 'eu-1' ? 'eu-2' : 'eu-1');
  await cluster.finish(db.set('pending', 'v', { ...hour, ...local }));
  cluster.moveClock(hourMs);
  const { nowMs } = cluster;
  for (const key of ['committed', 'pending', 'pending']) {
    const { valid, value, behind } = await cluster.finish(db.get(key, local));
    expect([valid, value, behind, cluster.nowMs]).toEqual([true, null, undefined, nowMs]);
  }
});

describe('in two regions', () => {
  let cluster: VirtualCluster;
  let eu: Client;
  let us: Client;

  beforeAll(async () => {
    cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
    [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
    return () => cluster.close();
  });

  /** Lets keys with a deadline of one second expire in eu, while us is cut off and has extended them. */
  async function expireOnlyInEu(...keys: string[]): Promise<void> {
    await cluster.converged();
    cluster.cut('eu');
    for (const key of keys) expect((await us.expire(key, hourMs)).valid).toBe(true);
    await cluster.advance(1_500);
  }

  test('reads and watches follow a value that expires and returns', async () => {
    await eu.set('back/a', 'v', { expiresInMs: 1_000 });
    await eu.counter('back/n').add(2, { expiresInMs: 1_000 });
    const [whole, totals] = [collect(eu.watchWhole(['back/a'])), collect(eu.counter('back/n').watch())];
    await expireOnlyInEu('back/a', 'back/n');
    const hidden = await eu.get('back/a', local);
    cluster.heal();
    await cluster.converged();
    const returned = await eu.get('back/a', local);
    expect([hidden.value, hidden.behind, returned.value, returned.behind]).toEqual([null, undefined, 'v', undefined]);
    expect(totals).toMatchObject([{ value: 2n }, { value: null, expired: true }, { value: 2n }]);
    expect(whole.flatMap(({ events }) => events)).toMatchObject([
      {},
      { expired: true },
      { expiresAtMs: returned.expiresAtMs },
    ]);
  });

  test.for([{}, local, { regions: 2 }])(
    'deletePrefix with %o removes an expired value without counting it',
    async (options) => {
      await eu.set('logout/hidden', 'v', { expiresInMs: 1_000 });
      await eu.set('logout/visible', 'v');
      await expireOnlyInEu('logout/hidden');
      const deleting = eu.deletePrefix('logout/', options);
      await cluster.advance(100);
      cluster.heal();
      expect(await cluster.finish(deleting)).toMatchObject({ deleted: 1, timeout: false });
      await cluster.converged();
      for (const db of [eu, us]) expect((await db.list('logout/', { withExpired: true })).entries).toEqual([]);
    },
  );

  test('deletePrefix with regions removes a value that has expired before it arrives', async () => {
    cluster.cut('eu');
    await us.set('late/a', 'v', { expiresInMs: 50 });
    const deleting = eu.deletePrefix('late/', { regions: 2 });
    await cluster.advance(100);
    cluster.heal();
    expect(await cluster.finish(deleting)).toMatchObject({ deleted: 0, timeout: false });
    expect((await us.list('late/', { withExpired: true })).entries).toEqual([]);
  });

  test('expire with regions finds a value that only another region has, and waits for its confirmation', async () => {
    cluster.cut('eu');
    await us.set('far', 'v');
    const renewal = eu.expire('far', hourMs, { regions: 2 });
    await cluster.advance(100);
    cluster.heal();
    const { valid, replicatedTo, expiresAtMs } = await cluster.finish(renewal);
    expect([valid, replicatedTo]).toEqual([true, ['eu', 'us']]);
    expect(await us.get('far')).toMatchObject({ value: 'v', expiresAtMs });
  });
});

describe('in a region that has missed a renewal by a majority', () => {
  const majority = { regions: 'majority' } as const;
  const briefly = { expiresInMs: 1_000 };
  let cluster: VirtualCluster;
  let eu: Client;
  let ap: Client;

  beforeAll(async () => {
    cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 }, partitions: 2 });
    [eu, ap] = [await cluster.connect('eu'), await cluster.connect('ap')];
    return () => cluster.close();
  });

  async function missRenewal(key: string): Promise<void> {
    await cluster.converged();
    cluster.cut('ap');
    expect((await cluster.finish(eu.expire(key, hourMs, majority))).valid).toBe(true);
    await cluster.advance(1_500);
  }

  async function afterHealing<T>(call: Promise<T>): Promise<T> {
    call.catch(() => {});
    await cluster.advance(100);
    cluster.heal();
    await cluster.converged();
    return cluster.finish(call);
  }

  const createMap = (key: string) => eu.map(key).update({ a: 1, b: 2 }, briefly);
  const readMap = (key: string) => eu.map(key).get();
  type Step = (key: string) => Promise<unknown>;
  const updates: Record<string, [create: Step, update: Step, read: Step, value: unknown]> = {
    'an update of a map': [createMap, (key) => ap.map(key).update({ c: 3 }, majority), readMap, { a: 1, b: 2, c: 3 }],
    'a removal of a field': [createMap, (key) => ap.map(key).remove('a', majority), readMap, { b: 2 }],
    'a step of a transaction': [
      createMap,
      (key) => ap.txn({ then: [{ map: key, update: { b: 3 } }] }, majority),
      readMap,
      { a: 1, b: 3 },
    ],
    'an increment': [
      (key) => eu.counter(key).add(2, briefly),
      (key) => ap.counter(key).add(1, majority),
      (key) => eu.counter(key).get(),
      3n,
    ],
    'an addition to a set': [
      (key) => eu.setOf(key).add('a', briefly),
      (key) => ap.setOf(key).add('b', majority),
      (key) => eu.setOf(key).values(),
      ['a', 'b'],
    ],
    'enabling a flag': [
      (key) => eu.flag(key).enable(briefly),
      (key) => ap.flag(key).enable(majority),
      (key) => eu.flag(key).get(),
      true,
    ],
    'a write of a multi-value register': [
      (key) => eu.multi(key).set('a', briefly),
      (key) => ap.multi(key).set('b', majority),
      (key) =>
        eu
          .multi(key)
          .get()
          .then((read) => ({ ...read, value: read.values })),
      ['a', 'b'],
    ],
    'an edit of a document': [
      (key) => eu.document(key).save({ a: 1 }, briefly),
      (key) => ap.document(key).change((draft) => (draft['b'] = 2), majority),
      (key) => eu.document(key).get(),
      { a: 1, b: 2 },
    ],
  };

  test.for(Object.entries(updates))(
    '%s with a majority keeps the content and the deadline',
    async ([key, [create, update, read, value]]) => {
      await create(key);
      await missRenewal(key);
      await afterHealing(update(key));
      await cluster.converged();
      expect(await read(key)).toEqual(expect.objectContaining({ value, expiresAtMs: expect.any(Number) }));
    },
  );

  test('a plain set with a majority does not replace the map', async () => {
    await createMap('typed');
    await missRenewal('typed');
    await expect(afterHealing(ap.set('typed', 'v', majority))).rejects.toMatchObject({ code: 'WRONG_TYPE' });
  });

  test('an update that cannot read is not applied, and the writes that clear nothing commit without a read', async () => {
    await createMap('hidden');
    await eu.set('register', 'old', briefly);
    await eu.map('visible').update({ a: 1 }, hour);
    await missRenewal('hidden');
    const options = { ...majority, blocking: false, timeoutMs: 200 };
    const writes = ['hidden', 'visible', 'missing'].map((key) => ap.map(key).update({ c: 3 }, options));
    const responses = await cluster.finish(Promise.all([...writes, ap.set('register', 'new', options)]));
    expect(responses.map(({ outcome }) => outcome)).toEqual(['notApplied', 'applied', 'applied', 'applied']);
    cluster.heal();
    await cluster.converged();
    expect((await ap.map('hidden').get()).value).toEqual({ a: 1, b: 2 });
  });
});
