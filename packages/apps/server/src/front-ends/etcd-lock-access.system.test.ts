import { afterAll, beforeAll, expect, test } from 'vitest';
import { GrpcClient, type TestCall } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import { KeyServer } from '../testing/key-server.ts';
import { bootstrapToken, SecureRegion } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

const rules = [{ prefix: 'shop/', allow: ['read', 'write', 'watch'] }];
const admin = { token: bootstrapToken };
const invalidToken = { code: 16, message: 'etcdserver: invalid auth token' };

let provider: KeyServer;
let secure: SecureRegion;
let etcd: GrpcClient;

beforeAll(async () => {
  [provider, secure] = await Promise.all([KeyServer.start(), SecureRegion.start(['a'], { etcdPort: 0 })]);
  await secure.trust(provider, rules);
  etcd = new GrpcClient(secure.server.etcdUrl ?? '');
  await until('the history is on', async () => (await etcd.call('Put', { key: base64('k') }, admin)).code === 0);
});
afterAll(async () => {
  etcd.close();
  provider.stop();
  await secure.region.stop();
});

async function keysOf(name: string): Promise<string[]> {
  const { responses } = await etcd.call('Range', { key: base64(`${name}/`), range_end: base64(`${name}0`) }, admin);
  return ((responses[0]?.['kvs'] ?? []) as { key: string }[]).map(({ key }) => atob(key));
}

async function leases(): Promise<unknown> {
  return (await etcd.call('LeaseLeases', {}, admin)).responses[0]?.['leases'];
}

/** Calls `Lock`, and waits until the queue has one more key. With the lease 0, the node grants one. */
async function contend(name: string, lease: number, token: string): Promise<TestCall> {
  const before = (await keysOf(name)).length;
  if (lease !== 0) await etcd.call('LeaseGrant', { ID: lease, TTL: 600 }, { token });
  const call = etcd.open('Lock', { token }).send({ name: base64(name), lease });
  call.stream.end();
  await until('the key exists', async () => (await keysOf(name)).length > before);
  return call;
}

const revoke = (name: string): Promise<unknown> => secure.http(`DELETE /v1/access/tokens/${name}`);

test('a Lock call ends when its JWT expires, and the next contender gets the lock', async () => {
  await contend('shop/a', 0x11, bootstrapToken);
  const expiring = await contend('shop/a', 0x12, await provider.sign({ exp: Date.now() / 1_000 + 1.5 }));
  const next = await contend('shop/a', 0x13, await provider.sign());
  expect(await expiring.ended).toMatchObject(invalidToken);
  expect(await keysOf('shop/a')).toEqual(['shop/a/11', 'shop/a/13']);
  await etcd.call('Unlock', { key: base64('shop/a/11') }, admin);
  expect(await next.ended).toMatchObject({ code: 0 });
});

test('a Lock call whose token is revoked leaves neither its key nor the lease that it was given', async () => {
  await contend('shop/b', 0x21, bootstrapToken);
  const before = await leases();
  const call = await contend('shop/b', 0, await secure.token('revoked', rules));
  await revoke('revoked');
  expect(await call.ended).toMatchObject(invalidToken);
  expect([await keysOf('shop/b'), await leases()]).toEqual([['shop/b/21'], before]);
});

test('a Lock call whose role loses the prefix leaves no key', async () => {
  await contend('shop/c', 0x31, bootstrapToken);
  const call = await contend('shop/c', 0x32, await secure.token('narrowed', rules));
  await secure.http('PUT /v1/access/roles/narrowed', { body: { rules: [{ prefix: 'other/', allow: ['read'] }] } });
  expect(await call.ended).toMatchObject({ code: 7 });
  expect(await keysOf('shop/c')).toEqual(['shop/c/31']);
});

test('a Lock call on a forbidden name leaves no lease, and does not release the lock of another caller', async () => {
  await contend('billing/d', 0x41, bootstrapToken);
  const before = await leases();
  for (const lease of [0, 0x41]) {
    const request = { name: base64('billing/d'), lease };
    expect(await etcd.call('Lock', request, { token: await provider.sign() })).toMatchObject({ code: 7 });
  }
  expect([await keysOf('billing/d'), await leases()]).toEqual([['billing/d/41'], before]);
});

test('a Lock call whose token is revoked does not delete its key if another call with a valid token waits on the same lease', async () => {
  await contend('shop/e', 0x51, bootstrapToken);
  const first = await contend('shop/e', 0x52, await secure.token('replaced', rules));
  const second = etcd.open('Lock', admin).send({ name: base64('shop/e'), lease: 0x52 });
  second.stream.end();
  // This read follows the second call on the same connection.
  await keysOf('shop/e');
  await revoke('replaced');
  expect(await first.ended).toMatchObject(invalidToken);
  await etcd.call('Unlock', { key: base64('shop/e/51') }, admin);
  expect(await second.ended).toMatchObject({ code: 0 });
  expect(await keysOf('shop/e')).toEqual(['shop/e/52']);
});
