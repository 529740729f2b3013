import {
  httpDocumentResponseSchema,
  httpKeyResponseSchema,
  parseReceipt,
  type HttpKeyResponse,
} from '@skerry/protocol';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { TestRegion } from '../testing/region.ts';

/** Tests values of all types on real nodes, over HTTP. */
let region: TestRegion;
beforeAll(async () => {
  region = await TestRegion.start(['a', 'b', 'c']);
  await region.untilLeader();
}, 30_000);
afterAll(() => region.stop());
afterEach(() => expect(region.fatals).toEqual([]));

interface Called {
  readonly status: number;
  readonly body: HttpKeyResponse;
  readonly code: unknown;
}

async function call(
  node: string,
  path: string,
  options: { method?: string; body?: object; session?: string } = {},
): Promise<Called> {
  const { method = 'GET', body, session } = options;
  const url = region.node(node).server?.clientUrl.replace('ws:', 'http:') ?? '';
  const response = await fetch(`${url}/v1/${path}`, {
    method,
    headers: {
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...(session === undefined ? {} : { 'skerry-session': session }),
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const json = (await response.json()) as HttpKeyResponse & { code?: unknown };
  if (response.ok) (path.startsWith('doc/') ? httpDocumentResponseSchema : httpKeyResponseSchema).parse(json);
  return {
    status: response.status,
    body: json,
    code: json.code,
  };
}

const view = async (node: string, path: string) => (await call(node, path)).body.view;
const post = (node: string, path: string, body: object) => call(node, path, { method: 'POST', body });
const put = (node: string, path: string, body: object) => call(node, path, { method: 'PUT', body });

test('a counter sums the additions made at all nodes', async () => {
  await post('a', 'counter/n', { add: 5 });
  expect((await post('b', 'counter/n', { add: -2 })).body).toMatchObject({
    outcome: 'applied',
    view: { type: 'counter', total: '3' },
  });
  expect(await view('c', 'counter/n')).toEqual({ type: 'counter', total: '3' });
  expect((await post('c', 'counter/n', { reset: true })).body.view).toEqual({ type: 'counter', total: '0' });
});

test('a bounded counter refuses to go below zero, with 409 and the remaining amount', async () => {
  expect((await post('a', 'bounded/stock', { add: 5 })).body).toMatchObject({ outcome: 'applied' });
  expect((await post('b', 'bounded/stock', { take: 4 })).body.view).toMatchObject({
    type: 'boundedCounter',
    total: '1',
  });
  const { status, body } = await post('c', 'bounded/stock', { take: 2 });
  expect([status, body.outcome, body.view]).toMatchObject([409, 'refused', { total: '1' }]);
  expect((await post('c', 'bounded/stock?consistent=false', { take: 1 })).code).toBe('BAD_REQUEST');
});

test('a set contains the elements that were added and not removed', async () => {
  for (const add of ['x', 'y', 'z']) await post('a', 'set/s', { add });
  expect((await post('b', 'set/s', { remove: 'y' })).body).not.toHaveProperty('view');
  expect(await view('c', 'set/s')).toEqual({ type: 'set', elements: ['x', 'z'] });
});

test('a flag has the value that was last set', async () => {
  for (const enabled of [true, false]) {
    await put('a', 'flag/f', { enabled });
    expect(await view('b', 'flag/f')).toEqual({ type: 'flag', enabled });
  }
});

test('a multi-value register keeps all writes without a context until a write with their context replaces them', async () => {
  await put('a', 'multi/m', { value: 'x', context: null });
  await put('b', 'multi/m', { value: 'y', context: null });
  const both = await view('c', 'multi/m');
  if (both?.type !== 'multiRegister') throw new Error('no values');
  expect(both.values.toSorted()).toEqual(['x', 'y']);
  await put('a', 'multi/m', { value: 'z', context: both.context });
  expect(await view('b', 'multi/m')).toMatchObject({ values: ['z'] });
});

test('a document keeps its chunks until a compaction replaces them', async () => {
  const chunk = (text: string) => Buffer.from(text).toString('base64');
  expect((await post('a', 'doc/d', { change: chunk('one'), operations: 2 })).body).not.toHaveProperty('view');
  await post('b', 'doc/d', { change: chunk('two'), operations: 3 });
  const two = await view('c', 'doc/d');
  expect(two).toMatchObject({ type: 'document', chunks: [chunk('one'), chunk('two')], operations: 5 });
  if (two?.type !== 'document') throw new Error('no document');
  await post('a', 'doc/d', { compact: chunk('both'), operations: 4, context: two.context });
  expect(await view('b', 'doc/d')).toMatchObject({ chunks: [chunk('both')], operations: 4 });
});

test('a key has one type until it is deleted', async () => {
  await post('a', 'counter/one', { add: 1 });
  for (const [path, body] of [
    ['set/one', { add: 'x' }],
    ['doc/one', { change: '', operations: 0 }],
  ] as const) {
    expect(await post('b', path, body), path).toMatchObject({ status: 409, code: 'WRONG_TYPE' });
    expect(await call('b', path), path).toMatchObject({ status: 409, code: 'WRONG_TYPE' });
  }
  expect(await call('b', 'kv/one')).toMatchObject({ status: 409, code: 'WRONG_TYPE' });
  expect((await call('b', 'kv/one', { method: 'DELETE' })).status).toBe(200);
  expect((await post('b', 'set/one', { add: 'x' })).status).toBe(200);
});

test('a listing shows the view of every value type', async () => {
  await post('a', 'counter/list/counter', { add: 1 });
  await post('a', 'set/list/set', { add: 'x' });
  await put('a', 'flag/list/flag', { enabled: true });
  await put('a', 'multi/list/multi', { value: 'x', context: null });
  await region.set('a', 'list/register', 'v');
  const url = region.node('b').server?.clientUrl.replace('ws:', 'http:') ?? '';
  const { entries } = (await (await fetch(`${url}/v1/kv?prefix=list/`)).json()) as {
    entries: { key: string; value: string | null; view?: { type: string } }[];
  };
  expect(entries.map(({ key, value, view: shown }) => [key, value ?? shown?.type])).toEqual([
    ['list/counter', 'counter'],
    ['list/flag', 'flag'],
    ['list/multi', 'multiRegister'],
    ['list/register', 'v'],
    ['list/set', 'set'],
  ]);
});

test('a quorum-less addition has a receipt and counts once when it is promoted', async () => {
  const accepted = await post('a', 'counter/q?consistent=false', { add: 7 });
  const receipt = accepted.body.receipt ?? '';
  expect([accepted.status, receipt]).toEqual([202, expect.stringMatching(/^\/v1\/receipts\//)]);
  expect(parseReceipt(decodeURIComponent(receipt.slice('/v1/receipts/'.length)))).toMatchObject({
    region: 'region-1',
    partition: 0,
  });
  const url = region.node('a').server?.clientUrl.replace('ws:', 'http:') ?? '';
  const settled = (await (await fetch(`${url}${receipt}?wait=true`)).json()) as { state: string };
  expect(settled.state).toBe('merged');
  expect(await view('b', 'counter/q')).toEqual({ type: 'counter', total: '7' });
});

test('a session with a position that this region never receives gets the behind flag after a short wait', async () => {
  await post('a', 'counter/old', { add: 1 });
  // The token names entry 5 of a region log that this region does not know.
  const session = '0:3e7-5:';
  expect((await call('b', 'counter/old', { session })).body).toMatchObject({ view: { total: '1' }, behind: true });
  const swapped = await call('b', 'kv/none/swap', { method: 'POST', session, body: { newValue: 'n', oldValue: 'o' } });
  expect([swapped.status, swapped.body]).toMatchObject([409, { outcome: 'refused', behind: true }]);
}, 10_000);

test('a map is plain JSON in reads and listings, and refuses a number that it would round', async () => {
  const url = `${region.node('a').server?.clientUrl.replace('ws:', 'http:')}/v1`;
  const send = async (body: string): Promise<number> =>
    (await fetch(`${url}/map/user`, { method: 'POST', headers: { 'content-type': 'application/json' }, body })).status;
  const valid = ['{"update":{"__proto__":[1],"a":1,"b":1,"c":1,"n":{}}}', '{"remove":"a"}', '{"remove":["b","c"]}'];
  for (const body of valid) expect(await send(body)).toBe(200);
  const nested = `${'['.repeat(20_000)}${']'.repeat(20_000)}`;
  for (const fields of ['[]', 'null', '{"id":9007199254740993}', '{"\\ud800":1}', `{"a":${nested}}`])
    expect(await send(`{"update":${fields}}`)).toBe(400);
  for (const body of ['{}', '{"update":{},"remove":"n"}', '{"remove":[1]}']) expect(await send(body)).toBe(400);
  const json = '{"type":"map","fields":{"__proto__":[1],"n":{}}}';
  expect(JSON.stringify(await view('b', 'map/user'))).toBe(json);
  expect(await (await fetch(`${url}/kv?prefix=user`)).text()).toContain(`"view":${json}`);
  expect(await (await fetch(url.replace('/v1', '/openapi.json'))).json()).toMatchObject({
    components: {
      schemas: {
        MapFields: { type: 'object' },
        MapBody: {
          anyOf: [{ properties: { update: { $ref: '#/components/schemas/MapFields' } }, required: ['update'] }, {}],
        },
      },
    },
  });
});
