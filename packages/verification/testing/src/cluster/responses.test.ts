/* The types of the responses, and that real nodes return what those types promise. */
import { connect, type CallOptions, type ConnectOptions, type Response } from '@skerry/client';
import { afterAll, expect, expectTypeOf, test } from 'vitest';
import { startVirtualCluster } from './virtual-cluster.ts';

const cluster = await startVirtualCluster({ regions: { eu: 3, us: 1 }, latencyMs: 20 });
const db = await cluster.connect('eu', { failover: false, scope: 'region', timeoutMs: undefined });
afterAll(() => cluster.close());

const text = expect.any(String) as string;

test('a set has a version, and a read has a value and a version or neither', async () => {
  const written = await db.set('k', 'v', { lease: undefined, regions: undefined, signal: undefined });
  expectTypeOf(written).toExtend<{ valid: true; timeout: false; version: string; region: string }>();
  const read = await db.get('k', { consistent: undefined });
  if (read.value === null) expectTypeOf(read.version).toEqualTypeOf<null>();
  else expectTypeOf(read.version).toEqualTypeOf<string>();
  expect(read satisfies Response).toMatchObject({ value: 'v', version: written.version });
  expectTypeOf((await db.get('k', { as: 'bytes' })).value).toEqualTypeOf<Uint8Array | null>();
  const { value, version } = await db.counter('n').get();
  if (value !== null) expectTypeOf(version).toEqualTypeOf<string>();
  expect([value, version]).toEqual([null, null]);
  expectTypeOf((await db.setOf('s').has('a')).value).toEqualTypeOf<boolean>();
  expectTypeOf(await db.list('')).toExtend<{ timeout: false; region: string }>();
});

test('a swap is applied or refused, and a transaction is applied', async () => {
  const swapped = await db.swap('swap', 'v', null);
  expectTypeOf(swapped.outcome).toEqualTypeOf<'applied' | 'refused'>();
  if (swapped.outcome === 'applied') expectTypeOf(swapped.version).toEqualTypeOf<string>();
  expect(swapped).toMatchObject({ outcome: 'applied', version: text });
  const removed = await db.swap('swap', null, 'v');
  if (removed.outcome === 'applied') expectTypeOf(removed.version).toEqualTypeOf<null>();
  expect(removed).toMatchObject({ outcome: 'applied', version: null });
  const txn = await db.txn({ if: [{ key: 'swap', value: 'v' }], else: [{ read: 'n', type: 'counter' }] });
  expectTypeOf(txn.outcome).toEqualTypeOf<'applied'>();
  if (!txn.succeeded) expectTypeOf(txn.results[0].value).toEqualTypeOf<bigint | null>();
});

test('only a call that may have blocking: false can return a timeout', async () => {
  const unknown: CallOptions = {};
  expectTypeOf((await db.get('k', unknown)).timeout).toEqualTypeOf<boolean>();
  expectTypeOf((await db.get('k', { blocking: true })).timeout).toEqualTypeOf<false>();
  cluster.cut('eu');
  const late = await cluster.finish(db.swap('late', 'v', null, { blocking: false }));
  expectTypeOf(late.outcome).toEqualTypeOf<'applied' | 'refused' | 'notApplied' | 'undecided' | undefined>();
  const unconfirmed = await cluster.finish(db.set('late', 'v', { blocking: false, regions: 'all' }));
  if (unconfirmed.outcome === 'applied') expectTypeOf(unconfirmed).toExtend<{ version: string }>();
  expect(unconfirmed).toMatchObject({ outcome: 'applied', timeout: true, version: text });
  cluster.heal();
});

test('resolve returns the value of a refused swap as text, unless it is asked for bytes', async () => {
  const far = await cluster.connect('us', { region: 'eu', failover: false, scope: 'region' });
  const ticketOf = async (current: string | Uint8Array): Promise<string> => {
    await db.set('resolved', current);
    const abort = new AbortController();
    const swap = far.swap('resolved', 'new', 'old', { signal: abort.signal }).catch((error: unknown) => error);
    // The request is on its way by then.
    await cluster.advance(1);
    abort.abort();
    await cluster.advance(1_000);
    return ((await swap) as { ticket: string }).ticket;
  };
  const ticket = await ticketOf('other');
  expect(await cluster.finish(db.resolve(ticket))).toMatchObject({ outcome: 'refused', value: 'other' });
  const binary = await ticketOf(Uint8Array.of(0xff));
  const resolved = await cluster.finish(db.resolve(binary));
  expect(resolved.outcome).toBe('refused');
  expect(() => resolved.value).toThrow("as: 'bytes'");
  expect((await cluster.finish(db.resolve(binary, { as: 'bytes' }))).value).toEqual(Uint8Array.of(0xff));
});

test.for([{}, undefined, 'ws://127.0.0.1:7110'])('connect(%j) names the missing option', async (options) => {
  await expect(connect(options as ConnectOptions)).rejects.toThrow('connect() needs the option endpoints');
});
