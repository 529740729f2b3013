/* The client's maps, as an application uses them on real nodes. */
import type { Client } from '@skerry/client';
import { beforeAll, expect, expectTypeOf, test } from 'vitest';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

interface User {
  name: string;
  plan: string;
  coupon: { code: string; uses?: number | undefined };
}

let cluster: VirtualCluster;
let eu: Client;
let us: Client;

beforeAll(async () => {
  cluster = await startVirtualCluster({ regions: { eu: 3, us: 1 } });
  [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  return () => cluster.close();
});

async function whilePartitioned(write: () => Promise<unknown>): Promise<void> {
  await cluster.converged();
  cluster.cut('eu', 'us');
  await cluster.finish(write());
  cluster.heal();
  await cluster.converged();
}

test('an update replaces the values of its own fields, and a watch follows each write', async () => {
  const user = eu.map<User>('user/1');
  const watch = user.watch();
  const next = async (): Promise<unknown> => (await cluster.finish(watch.next())).value?.value;
  expect(await next()).toBeNull();
  await user.update({ name: 'Ana', coupon: { code: 'A', uses: 1 } });
  expect(await next()).toEqual({ name: 'Ana', coupon: { code: 'A', uses: 1 } });
  await user.update({ plan: 'pro', coupon: { code: 'B', uses: undefined } });
  expect(await next()).toEqual({ name: 'Ana', plan: 'pro', coupon: { code: 'B' } });
  await user.remove('coupon');
  const { value } = await user.get();
  expectTypeOf(value).toEqualTypeOf<Partial<User> | null>();
  expect([value, await next()]).toEqual([{ name: 'Ana', plan: 'pro' }, value]);
  await user.remove(['plan', 'name', 'plan']);
  expect(await next()).toEqual({});
  await eu.delete('user/1');
  expect(await next()).toBeNull();
  await watch.return();
});

test('any text is a field name, and a listing shows the map in its view', async () => {
  const text = '{"":1,"__proto__":{"admin":true},"a/b":null,"constructor":"\\ud800","toJSON":2,"é":[]}';
  await eu.map('names').update(JSON.parse(text) as Record<string, never>);
  const { value } = await eu.map('names').get();
  expect([JSON.stringify(value), Object.getPrototypeOf(value)]).toEqual([text, Object.prototype]);
  const [entry] = (await eu.list('names')).entries;
  expect(JSON.stringify(entry?.view)).toBe(`{"type":"map","map":${text}}`);
  await eu.map('names').remove('__proto__');
  expect(Object.keys((await eu.map('names').get()).value ?? {})).not.toContain('__proto__');
  await expect(eu.get('names')).rejects.toMatchObject({ code: 'WRONG_TYPE', details: { type: 'map' } });
});

test('a write or a step of another type is refused with the name of the key', async () => {
  await eu.map('typed').update({ a: 1 });
  for (const consistent of [true, false])
    await expect(eu.set('typed', 'x', { consistent })).rejects.toThrow('the key "typed" is a map');
  await expect(eu.txn({ then: [{ get: 'absent' }, { get: 'typed' }] })).rejects.toThrow(
    /the key "typed" is a map.*\{ read: key, type: 'map' \}/,
  );
});

test('a value that JSON would drop or change is refused, with the name of its field', async () => {
  const cycle: Record<string, unknown> = {};
  cycle['self'] = cycle;
  const deep: unknown = JSON.parse(`${'['.repeat(100)}${']'.repeat(100)}`);
  const map = eu.map<Record<string, unknown>>('refused');
  for (const bad of [Number.NaN, 1n, new Map(), Uint8Array.of(1), () => {}, [undefined], { at: Infinity }, deep])
    await expect(map.update({ good: 1, bad })).rejects.toThrow(/^the field "bad": /);
  await expect(map.update({ cycle })).rejects.toThrow(TypeError);
  await expect(map.update([] as never)).rejects.toThrow('fields: expected an object, got an Array');
  await expect(map.remove('\ud800')).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect((await map.get()).value).toBeNull();
  await map.update({ deepest: (deep as unknown[])[0], absent: undefined });
  expect(Object.keys((await map.get()).value ?? {})).toEqual(['deepest']);
});

test('I12: both regions keep their own fields, and record the loser of a shared field with its name', async () => {
  await whilePartitioned(async () => {
    await eu.map<User>('user/2').update({ name: 'Ana', plan: 'free' });
    cluster.moveClock(10);
    await us.map<User>('user/2').update({ plan: 'pro' });
  });
  const conflict = {
    field: 'plan',
    loser: { map: { plan: 'free' } },
    loserRegion: 'eu',
    winner: { type: 'map', map: { plan: 'pro' } },
    winnerRegion: 'us',
  };
  for (const [db, reason] of [
    [eu, 'overwrote'],
    [us, 'superseded'],
  ] as const) {
    expect((await db.map('user/2').get()).value).toEqual({ name: 'Ana', plan: 'pro' });
    expect((await db.conflicts('user/2')).entries).toMatchObject([{ ...conflict, reason }]);
  }
});

test('I33: a map that a merge has made too large can be read and reduced, but not enlarged', async () => {
  const large = 'x'.repeat(300_000);
  await whilePartitioned(() =>
    Promise.all([eu.map('big').update({ a: large, n: 1 }), us.map('big').update({ b: large })]),
  );
  const map = eu.map('big');
  expect((await cluster.finish(map.get())).value).toEqual({ a: large, b: large, n: 1 });
  for (const consistent of [true, false])
    await expect(map.update({ c: 1 }, { consistent })).rejects.toMatchObject({ code: 'LIMIT_EXCEEDED' });
  await map.remove('n');
  await map.remove('a', { consistent: false });
  await cluster.finish(map.update({ c: 1 }));
  expect((await cluster.finish(map.get())).value).toEqual({ b: large, c: 1 });
});

test('I34: an update keeps the deadline, and starts from nothing once it has passed', async () => {
  const cart = eu.map('cart');
  const { expiresAtMs } = await cart.update({ tea: 1 }, { expiresInMs: 60_000 });
  await cart.update({ milk: 2 });
  expect(await cart.get()).toMatchObject({ value: { tea: 1, milk: 2 }, expiresAtMs: expiresAtMs ?? 'a deadline' });
  await cluster.converged();
  cluster.moveClock(60_000);
  expect((await cluster.finish(cart.get())).value).toBeNull();
  await cluster.finish(cart.update({ rice: 3 }));
  await cluster.converged();
  const { value, expiresAtMs: left } = await us.map('cart').get();
  expect([value, left]).toEqual([{ rice: 3 }, undefined]);
});

test('a write without a quorum is superseded only if all of its fields lose', async () => {
  for (const node of ['eu-2', 'eu-3']) cluster.stop(node);
  await cluster.advance(4_000);
  const local = { consistent: false };
  const partly = await cluster.finish(eu.map('partly').update({ a: 1, b: 1 }, local));
  const wholly = await cluster.finish(eu.map('wholly').update({ a: 1 }, local));
  expect((await eu.map('partly').get(local)).value).toEqual({ a: 1, b: 1 });
  cluster.stop('eu-1');
  await cluster.advance(1_000);
  for (const key of ['partly', 'wholly']) await us.map(key).update({ a: 2 });
  await Promise.all(['eu-2', 'eu-3'].map((node) => cluster.restart(node)));
  await cluster.converged();
  await cluster.restart('eu-1');
  const stateOf = async ({ receipt = '' }): Promise<string> => (await cluster.finish(eu.receipt(receipt).wait())).state;
  expect([await stateOf(partly), await stateOf(wholly)]).toEqual(['merged', 'superseded']);
  await cluster.converged();
  expect((await us.map('partly').get()).value).toEqual({ a: 2, b: 1 });
});
