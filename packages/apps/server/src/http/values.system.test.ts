import { nodeId, regionId } from '@skerry/base';
import {
  httpConflictsResponseSchema,
  httpKeyResponseSchema,
  httpListResponseSchema,
  httpProblemSchema,
  httpRegionsResponseSchema,
  type HttpView,
} from '@skerry/protocol';
import type { ConflictEntry, KeyAnswer, RegionStatus, ValueChange, ValueView } from '@skerry/replica';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const utf8 = (text: string) => new TextEncoder().encode(text);
const odd = Uint8Array.of(0xff, 0);
const answered = (change: Partial<KeyAnswer>): KeyAnswer => ({
  kind: 'key',
  valid: true,
  timeout: false,
  value: null,
  version: '5.1',
  ...change,
});

const views: readonly (readonly [string, string, ValueView, HttpView])[] = [
  [
    'counter',
    'counter',
    { type: 'counter', total: '-12345678901234567890' },
    { type: 'counter', total: '-12345678901234567890' },
  ],
  ['set', 'set', { type: 'set', elements: [utf8('a'), utf8('é')] }, { type: 'set', elements: ['a', 'é'] }],
  [
    'set',
    'set',
    { type: 'set', elements: [utf8('a'), odd] },
    { type: 'set', elements: ['YQ==', '/wA='], encoding: 'base64' },
  ],
  [
    'bounded',
    'boundedCounter',
    { type: 'boundedCounter', total: '7', regions: [{ region: 'north', left: '3' }] },
    { type: 'boundedCounter', total: '7', regions: [{ region: 'north', left: '3' }] },
  ],
  ['flag', 'flag', { type: 'flag', enabled: true }, { type: 'flag', enabled: true }],
  [
    'multi',
    'multiRegister',
    { type: 'multiRegister', values: [utf8('x'), utf8('y')], context: 'c1' },
    { type: 'multiRegister', values: ['x', 'y'], context: 'c1' },
  ],
  [
    'multi',
    'multiRegister',
    { type: 'multiRegister', values: [odd], context: 'c1' },
    { type: 'multiRegister', values: ['/wA='], encoding: 'base64', context: 'c1' },
  ],
  [
    'doc',
    'document',
    { type: 'document', chunks: [utf8('a'), odd], operations: 3, context: 'c2' },
    { type: 'document', chunks: ['YQ==', '/wA='], operations: 3, context: 'c2' },
  ],
];

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(() => answered({}));
});
afterEach(() => harness.api.terminate());

describe('reading a value', () => {
  test.each(views)('/v1/%s reads a %s and returns its value in the field "view"', async (path, type, view, shown) => {
    harness.reply = () => answered({ view });
    const { status, body, headers } = await harness.call('GET', `/v1/${path}/a/b%20c`);
    expect([status, headers['etag']]).toEqual([200, expect.stringMatching(/^"5\.1-[a-z]+"$/)]);
    const { contentError, history, ...rest } = body as { readonly contentError?: object; readonly history?: object };
    expect(history).toEqual(type === 'document' ? expect.objectContaining({ operations: 3 }) : undefined);
    // These chunks are not Automerge's.
    expect(contentError !== undefined).toBe(type === 'document');
    expect(httpKeyResponseSchema.parse(rest)).toEqual({
      valid: true,
      timeout: false,
      version: '5.1',
      view: shown,
      region: 'north',
    });
    expect(harness.requests).toEqual([
      { operation: { kind: 'read', key: 'a/b c', type, consistent: true }, timeoutMs: 30_000 },
    ]);
  });

  test('passes the query options to the replica', async () => {
    await harness.call('GET', '/v1/counter/k?consistent=false&r=2&blocking=false&timeout=70');
    expect(harness.requests).toEqual([
      { operation: { kind: 'read', key: 'k', type: 'counter', consistent: false, r: 2 }, timeoutMs: 70 },
    ]);
  });

  test('returns 200 without a view for a missing key', async () => {
    harness.reply = () => answered({ version: null });
    const { status, body } = await harness.call('GET', '/v1/set/k');
    expect([status, body]).toEqual([200, { valid: true, timeout: false, value: null, version: null, region: 'north' }]);
  });

  test('returns 304 for the current version, unless the node may be behind', async () => {
    const headers = { 'if-none-match': String((await harness.call('GET', '/v1/flag/k')).headers['etag']) };
    expect((await harness.call('GET', '/v1/flag/k', { headers })).status).toBe(304);
    harness.reply = () => answered({ behind: true });
    const { status, body } = await harness.call('GET', '/v1/flag/k', { headers });
    expect(status).toBe(200);
    expect(httpKeyResponseSchema.parse(body)).toMatchObject({ behind: true });
  });

  test('of another type is refused with 409', async () => {
    harness.reply = () => ({ kind: 'error', code: 'WRONG_TYPE', detail: 'a set' });
    const { status, body } = await harness.call('GET', '/v1/counter/k');
    expect([status, httpProblemSchema.parse(body).code, harness.codes]).toEqual([409, 'WRONG_TYPE', ['WRONG_TYPE']]);
  });

  test('returns 504 after a timeout', async () => {
    harness.reply = () => answered({ valid: false, timeout: true });
    expect((await harness.call('GET', '/v1/counter/k?timeout=5')).status).toBe(504);
  });

  test('returns its view in listings and watch events too', async () => {
    harness.reply = () => ({
      kind: 'list',
      entries: [
        { key: 'a', value: utf8('1'), version: '2' },
        { key: 'b', value: null, view: { type: 'counter', total: '7' }, version: '3' },
      ],
      next: null,
      timeout: false,
    });
    const { body } = await harness.call('GET', '/v1/kv?prefix=');
    expect(httpListResponseSchema.parse(body).entries).toEqual([
      { key: 'a', value: '1', version: '2' },
      { key: 'b', view: { type: 'counter', total: '7' }, version: '3' },
    ]);
    harness.reply = () => ({
      kind: 'watch',
      events: [{ key: 'b', value: null, view: { type: 'set', elements: [utf8('x')] }, version: '4' }],
      cursor: 'c4',
    });
    const url = await harness.api.app.listen({ host: '127.0.0.1', port: 0 });
    const stream = (await fetch(`${url}/v1/watch?key=b`)).body?.getReader();
    const event = new TextDecoder().decode((await stream?.read())?.value);
    expect(event).toContain('{"key":"b","view":{"type":"set","elements":["x"]},"version":"4"}');
    await stream?.cancel();
  });
});

describe('changing a value', () => {
  test.each<['POST' | 'PUT', string, object, ValueChange]>([
    ['POST', 'counter', { add: -3 }, { type: 'counter', action: 'add', amount: -3 }],
    ['POST', 'counter', { reset: true }, { type: 'counter', action: 'reset' }],
    ['POST', 'set', { add: 'é' }, { type: 'set', action: 'add', element: utf8('é') }],
    [
      'POST',
      'set',
      { remove: '/wA=', encoding: 'base64' },
      { type: 'set', action: 'remove', element: Buffer.from(odd) },
    ],
    ['PUT', 'flag', { enabled: true }, { type: 'flag', action: 'enable' }],
    ['PUT', 'flag', { enabled: false }, { type: 'flag', action: 'disable' }],
    ['PUT', 'multi', { value: 'x', context: null }, { type: 'multiRegister', value: utf8('x'), context: null }],
    [
      'PUT',
      'multi',
      { value: '/wA=', encoding: 'base64', context: 'c1' },
      { type: 'multiRegister', value: Buffer.from(odd), context: 'c1' },
    ],
    [
      'POST',
      'doc',
      { change: '/wA=', operations: 2 },
      { type: 'document', action: 'change', bytes: Buffer.from(odd), operations: 2 },
    ],
    [
      'POST',
      'doc',
      { compact: '/wA=', operations: 9, context: 'c2' },
      { type: 'document', action: 'compact', bytes: Buffer.from(odd), operations: 9, context: 'c2' },
    ],
  ])('%s /v1/%s with %j becomes the matching update', async (method, path, body, change) => {
    harness.reply = () => answered({ outcome: 'applied' });
    const response = await harness.call(method, `/v1/${path}/a/b?blocking=false`, { body });
    expect(response).toMatchObject({ status: 200, body: { valid: true, outcome: 'applied', version: '5.1' } });
    expect(harness.requests).toMatchObject([
      {
        operation: { kind: 'update', key: 'a/b', change, consistent: true },
        timeoutMs: 1_000,
        id: { sequence: 1, retry: false },
      },
    ]);
    expect(harness.requests[0]?.operation).toEqual({ kind: 'update', key: 'a/b', change, consistent: true });
  });

  test('returns the new value', async () => {
    harness.reply = () => answered({ outcome: 'applied', view: { type: 'counter', total: '8' } });
    const { body } = await harness.call('POST', '/v1/counter/k', { body: { add: 1 } });
    expect(httpKeyResponseSchema.parse(body)).toMatchObject({
      outcome: 'applied',
      view: { type: 'counter', total: '8' },
    });
  });

  test('without a quorum returns 202 and the URL of a receipt', async () => {
    harness.reply = () => answered({ outcome: 'applied', receipt: 'r/1' });
    const { status, headers } = await harness.call('POST', '/v1/set/k?consistent=false&w=2', { body: { add: 'x' } });
    expect([status, headers['location']]).toEqual([202, '/v1/receipts/r%2F1']);
    expect(harness.requests[0]?.operation).toMatchObject({ consistent: false, w: 2 });
  });

  test('beyond a limit of its type is refused with 413', async () => {
    harness.reply = () => ({ kind: 'error', code: 'LIMIT_EXCEEDED', detail: 'siblings' });
    const { status, body } = await harness.call('PUT', '/v1/multi/k', { body: { value: 'x', context: null } });
    expect([status, httpProblemSchema.parse(body)]).toMatchObject([413, { code: 'LIMIT_EXCEEDED', definite: true }]);
  });

  test.each<['POST' | 'PUT' | 'DELETE', string, object | string, string, number]>([
    ['POST', 'counter', { add: 1.5 }, 'BAD_REQUEST', 400],
    ['POST', 'counter', { add: 2 ** 53 }, 'BAD_REQUEST', 400],
    ['POST', 'counter', { add: 1, reset: true }, 'BAD_REQUEST', 400],
    ['POST', 'counter', { reset: false }, 'BAD_REQUEST', 400],
    ['POST', 'counter', 'add=1', 'UNSUPPORTED_MEDIA_TYPE', 415],
    ['PUT', 'counter', { add: 1 }, 'METHOD_NOT_ALLOWED', 405],
    ['DELETE', 'counter', '', 'METHOD_NOT_ALLOWED', 405],
    ['POST', 'set', { add: 'é', encoding: 'base64' }, 'BAD_REQUEST', 400],
    ['POST', 'set', { add: 'a', remove: 'b' }, 'BAD_REQUEST', 400],
    ['PUT', 'flag', { enabled: 1 }, 'BAD_REQUEST', 400],
    ['PUT', 'flag', { enabled: true, more: 1 }, 'UNKNOWN_FIELD', 400],
    ['PUT', 'multi', { value: 'x' }, 'BAD_REQUEST', 400],
    ['PUT', 'multi', { value: 'x'.repeat(5_000), context: null }, 'VALUE_TOO_LARGE', 413],
    ['POST', 'doc', { change: 'not base64!', operations: 1 }, 'BAD_REQUEST', 400],
    ['POST', 'doc', { change: '/wA=', operations: -1 }, 'BAD_REQUEST', 400],
    ['POST', 'doc', { change: '/wA=', operations: 1, context: 'c' }, 'UNKNOWN_FIELD', 400],
  ])('%s /v1/%s with %j is refused with %s', async (method, path, body, code, status) => {
    const response = await harness.call(method, `/v1/${path}/k`, { body });
    expect(response).toMatchObject({ status, body: { code } });
    expect(harness.requests).toEqual([]);
  });

  test('with the wrong method is refused with the allowed methods', async () => {
    const { body, headers } = await harness.call('PUT', '/v1/counter/k', { body: { add: 1 } });
    expect(httpProblemSchema.parse(body).detail).toBe(
      `PUT /v1/counter/k; this path allows ${String(headers['allow'])}`,
    );
  });

  test('with an unrecognized body is refused with the valid forms', async () => {
    const { body } = await harness.call('POST', '/v1/counter/k', { body: { plus: 1 } });
    expect(httpProblemSchema.parse(body).detail).toBe('must be {"add": integer} or {"reset": true}');
  });

  test.each(['if-match', 'if-none-match'])('with %s is refused, instead of ignoring the header', async (name) => {
    const response = await harness.call('PUT', '/v1/flag/k', { body: { enabled: true }, headers: { [name]: '"5.1"' } });
    expect(response).toMatchObject({ status: 400, body: { code: 'BAD_REQUEST' } });
    expect(harness.requests).toEqual([]);
  });
});

describe('the endpoints for conflicts and regions', () => {
  test('/v1/conflicts shows the losing and the winning value in the form of their type', async () => {
    const entry: ConflictEntry = {
      id: '0:7',
      key: 'a/b',
      reason: 'otherType',
      loser: { type: 'set', elements: [odd] },
      loserVersion: '1',
      loserRegion: regionId('region-2'),
      winner: null,
      winnerVersion: '2',
      winnerRegion: null,
      timeMs: 5,
    };
    harness.reply = () => ({ kind: 'conflicts', entries: [entry], next: '0:7' });
    const { body } = await harness.call('GET', '/v1/conflicts?prefix=a%2F&limit=7&before=0%3A8&timeout=50');
    expect(httpConflictsResponseSchema.parse(body)).toEqual({
      entries: [{ ...entry, loser: { type: 'set', elements: ['/wA='], encoding: 'base64' } }],
      next: '0:7',
    });
    // The node also asks for the rules that lost a merge, and keeps those that cover the prefix.
    const rules = ['access/change-rule/', 'access/schema/', 'delivery/schema/'].map((kind) => `\0skerry/${kind}`);
    expect(harness.requests).toEqual([
      {
        operation: { kind: 'conflicts', prefix: '', within: [...rules, 'a/'], limit: 7, before: '0:8' },
        timeoutMs: 50,
      },
    ]);
  });

  test("/v1/regions shows each region's lag, and whether it is known", async () => {
    const region: RegionStatus = {
      region: regionId('region-2'),
      state: 'up',
      nodes: [{ node: nodeId('n'), clientUrl: 'ws://c', peerUrl: 'ws://p', adminUrl: 'http://a' }],
      partitions: [{ partition: 0, head: 9, applied: 7, lagMs: 12.5, unacknowledged: 3 }],
      clockOffsetMs: -4.5,
    };
    const level = { partition: 1, head: 7, applied: 7, lagMs: 0, unacknowledged: 3 };
    const partitions = [...region.partitions, level];
    const regions = (['up', 'down'] as const).map((state) => ({ ...region, state, partitions }));
    harness.reply = () => ({ kind: 'regions', regions });
    const { body } = await harness.call('GET', '/v1/regions?timeout=50');
    const parsed = httpRegionsResponseSchema.parse(body);
    const unknown = [...region.partitions, { ...level, lagMs: null }];
    expect(parsed).toMatchObject({ regions: [regions[0], { ...regions[1], partitions: unknown }] });
    expect(parsed.regions.map((one) => one.partitions.map(({ lagKnown }) => lagKnown))).toEqual([
      [true, true],
      [true, false],
    ]);
    expect(harness.requests).toEqual([{ operation: { kind: 'regions' }, timeoutMs: 50 }]);
  });
});

test.each([
  ['', 30_000],
  ['?blocking=true', null],
  ['?blocking=false', 1_000],
])('a write with the query "%s" has the timeout %s', async (query, timeoutMs) => {
  await harness.call('PUT', `/v1/kv/k${query}`, { body: 'v' });
  expect(harness.requests).toMatchObject([{ timeoutMs }]);
});
