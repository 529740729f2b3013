import { httpTxnResponseSchema } from '@skerry/protocol';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HttpRegion, type CallOptions, type HttpResult } from '../testing/http-region.ts';
import { until } from '../testing/until.ts';

let region: HttpRegion;
beforeAll(async () => {
  region = await HttpRegion.start(['a', 'b', 'c'], { partitions: 2 });
  await region.untilFinalized();
});
afterAll(() => region.stop());

const valueOf = async (key: string): Promise<unknown> => (await region.call(`GET /v1/kv/${key}`)).body['value'];
const put = (key: string, body: string): Promise<unknown> => region.call(`PUT /v1/kv/${key}`, { body });
const grant = async (key: string, ttlMs = 600_000): Promise<string> =>
  String((await region.call('POST /v1/leases', { body: { key, ttlMs } })).body['lease']);

describe('POST /v1/txn', () => {
  test('runs one branch across partitions, and returns its results', async () => {
    const keys = ['t/1', 't/2', 't/3', 't/4'];
    const body = {
      if: keys.map((key) => ({ key, version: null })),
      then: keys.map((set) => ({ set, value: '/w==', encoding: 'base64' })),
      else: [{ get: 't/1' }, { delete: 't/2' }],
    };
    const first = await region.call('POST /v1/txn', { body });
    expect(first).toMatchObject({ status: 200, body: { succeeded: true, results: keys.map((key) => ({ key })) } });
    expect(first.headers.get('skerry-session')).toMatch(/0:.*1:|1:.*0:/);
    expect((await region.call('POST /v1/txn', { body, at: 'b' })).body).toMatchObject({
      succeeded: false,
      results: [
        { key: 't/1', value: '/w==', encoding: 'base64' },
        { key: 't/2', version: null },
      ],
    });
    expect(await valueOf('t/2')).toBeNull();
  });

  test('updates and reads every data type once for an Idempotency-Key, and lists a short share', async () => {
    const updates = [
      { boundedCounter: 'all/stock', add: 3 },
      { counter: 'all/sold', add: 2, expiresInMs: 60_000 },
      { setOf: 'all/codes', add: '/w==', encoding: 'base64' },
      { flag: 'all/open', enabled: true },
      { multi: 'all/note', value: 'a' },
      { map: 'all/customer', update: { name: 'Ana', coupon: 1 } },
      { map: 'all/customer', remove: 'coupon' },
    ];
    const headers = { 'idempotency-key': 'all' };
    for (const at of ['a', 'b']) await region.call('POST /v1/txn', { body: { then: updates }, headers, at });
    const body = {
      then: [{ boundedCounter: 'all/stock', take: 4 }],
      else: [
        { read: 'all/sold', type: 'counter' },
        { counter: 'all/sold', reset: true, expiresInMs: null },
        { read: 'all/codes', type: 'set' },
        { read: 'all/open', type: 'flag' },
        { read: 'all/note', type: 'multiRegister' },
        { read: 'all/customer', type: 'map' },
      ],
    };
    const response = (await region.call('POST /v1/txn', { body })).body;
    expect(response).toMatchObject({
      succeeded: false,
      short: ['all/stock'],
      results: [
        { view: { total: '2' }, expiresAtMs: expect.any(Number) },
        expect.not.objectContaining({ expiresAtMs: expect.anything() }),
        { view: { elements: ['/w=='], encoding: 'base64' } },
        { view: { enabled: true } },
        { view: { values: ['a'] } },
        { view: { type: 'map', fields: expect.toSatisfy((fields) => JSON.stringify(fields) === '{"name":"Ana"}') } },
      ],
    });
    expect(httpTxnResponseSchema.safeParse(response).error).toBeUndefined();
  });

  test.each([
    [{}, 'BAD_REQUEST', 'the transaction is empty'],
    [{ then: [{ counter: 'k' }] }, 'BAD_REQUEST', 'needs either "add": integer or "reset": true'],
    [{ then: [{ set: 'k', add: 'a' }] }, 'BAD_REQUEST', 'use "setOf"'],
    [{ else: [null] }, 'BAD_REQUEST', 'else: 0: a step must have'],
    [{ else: [{ boundedCounter: 'k', take: 1 }] }, 'BAD_REQUEST', 'take'],
    [{ then: [{ set: 'k', value: 1 }] }, 'BAD_REQUEST', 'then: 0: a step with "set": key needs "value": text'],
    [{ if: [{ key: 'k', version: '41' }] }, 'BAD_REQUEST', 'invalid version'],
    [{ otherwise: [] }, 'UNKNOWN_FIELD', 'otherwise'],
  ])('rejects %j', async (body, code, detail) => {
    const response = await region.call('POST /v1/txn', { body });
    expect(response.body).toMatchObject({ code, detail: expect.stringContaining(detail) });
  });
});

describe('a lease', () => {
  test('holds the keys of a put, a swap and a transaction until it is revoked', async () => {
    const lease = await grant('l');
    const attaches = [
      () => region.call(`PUT /v1/kv/l?lease=${lease}`, { body: 'v' }),
      () => region.call(`POST /v1/kv/l/swap?lease=${lease}`, { body: { oldValue: 'v', newValue: 'w' } }),
      () => region.call('POST /v1/txn', { body: { then: [{ set: 'l', value: 'x', lease }] } }),
    ];
    for (const attach of attaches) expect((await attach()).status).toBe(200);
    expect((await region.call(`POST /v1/leases/${lease}/renew`, { at: 'b' })).body).toMatchObject({
      lease,
      ttlMs: 600_000,
    });
    expect((await region.call(`DELETE /v1/leases/${lease}`, { at: 'c' })).body).toMatchObject({ ttlMs: 0 });
    expect(await valueOf('l')).toBeNull();
    expect((await region.call(`POST /v1/leases/${lease}/renew`)).body).toMatchObject({
      status: 404,
      code: 'LEASE_NOT_FOUND',
    });
  });

  test('rejects a key of another partition with CROSS_PARTITION', async () => {
    const lease = await grant('l');
    const codes = new Set<unknown>();
    for (const key of 'abcdefgh') codes.add((await region.call(`PUT /v1/kv/${key}?lease=${lease}`)).body['code']);
    expect(codes).toEqual(new Set([undefined, 'CROSS_PARTITION']));
  });

  test('made by ?ttl= deletes the key, unless a plain write has replaced it', async () => {
    await region.call('PUT /v1/kv/kept?ttl=1500ms', { body: 'v' });
    await put('kept', 'for good');
    const headers = { 'if-none-match': '*' };
    expect((await region.call('PUT /v1/kv/brief?ttl=2s&regions=1', { body: 'v', headers })).status).toBe(200);
    expect((await region.call('PUT /v1/kv/kept?ttl=1h', { body: 'w', headers })).status).toBe(412);
    await until('the key has expired', async () => (await valueOf('brief')) === null, 30_000);
    expect(await valueOf('kept')).toBe('for good');
  });

  test.each(['ttl=0', 'ttl=1.5', 'ttl=400d', 'ttl=1s&consistent=false', 'ttl=1s&lease=a~aw', 'lease=a'])(
    'rejects ?%s',
    async (query) => {
      expect((await region.call(`PUT /v1/kv/k?${query}`, { body: 'v' })).body['code']).toBe('BAD_REQUEST');
    },
  );
});

describe('Idempotency-Key', () => {
  const once = (key: string): { headers: Record<string, string> } => ({ headers: { 'idempotency-key': key } });

  test('makes an increment count once, even if retries are concurrent, reach other nodes or are quorum-less', async () => {
    const add = { body: { add: 1 }, ...once('one') };
    const responses = await Promise.all(['a', 'b', 'c'].map((at) => region.call('POST /v1/counter/n', { ...add, at })));
    responses.push(await region.call('POST /v1/counter/n?consistent=false&timeout=30000', add));
    for (const { body, headers } of responses) {
      expect(body).toMatchObject({ view: { total: '1' } });
      expect(headers.get('skerry-idempotency')).toBe('honored');
    }
  });

  test.each([
    ['counter/p1', '{"add":1}', 'counter/p1', '{ "add": 1.0 }\n'],
    ['counter/p2?expiresIn=1h&timeout=9000', '{"add":1}', 'counter/p%32?expiresIn=60m', '{"add":1}'],
    ['map/p3', '{"update":{"a":1,"b":{"c":2,"d":3}}}', 'map/p3', '{"update":{"b":{"d":3,"c":2},"\\u0061":1}}'],
    [
      'kv/p4/swap',
      '{"oldValue":null,"newValue":"a"}',
      'kv/p4/swap',
      '{"newValue":"YQ==","oldValue":null,"encoding":"base64"}',
    ],
    ['txn', '{"then":[{"counter":"p5","add":1}]}', 'txn', '{"else":[],"then":[{"add":1,"counter":"p5"}]}'],
    ['leases', '{"key":"p6","ttlMs":600000}', 'leases', '{"ttlMs":6e5,"key":"p6"}'],
  ])('recognizes a retry of %s in another spelling', async (path, body, otherPath, otherBody) => {
    const headers = { ...once('spelling').headers, 'content-type': 'application/json' };
    const first = await region.call(`POST /v1/${path}`, { body, headers });
    const second = await region.call(`POST /v1/${otherPath}`, { body: otherBody, headers, at: 'b' });
    expect([second.status, second.body]).toEqual([200, first.body]);
  });

  test.each([
    ['PUT', '', 'regions=global'],
    ['PUT', 'regions=global', ''],
    ['DELETE', '', 'regions=global'],
    ['DELETE', 'regions=global', ''],
  ])('applies a conditional %s once if ?%s is retried with ?%s', async (method, query, otherQuery) => {
    const headers = { ...once(method + query).headers, 'if-match': '*' };
    const options = { headers, ...(method === 'PUT' && { body: 'first' }) };
    await put('switched', 'before');
    const first = await region.call(`${method} /v1/kv/switched?${query}`, options);
    await put('switched', 'later');
    const second = await region.call(`${method} /v1/kv/switched?${otherQuery}`, options);
    expect([second.status, second.body['version']]).toEqual([200, first.body['version']]);
    expect(await valueOf('switched')).toBe('later');
  });

  test('is scoped to the token and the target key', async () => {
    const token = await region.secure.token('other', [{ prefix: '', allow: ['read', 'write'] }]);
    const add = { body: { add: 1 }, ...once('shared') };
    await region.call('POST /v1/counter/s1', add);
    expect((await region.call('POST /v1/counter/s2', add)).body).toMatchObject({ view: { total: '1' } });
    expect((await region.call('POST /v1/counter/s1', { ...add, token })).body).toMatchObject({ view: { total: '2' } });
  });

  test.each([
    ['PUT /v1/kv/r', 'other'],
    ['PUT /v1/kv/r?ttl=1h', 'v'],
    ['DELETE /v1/kv/r', undefined],
    ['POST /v1/txn', { then: [{ delete: 'r' }] }],
  ])('rejects %s with 422 after another write', async (request, body) => {
    await region.call('PUT /v1/kv/r', { body: 'v', ...once('"reused"') });
    const response = await region.call(request, { body, at: 'b', ...once('reused') });
    expect(response.body).toMatchObject({ status: 422, code: 'IDEMPOTENCY_KEY_REUSED' });
    expect(await valueOf('r')).toBe('v');
  });

  test.each([
    ['PUT /v1/kv/w', 'first'],
    ['PUT /v1/kv/w?ttl=1h', 'first'],
    ['DELETE /v1/kv/w', undefined],
    ['POST /v1/kv/w/swap', { oldValue: 'before', newValue: 'first' }],
    ['POST /v1/txn', { if: [{ key: 'w', value: 'before' }], then: [{ set: 'w', value: 'first' }] }],
    ['POST /v1/leases', { key: 'w', ttlMs: 600_000 }],
  ])('makes a repeated %s return the first response and change nothing', async (request, body) => {
    await put('w', 'before');
    const first = await region.call(request, { body, ...once(request) });
    await put('w', 'later');
    const second = await region.call(request, { body, at: 'c', ...once(request) });
    expect([second.status, second.body]).toEqual([200, first.body]);
    expect(await valueOf('w')).toBe('later');
  });

  test('makes a repeated revocation succeed, and a repeated prefix deletion spare new keys', async () => {
    const revoke = `DELETE /v1/leases/${await grant('l')}`;
    for (const at of ['a', 'b']) expect((await region.call(revoke, { at, ...once('revoke') })).status).toBe(200);
    await put('p/old', 'v');
    expect((await region.call('DELETE /v1/kv?prefix=p/', once('clear'))).body['deleted']).toBe(1);
    await put('p/new', 'v');
    expect((await region.call('DELETE /v1/kv?prefix=p/', { at: 'b', ...once('clear') })).body['deleted']).toBe(0);
    expect(await valueOf('p/new')).toBe('v');
  });

  test('keeps a repeated rollback from undoing itself or a later write', async () => {
    // This waits for every partition, so that their histories have begun.
    await region.call('GET /v1/history?prefix=h/');
    const start = new Date();
    await until('the clock to advance', () => Date.now() > start.getTime() + 1);
    await put('h/k', 'first');
    await region.call('POST /v1/txn', { body: { then: [{ set: 'h/k', value: 'second' }], message: 'why' } });
    expect((await region.call('GET /v1/history/h/k?limit=1')).body).toMatchObject({ entries: [{ message: 'why' }] });
    await Promise.all(['a', 'b'].map((at) => region.call('POST /v1/rollback/h/k', { at, ...once('undo') })));
    const again = await region.call('POST /v1/rollback/h/k', { at: 'c', ...once('undo') });
    expect([again.body, await valueOf('h/k')]).toMatchObject([{ outcome: 'applied', applied: 0 }, 'first']);
    expect((await region.call('POST /v1/rollback/h/k?revision=1', once('undo'))).status).toBe(422);
    const clear = `POST /v1/rollback?prefix=h/&time=${start.toISOString()}`;
    expect((await region.call(clear, once('undo'))).body).toMatchObject({ applied: 1 });
    await put('h/k', 'later');
    expect((await region.call(clear, { at: 'b', ...once('undo') })).status).toBe(200);
    expect(await valueOf('h/k')).toBe('later');
  });
});

describe('If-Match', () => {
  test.each(['', 'regions=global'])('keeps the deadline with ?%s, like a swap, unless it names one', async (query) => {
    const { expiresAtMs } = (await region.call('PUT /v1/kv/kept?expiresIn=1h', { body: 'a' })).body;
    const headers = { 'if-match': '*' };
    const body = { oldValue: 'a', newValue: 'a' };
    for (const [request, options] of [
      ['PUT /v1/kv/kept', { body: 'a', headers }],
      ['POST /v1/kv/kept/swap', { body }],
      ['POST /v1/kv/kept/swap', { body, headers }],
    ] as const)
      expect((await region.call(`${request}?${query}`, options)).body).toMatchObject({ valid: true, expiresAtMs });
    await region.call(`PUT /v1/kv/kept?expiresIn=never&${query}`, { body: 'a', headers });
    expect((await region.call('GET /v1/kv/kept')).body).not.toHaveProperty('expiresAtMs');
  });

  test('deletes a map with the ETag of a read, and not with its version alone', async () => {
    const { headers, body } = await region.call('POST /v1/map/tagged', { body: { update: { a: 1 } } });
    const remove = async (tag: string | null): Promise<unknown> =>
      (await region.call('DELETE /v1/kv/tagged', { headers: { 'if-match': tag ?? '' } })).body;
    expect(await remove(headers.get('etag'))).toMatchObject({ code: 'WRONG_TYPE' });
    const txn = { if: [{ key: 'tagged', version: body['version'] }], then: [{ delete: 'tagged' }] };
    expect((await region.call('POST /v1/txn', { body: txn })).body).toMatchObject({ code: 'WRONG_TYPE' });
    expect(await remove((await region.call('GET /v1/map/tagged')).headers.get('etag'))).toMatchObject({ valid: true });
  });
});

describe('regions=global', () => {
  /** Returns the responses to a series of requests, without the parts that name a key or depend on the time. */
  async function transcriptOf(key: string, query: string): Promise<unknown[]> {
    const responses: unknown[] = [];
    const send = async (method: string, options: CallOptions = {}): Promise<string> => {
      const path = `/v1/kv/${key}${method === 'POST' ? '/swap' : ''}?${query}`;
      const { status, headers, text } = await region.call(`${method} ${path}`, options);
      const tag = headers.get('etag');
      const shown = `${method} ${status} ${tag} ${text}`;
      responses.push(shown.replaceAll(key, 'KEY').replaceAll(/[0-9a-f]{28}/g, 'VERSION'));
      return tag ?? '';
    };
    const [absent, present] = [{ 'if-none-match': '*' }, { 'if-match': '*' }];
    await send('GET');
    await send('PUT', { body: '0', headers: present });
    const first = { 'if-match': await send('PUT', { body: '1', headers: absent }) };
    await send('PUT', { body: '2', headers: absent });
    const second = { 'if-match': await send('PUT', { body: '2', headers: first }) };
    await send('PUT', { body: '3', headers: first });
    await send('POST', { body: { newValue: '3', oldValue: '0' }, headers: first });
    await send('POST', { body: { newValue: '3', oldValue: '0' }, headers: second });
    await send('POST', { body: { newValue: '3', oldValue: '2' }, headers: second });
    await send('POST', { body: { newValue: '4', oldValue: '2' } });
    await send('POST', { body: { newValue: '4', oldValue: '3' } });
    await send('GET', { headers: { 'if-none-match': await send('GET') } });
    await send('DELETE', { headers: first });
    await send('DELETE', { headers: present });
    await send('DELETE', { headers: present });
    await send('PUT', { body: '5' });
    await send('DELETE');
    return responses;
  }

  test('responds like the regional routes, also with preconditions', async () => {
    expect(await transcriptOf('g/global', 'regions=global')).toEqual(
      await transcriptOf('g/regional', 'regions=majority'),
    );
  });

  test('applies a write once for an Idempotency-Key, and remembers a failed precondition', async () => {
    const create = (name: string, options: CallOptions = {}): Promise<HttpResult> =>
      region.call('PUT /v1/kv/g/once?regions=global', {
        body: 'v',
        headers: { 'if-none-match': '*', 'idempotency-key': name },
        ...options,
      });
    const [won, lost] = [await create('won'), await create('lost')];
    expect([won.status, lost.status]).toEqual([200, 412]);
    await region.call('DELETE /v1/kv/g/once?regions=global');
    expect((await create('won', { at: 'b' })).body).toEqual(won.body);
    expect((await create('lost', { at: 'c' })).body).toEqual(lost.body);
    expect((await create('won', { body: 'other' })).body).toMatchObject({ code: 'IDEMPOTENCY_KEY_REUSED' });
    expect(await valueOf('g/once')).toBeNull();
  });

  test('gives a retry that a freeze refuses a ticket, which a writer of the longest key can resolve', async () => {
    const key = `frozen/${'k'.repeat(1_024 - 'frozen/'.length)}`;
    const write = (): Promise<HttpResult> =>
      region.call(`PUT /v1/kv/${key}?regions=global`, { body: 'v', headers: { 'idempotency-key': 'frozen' } });
    const { version } = (await write()).body;
    const body = { keys: ['frozen/**'], untilMs: Date.now() + 3_600_000 };
    expect((await region.call('PUT /v1/rules/freeze/g', { body })).status).toBe(200);
    const refused = (await write()).body;
    expect(refused).toMatchObject({ code: 'FROZEN', definite: false });
    const resolve = `GET ${String(refused['ticket'])}`;
    const token = await region.secure.token('frozen-reader', [{ prefix: 'frozen/', allow: ['read'] }]);
    expect((await region.call(resolve, { token })).body).toMatchObject({ code: 'FORBIDDEN' });
    expect((await region.call(resolve, { at: 'b' })).body).toMatchObject({ outcome: 'applied', version });
    await region.call('DELETE /v1/rules/freeze/g');
  });
});
