import { describe, expect, it } from 'vitest';
import type { Client } from './client.ts';
import { FakeCluster, keyAnswer } from './testing/fake-cluster.ts';

/** Calls as a program in JavaScript makes them. */
type Untyped = Record<string, (...args: unknown[]) => unknown>;

/** What a call throws or rejects with. */
async function errorOf(call: () => unknown): Promise<unknown> {
  try {
    const made = call();
    const isWatch = typeof (made as AsyncGenerator).next === 'function';
    await (isWatch ? (made as AsyncGenerator).next() : made);
  } catch (error) {
    return error;
  }
  return 'none';
}

const untyped = (of: object): Untyped => of as Untyped;
const blob = new Blob(['x']);

/** By what it should say, a call that is wrong. */
const wrong: readonly (readonly [string, (db: Untyped) => unknown])[] = [
  ['options (such as { key }): expected an object, got undefined', (db) => db['lease']?.(5_000)],
  [
    'value: expected a string or a Uint8Array, got a Blob: use new Uint8Array(await blob.arrayBuffer())',
    (db) => db['set']?.('k', blob),
  ],
  [
    'value: expected a string or a Uint8Array, got a number (5): use String(value), or a counter',
    (db) => db['set']?.('k', 5),
  ],
  [
    'value: expected a string or a Uint8Array, got a Uint16Array: use new Uint8Array(view.buffer, view.byteOffset, view.byteLength)',
    (db) => db['set']?.('k', new Uint16Array(1)),
  ],
  ['value: expected a string or a Uint8Array, got null', (db) => db['set']?.('k', null)],
  [
    'value: expected a string or a Uint8Array, got an Object: use JSON.stringify(value), or a map',
    (db) => db['set']?.('k', {}),
  ],
  ['newValue: expected a string, a Uint8Array or null, got undefined', (db) => db['swap']?.('k', undefined, 'x')],
  [
    'oldValue: expected a string or a Uint8Array, got a Promise: await it first',
    (db) => db['swap']?.('k', 'x', Promise.resolve('x')),
  ],
  ['key: expected a string, got a number (7)', (db) => db['get']?.(7)],
  ['key: expected a string, got undefined', (db) => db['delete']?.()],
  ['key: expected a string, got a Uint8Array', (db) => db['counter']?.(new Uint8Array(1))],
  ['key: expected a string, got null', (db) => db['watch']?.(null)],
  ['prefix: expected a string, got an Array', (db) => db['list']?.([])],
  ['after: expected a string, got a number (7)', (db) => db['list']?.('', { after: 7 })],
  ['prefix: expected a string, got undefined', (db) => db['conflicts']?.()],
  [
    'element: expected a string or a Uint8Array, got a Blob: use new Uint8Array(await blob.arrayBuffer())',
    (db) => untyped(db['setOf']?.('k') as object)['add']?.(blob),
  ],
  [
    'element: expected a string or a Uint8Array, got a number (1): use String(value), or a counter',
    (db) => untyped(db['setOf']?.('k') as object)['has']?.(1),
  ],
  [
    'context: expected a string or null, got a number (1)',
    (db) => untyped(db['multi']?.('k') as object)['set']?.('x', { context: 1 }),
  ],
  ["as: expected 'text' or 'bytes', got the string 'json'", (db) => db['multi']?.('k', { as: 'json' })],
  [
    "amount: expected a number or a bigint, got the string '5'",
    (db) => untyped(db['counter']?.('k') as object)['add']?.('5'),
  ],
  ['edit: expected a function, got an Object', (db) => untyped(db['document']?.('k') as object)['change']?.({})],
  ['options: expected an object, got a number (500)', (db) => db['get']?.('k', 500)],
  [
    "timeoutMs: expected a number of milliseconds, 0 or more, got the string '1s'",
    (db) => db['get']?.('k', { timeoutMs: '1s' }),
  ],
  [
    'timeoutMs: expected a number of milliseconds, 0 or more, got a number (-1)',
    (db) => db['set']?.('k', 'v', { timeoutMs: -1 }),
  ],
  ["consistent: expected a boolean, got the string 'no'", (db) => db['get']?.('k', { consistent: 'no' })],
  [
    'signal: expected an AbortSignal, got an AbortController',
    (db) => db['get']?.('k', { signal: new AbortController() }),
  ],
  ["limit: expected a number, got the string '10'", (db) => db['list']?.('', { limit: '10' })],
  ["ttlMs: expected a number, got the string '10'", (db) => db['lease']?.('10', { key: 'k' })],
  ['lease: expected a string, got an Object', (db) => db['set']?.('k', 'v', { lease: {} })],
  ['ticket: expected a string, got undefined', (db) => db['resolve']?.()],
  ['receipt: expected a string, got null', (db) => db['receipt']?.(null)],
  ["urls: expected an array, got the string 'ws://a'", (db) => db['addRegion']?.('r', 'ws://a')],
  [
    'value: expected a string or a Uint8Array, got a number (1): use String(value), or a counter',
    (db) => db['txn']?.({ then: [{ set: 'k', value: 1 }] }),
  ],
  ['key: expected a string, got undefined', (db) => db['txn']?.({ then: [{ get: undefined }] })],
];

describe('an invalid argument', () => {
  it.each(wrong)('throws a TypeError before any request is sent: %s', async (message, call) => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const error = await errorOf(() => call(untyped(db)));
    expect(error).toBeInstanceOf(TypeError);
    expect((error as Error).message).toBe(message);
    expect(cluster.requests).toEqual([]);
  });

  it.each([
    ["failover: expected a boolean, got the string 'false'", { failover: 'false' }],
    ["endpoints: expected an array, got the string 'ws://a'", { endpoints: 'ws://a' }],
    ['region: expected a string, got a number (1)', { region: 1 }],
  ])('of connect() throws a TypeError before any node is dialed: %s', async (message, options) => {
    const cluster = new FakeCluster();
    const error = await errorOf(() => cluster.connect(untyped(options)));
    expect(error).toBeInstanceOf(TypeError);
    expect((error as Error).message).toBe(message);
    expect(cluster.dials).toEqual([]);
  });

  it('of the right type is rejected with an error code, and no request is sent', async () => {
    const cluster = new FakeCluster();
    const db: Client = await cluster.connect();
    const calls: readonly (readonly [string, () => unknown])[] = [
      ['KEY_EMPTY', () => db.get('')],
      ['KEY_EMPTY', () => db.flag('')],
      ['KEY_NOT_UTF8', () => db.set('\ud83d', 'v')],
      ['KEY_NOT_UTF8', () => db.list('\ud83d')],
      ['BAD_REQUEST', () => db.set('k', '\ud83d')],
      ['BAD_REQUEST', () => db.setOf('k').add('\ud83d')],
      ['BAD_REQUEST', () => db.evictRegion('no name')],
      ['BAD_REQUEST', () => db.list('', { limit: 0 })],
    ];
    for (const [code, call] of calls) expect(await errorOf(call)).toMatchObject({ code, definite: true });
    expect(cluster.requests).toEqual([]);
  });
});

describe('a call option', () => {
  it('that is null is treated as absent', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect(untyped({ region: null, token: null, cluster: null, signal: null }));
    cluster.onRequest = () => keyAnswer({ outcome: 'applied', version: '1', value: new Uint8Array([120]) });
    const absent = { timeoutMs: null, catchUpMs: null, failover: null, signal: null };
    const calls = [
      untyped(db)['get']?.('k', { ...absent, as: null, r: null }),
      untyped(db)['set']?.('k', 'v', { ...absent, w: null, lease: null }),
      untyped(db)['swap']?.('k', 'v', null, { ...absent, lease: null }),
    ];
    await cluster.host.settle();
    for (const answer of await Promise.all(calls)) expect(answer).toMatchObject({ valid: true, value: 'x' });
    void (untyped(db)['watch']?.('k', { cursor: null, signal: null, failover: null }) as AsyncGenerator).next();
    await cluster.host.settle();
    expect(cluster.last.request.operation).toMatchObject({ kind: 'watch' });
  });

  it('of Infinity means no timeout', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const endless = { timeoutMs: Infinity, catchUpMs: Infinity };
    void db.get('k', endless);
    void db.set('k', 'v', { ...endless, blocking: false });
    await cluster.host.settle();
    expect(cluster.requests.map(({ request }) => request.timeoutMs)).toEqual([null, null]);
  });
});

describe('a binary value', () => {
  it('may be an ArrayBuffer, Int8Array or Uint8ClampedArray, and is copied', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const given = Uint8Array.of(1, 255);
    for (const value of [given.buffer, new Int8Array(given.buffer), new Uint8ClampedArray(given.buffer)])
      void untyped(db)['set']?.('k', value);
    given.fill(0);
    await cluster.host.settle();
    const values = cluster.requests.map(({ request: { operation } }) => operation.kind === 'set' && operation.value);
    expect(values.map((value) => [...(value as Uint8Array)])).toEqual([
      [1, 255],
      [1, 255],
      [1, 255],
    ]);
  });

  it('in a Buffer is copied at the call, so later changes to the Buffer are not sent', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => keyAnswer({ outcome: 'applied', version: '1' });
    const given = Buffer.from('before');
    const set = db.set('k', given);
    given.write('after.');
    await cluster.host.settle();
    await set;
    const { operation } = cluster.last.request;
    expect(operation.kind === 'set' && new TextDecoder().decode(operation.value)).toBe('before');
  });
});
