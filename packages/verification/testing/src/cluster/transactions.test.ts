/* Transactions over all data types, as an application runs them on real nodes. */
import {
  notText,
  type Client,
  type Committed,
  type Left,
  type Txn,
  type TxnAction,
  type TxnResponse,
  type TxnStep,
} from '@skerry/client';
import { beforeAll, describe, expect, expectTypeOf, onTestFinished, test } from 'vitest';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

function sell(db: Client, order: number, amount: number) {
  return db.txn({
    if: [{ key: `order/${order}`, value: null }],
    then: [
      { boundedCounter: 'stock/tea', take: amount },
      { counter: 'sold/tea', add: amount },
      { map: 'customer/7', update: { lastOrder: order } },
      { set: `order/${order}`, value: 'paid', expiresInMs: 86_400_000 },
    ],
    else: [{ read: 'sold/tea', type: 'counter' }],
  });
}

describe('in one region', () => {
  let cluster: VirtualCluster;
  let db: Client;

  beforeAll(async () => {
    cluster = await startVirtualCluster({ partitions: 3 });
    db = await cluster.connect();
    return () => cluster.close();
  });

  test('a sale returns typed results, and runs else if its condition fails or its share is short', async () => {
    await db.boundedCounter('stock/tea').add(3);
    const sale = await sell(db, 9, 2);
    if (!sale.succeeded) throw new Error('the sale has failed');
    const [stock, sold, , order] = sale.results;
    expectTypeOf([stock.value, sold.value] as const).toEqualTypeOf<readonly [Left | null, bigint | null]>();
    expect([stock.value?.here, sold.value, sale.short]).toEqual([1n, 2n, []]);
    expect(order.expiresAtMs).toBe(cluster.wallMs + 86_400_000);
    expect(await sell(db, 9, 1)).toMatchObject({ valid: true, succeeded: false, short: [], results: [{ value: 2n }] });
    expect(await sell(db, 10, 2)).toMatchObject({ valid: true, succeeded: false, short: ['stock/tea'] });
    expect((await db.map('customer/7').get()).value).toEqual({ lastOrder: 9 });
  });

  test('every kind of step sees the earlier ones', async () => {
    await db.document('doc').change((draft) => (draft['a'] = 1));
    const { context } = await db.multi('multi').set('old');
    const updates: TxnStep[] = [
      { counter: 'counter', add: 5n },
      { counter: 'counter', reset: true },
      { counter: 'counter', add: -1 },
      { boundedCounter: 'bounded', add: 4 },
      { setOf: 'set', add: 'a' },
      { setOf: 'set', add: 'b' },
      { setOf: 'set', remove: 'a' },
      { setOf: 'binary', add: Uint8Array.of(255) },
      { flag: 'flag', enabled: true },
      { flag: 'flag', enabled: false },
      { multi: 'multi', value: 'new', context },
      { map: 'map', update: { a: 1, b: [2] } },
      { map: 'map', remove: 'a' },
      { set: 'register', value: 'text' },
    ];
    const reads = [
      { read: 'counter', type: 'counter' },
      { read: 'bounded', type: 'boundedCounter' },
      { read: 'set', type: 'set' },
      { read: 'flag', type: 'flag' },
      { read: 'multi', type: 'multiRegister' },
      { read: 'map', type: 'map' },
      { read: 'register', type: 'register' },
      { read: 'missing', type: 'map' },
    ] as const;
    const { results } = await db
      .txn()
      .then(...updates, ...reads)
      .commit();
    expect(results.slice(updates.length).map(({ value }) => value)).toEqual([
      -1n,
      { here: 4n, total: 4n, regions: [{ region: 'local', left: 4n }] },
      ['b'],
      false,
      { values: ['new'], context: expect.any(String) },
      { b: [2] },
      'text',
      null,
    ]);
    const [document, binary] = (
      await db.txn({
        then: [
          { read: 'doc', type: 'document' },
          { read: 'binary', type: 'set' },
        ],
      })
    ).results;
    expect(await document?.value?.read()).toEqual({ a: 1 });
    expect(notText(binary?.view)).toEqual({ type: 'set', elements: [Uint8Array.of(255)] });
  });

  test('an update keeps the deadline, unless it gives one', async () => {
    const deadlineAfter = async (expiry: { expiresInMs?: number | null }): Promise<number | undefined> =>
      (await db.txn({ then: [{ counter: 'rate', add: 1, ...expiry }] })).results[0]?.expiresAtMs;
    const deadlines = [await deadlineAfter({ expiresInMs: 5_000 }), await deadlineAfter({})];
    expect(deadlines).toEqual([cluster.wallMs + 5_000, cluster.wallMs + 5_000]);
    expect(await deadlineAfter({ expiresInMs: null })).toBeUndefined();
  });

  test.each<[object | null, string]>([
    [{ counter: 'k' }, '{ counter: "k" }: it needs "add" or "reset"; to read the key, use { read: key, type }'],
    [{ counter: 'k', add: 0.5 }, '{ counter: "k" }: the amount must be an integer'],
    [{ counter: 'k', reset: false }, 'reset: expected true'],
    [{ flag: 'k', enabled: 'false' }, 'enabled: expected a boolean'],
    [{ map: 'k', update: {}, remove: 'a' }, 'it has both "update" and "remove"'],
    [{ map: 'k', update: { a: Number.NaN } }, '{ map: "k" }: the field "a"'],
    [{ read: 'k', type: 'toString' }, 'type: expected one of register,'],
    [{ set: 'k', add: 'a' }, 'use { setOf: key, add: element }'],
    [{ document: 'k', change: {} }, 'cannot update a document'],
    [{ boundedCounter: 'k', add: 1, expiresInMs: 1_000 }, 'deadline'],
    [{ increment: 'k' }, 'must have its key in one of the fields get, delete, set, read, counter,'],
    [null, 'expected an object, got null'],
  ])('the step %j fails its whole transaction', async (step, message) => {
    await expect(db.txn({ then: [{ counter: 'untouched', add: 1 }, step as TxnStep] })).rejects.toThrow(message);
    expect((await db.counter('untouched').get()).value).toBeNull();
  });

  test('an unknown field of a step is refused', async () => {
    await expect(db.txn({ then: [{ counter: 'c', add: 1, ttlMs: 5 }] })).rejects.toThrow(/"ttlMs".*"expiresInMs"/);
  });

  test('a transaction without typed steps has only the types and the response of registers', async () => {
    const response = await db.txn({ then: [{ get: 'none' }] });
    expectTypeOf(response).toEqualTypeOf<Committed<TxnResponse>>();
    expectTypeOf(await db.txn().then({ get: 'none' }).commit()).toEqualTypeOf<Committed<TxnResponse>>();
    expectTypeOf<Parameters<Client['txn']>[0]>().toEqualTypeOf<Txn>();
    expectTypeOf<ReturnType<Client['txn']>>().resolves.toExtend<TxnResponse>();
    expectTypeOf<Exclude<TxnAction, { get: string } | { set: string } | { delete: string }>>().toBeNever();
    expect(Object.keys(response)).not.toContain('short');
    expect((await db.txn({ then: [{ get: 'none' }] as TxnStep[] })).short).toEqual([]);
  });
});

test('a session reads its sale in another region, or is told that the region is behind', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 }, partitions: 2 });
  onTestFinished(() => cluster.close());
  const eu = await cluster.connect('eu', { scope: 'region' });
  await eu.boundedCounter('stock/tea').add(10);
  await cluster.converged();
  cluster.cut('eu', 'us');
  await cluster.finish(sell(eu, 1, 1), 5_000);
  const us = await cluster.connect('us', { token: eu.token() });
  const read = () => cluster.finish(us.txn({ then: [{ read: 'sold/tea', type: 'counter' }] }), 5_000);
  expect(await read()).toMatchObject({ behind: true, results: [{ value: null }] });
  cluster.heal();
  await cluster.converged();
  const caughtUp = await read();
  expect([caughtUp.behind, caughtUp.results[0]?.value]).toEqual([undefined, 1n]);
});

test('the ticket of an undecided sale reports the branch that ran', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 2 } });
  onTestFinished(() => cluster.close());
  const db = await cluster.connect();
  await db.boundedCounter('stock/tea').add(1);
  const outcomes = [];
  for (const _ of [1, 2]) {
    const { partitions } = await db.status();
    const follower = partitions[0]?.leader === 'eu-1' ? 'eu-2' : 'eu-1';
    cluster.stop(follower);
    const sale = db.txn({ then: [{ boundedCounter: 'stock/tea', take: 1 }] }, { blocking: false, timeoutMs: 200 });
    const { ticket } = await cluster.finish(sale);
    await cluster.restart(follower);
    outcomes.push(await cluster.finish(db.resolve(ticket!)));
  }
  expect(outcomes).toMatchObject([
    { outcome: 'applied', succeeded: true },
    { outcome: 'applied', succeeded: false, short: ['stock/tea'] },
  ]);
});
