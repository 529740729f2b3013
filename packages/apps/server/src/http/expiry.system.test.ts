import { httpKeyResponseSchema, httpListResponseSchema, type HttpChange } from '@skerry/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { HttpRegion, type CallOptions } from '../testing/http-region.ts';
import { bootstrapToken } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

let region: HttpRegion;
beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2 });
  await region.untilFinalized();
});
afterAll(() => region.stop());

const later = 'expiresAt=2100-01-01T00:00Z';
const laterMs = Date.UTC(2100, 0);
const past = 'expiresAt=2020-01-01T00:00Z';
const text = { body: 'v' };
const swap = { body: { newValue: 'v', oldValue: null } };
const ifAbsent = { headers: { 'if-none-match': '*' } };

function patch(body: object, headers: Record<string, string> = {}): CallOptions {
  return { body, headers: { 'content-type': 'application/merge-patch+json', ...headers } };
}

async function deadlineOf(request: string, options?: CallOptions): Promise<number | undefined> {
  return httpKeyResponseSchema.parse((await region.call(request, options)).body).expiresAtMs;
}

async function listed(prefix: string): Promise<unknown[]> {
  const { entries } = httpListResponseSchema.parse((await region.call(`GET /v1/kv?prefix=${prefix}`)).body);
  return entries.map(({ expiresAtMs }) => expiresAtMs);
}

async function storedKeys(prefix: string): Promise<string[]> {
  return (await region.secure.connect(bootstrapToken)).storedKeys(prefix);
}

test.each<[string, CallOptions]>([
  ['PUT /v1/kv/w1', text],
  ['PUT /v1/kv/w2', { ...text, ...ifAbsent }],
  ['POST /v1/kv/w3/swap', swap],
  ['POST /v1/kv/w4/swap', { ...swap, ...ifAbsent }],
  ['POST /v1/counter/w5', { body: { add: 1 } }],
  ['POST /v1/set/w6', { body: { add: 'v' } }],
  ['PUT /v1/flag/w7', { body: { enabled: true } }],
  ['PUT /v1/multi/w8', { body: { value: 'v', context: null } }],
  ['PATCH /v1/doc/w9', patch({ a: 1 })],
])('%s stores and returns a deadline', async (request, options) => {
  expect(await deadlineOf(`${request}?${later}`, options)).toBe(laterMs);
  expect(await listed(request.split('/')[3] ?? '')).toEqual([laterMs]);
});

test('each step of a transaction has its own deadline', async () => {
  const then = [
    { set: 't1', value: 'v', expiresAtMs: laterMs },
    { set: 't2', value: 'v', expiresInMs: 60_000 },
    { set: 't3', value: 'v', expiresInMs: null },
  ];
  const { body } = await region.call('POST /v1/txn', { body: { then } });
  expect(await listed('t')).toEqual([laterMs, expect.any(Number), undefined]);
  expect(body['results']).toMatchObject([{ expiresAtMs: laterMs }, { expiresAtMs: expect.any(Number) }, {}]);
});

test('a retry keeps the first deadline, and another duration is another write', async () => {
  const options = { ...text, headers: { 'idempotency-key': 'once' } };
  const startMs = Date.now();
  const first = await deadlineOf('PUT /v1/kv/retry?expiresIn=1h30m', options);
  expect(first).toBeGreaterThan(startMs + 5_399_000);
  expect(first).toBeLessThan(Date.now() + 5_401_000);
  expect(await deadlineOf('PUT /v1/kv/retry?expiresIn=1h30m', options)).toBe(first);
  expect((await region.call('PUT /v1/kv/retry?expiresIn=2h', options)).status).toBe(422);
  expect(await listed('retry')).toEqual([first]);
});

test('a patch keeps the deadline unless it gives one, even if it changes nothing else', async () => {
  await region.call(`PATCH /v1/doc/cart?${later}`, patch({ a: 1 }));
  expect(await deadlineOf('PATCH /v1/doc/cart', patch({ b: 1 }))).toBe(laterMs);
  expect(await deadlineOf('PATCH /v1/doc/cart', patch({}))).toBe(laterMs);
  const once = patch({ c: 1 }, { 'idempotency-key': 'once' });
  const first = await deadlineOf('PATCH /v1/doc/cart?expiresIn=1h', once);
  expect(await deadlineOf('PATCH /v1/doc/cart?expiresIn=1h', once)).toBe(first);
  await region.call('PATCH /v1/doc/cart?expiresIn=never', patch({}));
  expect(await listed('cart')).toEqual([undefined]);
});

test('a patch of an expired document starts from nothing', async () => {
  await region.call('PATCH /v1/doc/old', patch({ a: 1 }));
  expect((await region.call('GET /v1/doc/old?raw')).body).toEqual({ a: 1 });
  await region.call(`POST /v1/kv/old/expire?${past}`);
  expect((await region.call('GET /v1/doc/old?raw')).status).toBe(404);
  await region.call('PATCH /v1/doc/old', patch({ b: 1 }));
  expect((await region.call('GET /v1/doc/old?raw')).body).toEqual({ b: 1 });
});

test('a new deadline and an expiry each invalidate the ETag, and are in the history', async () => {
  await region.call('PUT /v1/kv/session', { body: '{}' });
  let etag = '';
  const revalidate = async (): Promise<unknown[]> => {
    const { status, headers } = await region.call('GET /v1/kv/session?raw', { headers: { 'if-none-match': etag } });
    etag = headers.get('etag') ?? etag;
    return [status, headers.get('skerry-expires-at-ms')];
  };
  expect(await revalidate()).toEqual([200, null]);
  await region.call(`POST /v1/kv/session/expire?${later}&message=renewed`);
  expect([await revalidate(), await revalidate()]).toEqual([
    [200, `${laterMs}`],
    [304, `${laterMs}`],
  ]);
  await region.call('POST /v1/kv/session/expire?expiresIn=50ms');
  await until('the expiry', async () => (await region.call('GET /v1/history/session')).text.includes('"expired":true'));
  expect(await revalidate()).toEqual([404, null]);
  expect((await region.call('POST /v1/kv/session/expire?expiresIn=1h')).status).toBe(409);
  const entries = (await region.call('GET /v1/history/session')).body['entries'] as HttpChange[];
  expect(entries.at(-2)).toMatchObject({ expiresAtMs: laterMs, message: 'renewed' });
  expect(await deadlineOf(`GET /v1/kv/session?revision=${entries.at(-2)?.revision}`)).toBe(laterMs);
});

test.each<[string, CallOptions, object]>([
  ['DELETE /v1/kv/hidden', {}, { status: 200 }],
  ['DELETE /v1/kv/hidden', { headers: { 'if-match': '*' } }, { status: 412 }],
  ['DELETE /v1/kv?prefix=hid', {}, { body: { deleted: 0 } }],
])('%s with %j removes an expired value', async (request, options, response) => {
  await region.call(`PUT /v1/kv/hidden?${past}`, text);
  expect(await storedKeys('hidden')).toEqual(['hidden']);
  expect(await region.call(request, options)).toMatchObject(response);
  expect(await storedKeys('hidden')).toEqual([]);
});

test.each<[string, CallOptions, string]>([
  ['PUT /v1/kv/no?expiresIn=3600', text, 'with a unit'],
  ['PUT /v1/kv/no?expiresIn=0s', text, 'from 1ms'],
  ['PUT /v1/kv/no?expiresAt=4102444800', text, 'not seconds'],
  ['PUT /v1/kv/no?expiresAt=202712240900', text, 'such as 2027-12-24T09:00:00Z'],
  ['PUT /v1/kv/no?expiresAt=20271224090000', text, 'such as 2027-12-24T09:00:00Z'],
  ['PUT /v1/kv/no?expiresIn=1798901674s', text, 'use expiresAt'],
  ['POST /v1/txn', { body: { then: [{ map: 'no', update: { a: 1 }, expiresAtMs: 1_900_000_000 }] } }, 'in seconds'],
  [`PUT /v1/kv/no?expiresIn=1h&${later}`, text, 'combined with expiresAt'],
  ['PUT /v1/kv/no?expiresIn=1h&ttl=1h', text, 'combined with ttl'],
  ['POST /v1/kv/no/expire', {}, 'is required'],
  ['POST /v1/kv/no/expire?expiresIn=1h', ifAbsent, 'If-None-Match'],
  ['POST /v1/kv/no/swap?expiresIn=1h', { body: { newValue: null, oldValue: null }, ...ifAbsent }, 'deletes the key'],
  ['POST /v1/bounded/no?expiresIn=1h', { body: { add: 1 } }, 'bounded counter'],
  ['POST /v1/txn?expiresIn=1h', { body: { then: [{ set: 'no', value: 'v' }] } }, 'unknown query parameter'],
  ['POST /v1/txn', { body: { then: [{ set: 'no', value: 'v', expiresInMs: 1, expiresAtMs: 1 }] } }, 'combined'],
  ['POST /v1/txn', { body: { then: [{ set: 'no', value: 'v', expiresInMs: 1_798_901_674_000 }] } }, 'use expiresAtMs'],
  ['POST /v1/counter/no', { body: { add: 1, expiresInMs: 5 } }, '?expiresIn='],
  ['POST /v1/set/no', { body: { add: 'v', expiresInMs: 5 } }, '?expiresIn='],
  ['POST /v1/access/tokens?expiresIn=1h', { body: { name: 'no', roles: [] } }, 'only keys'],
])('%s is refused', async (request, options, detail) => {
  expect(await region.call(request, options)).toMatchObject({
    status: 400,
    body: { detail: expect.stringContaining(detail) },
  });
  expect(await listed('no')).toEqual([]);
});

test.each(['expire', 'swap'])('methods other than POST take /%s as the end of the key', async (action) => {
  const path = `/v1/kv/named/${action}`;
  await region.call(`PUT ${path}?${later}`, text);
  expect(await deadlineOf(`GET ${path}`)).toBe(laterMs);
  expect(await deadlineOf(`GET /v1/kv/named%2F${action}`)).toBe(laterMs);
  await region.call(`DELETE ${path}`);
  expect(await listed('named')).toEqual([]);
});
