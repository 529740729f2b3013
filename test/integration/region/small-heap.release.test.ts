import { once } from 'node:events';
import { connect } from 'node:http2';
import type { Client } from '@skerry/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { freePorts } from '../../support/ports.ts';

/* A node with a heap of 256 MiB serves or refuses every request over 200 MB of values (I18). */

const keyCount = 400;
/** JSON takes six characters for each byte of this value, and the euro sign makes each of them two bytes on the heap. */
const value = `€${'\0'.repeat(499_997)}`;
const ports = { native: 0, etcd: 0, consul: 0 };
let region: Region;
let db: Client;
/** The time that rollbacks return to. */
let start: Date;

const keyAt = (index: number): string => `big/${String(index).padStart(3, '0')}`;
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const interval = (key: string, end: string): object => ({ key: base64(key), range_end: base64(end) });

/** Returns the status, once the whole response has arrived. */
async function call(api: keyof typeof ports, request: string, json?: object): Promise<number> {
  const [method = '', path = ''] = request.split(' ');
  const content = json && { body: JSON.stringify(json), headers: { 'content-type': 'application/json' } };
  const response = await fetch(`http://127.0.0.1:${ports[api]}${path}`, { method, ...content });
  await response.body?.pipeTo(new WritableStream());
  return response.status;
}

/** Reads a range over gRPC, and returns the size of the response. */
async function grpcRangeBytes(key: string, end: string): Promise<number> {
  const message = Buffer.from([0x0a, key.length, ...Buffer.from(key), 0x12, end.length, ...Buffer.from(end)]);
  const session = connect(`http://127.0.0.1:${ports.etcd}`);
  const stream = session.request({
    ':method': 'POST',
    ':path': '/etcdserverpb.KV/Range',
    'content-type': 'application/grpc',
  });
  let bytes = 0;
  stream.on('data', (chunk: Buffer) => (bytes += chunk.length));
  stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
  await once(stream, 'close').finally(() => session.close());
  return bytes;
}

async function markStart(): Promise<void> {
  await db.set('clock', '');
  start = (await db.history('clock')).entries[0]?.time ?? expect.unreachable();
  await until('the clock to advance', () => Date.now() > start.getTime() + 1);
}

beforeAll(async () => {
  [ports.etcd = 0, ports.consul = 0] = await freePorts(2);
  const settings = { etcdPort: ports.etcd, consulPort: ports.consul };
  region = await Region.start({ nodes: 1, settings, nodeArgs: ['--max-old-space-size=256'] });
  ports.native = Number(new URL(region.nodes[0]?.clientUrl ?? '').port);
  db = await region.client();
  await markStart();
  for (let index = 0; index < keyCount; index++) await db.set(keyAt(index), value);
});

afterAll(async () => {
  await region.stop();
  region.remove();
});

const rollback = (query: string): Promise<number> =>
  call('native', `POST /v1/rollback?time=${start.toISOString()}&timeout=60000&${query}`);

test('an HTTP rollback is rejected if it exceeds its heap budget, and succeeds within it', async () => {
  for (const query of ['dryRun=true', 'atomic=false', 'atomic=true'])
    expect(await rollback(`prefix=big/&${query}`)).toBe(413);
  const statuses = await Promise.all([0, 1, 2].map((digit) => rollback(`prefix=big/${digit}&dryRun=true`)));
  expect(statuses).toContain(200);
  expect(statuses.filter((status) => status !== 200 && status !== 503)).toEqual([]);
});

test('a diff and a dry-run rollback in the client cover all keys despite the small heap of the node', async () => {
  const options = { prefix: true, time: start, as: 'bytes' } as const;
  expect((await db.diff('big/', options)).changes.length).toBe(keyCount);
  expect((await db.rollback('big/', { ...options, dryRun: true })).changes.length).toBe(keyCount);
});

test('lists, histories and transactions stay within their limits', async () => {
  const reads = (count: number, key: string): object[] => Array.from({ length: count }, () => ({ get: key }));
  expect(await call('native', 'GET /v1/kv?prefix=big/&limit=1000')).toBe(200);
  expect(await call('native', 'GET /v1/history?prefix=big/&limit=1000')).toBe(200);
  expect(await call('native', 'POST /v1/txn?timeout=60000', { then: reads(16, keyAt(0)) })).toBe(200);
  expect(await call('native', 'POST /v1/txn', { then: reads(500, keyAt(0)) })).toBe(413);
  const write = { set: 'own', value: 'x'.repeat(500_000) };
  expect(await call('native', 'POST /v1/txn', { then: [write, ...reads(500, 'own')] })).toBe(413);
});

test('etcd and Consul return ranges of up to 64 MiB, and refuse larger ones', async () => {
  const largest = interval(keyAt(0), keyAt(133));
  expect(await call('etcd', 'POST /v3/kv/range', largest)).toBe(200);
  expect(await call('etcd', 'POST /v3/kv/txn', { success: [{ request_range: largest }] })).toBe(200);
  expect(await call('etcd', 'POST /v3/kv/range', interval('big/', 'big0'))).toBeGreaterThanOrEqual(400);
  expect(await call('consul', 'GET /v1/kv/big/0?recurse')).toBe(200);
  expect(await call('consul', 'GET /v1/kv/big/?recurse')).toBeGreaterThanOrEqual(400);
});

test('all keys can be deleted at once, restored, and deleted again', async () => {
  const { entries } = await db.history(keyAt(keyCount - 1), { as: 'bytes' });
  const all = interval('big/', 'big0');
  expect(await call('etcd', 'POST /v3/kv/deleterange', { ...all, prev_kv: true })).toBeGreaterThanOrEqual(400);
  expect(await call('consul', 'DELETE /v1/kv/big/?recurse')).toBe(200);
  expect(await call('native', 'GET /v1/history?prefix=big/&limit=1000&timeout=60000')).toBe(200);
  const options = { prefix: true, revision: entries[0]?.revision ?? 0, atomic: false, as: 'bytes' } as const;
  expect((await db.rollback('big/', options)).applied).toBe(keyCount);
  expect(await call('native', 'DELETE /v1/kv?prefix=big/&timeout=60000')).toBe(200);
  region.requireNoCrash();
});

test('the number of keys in a response follows the size of the heap', async () => {
  // The earlier time has been trimmed from the history by now.
  await markStart();
  for (let first = 100_000; first < 270_000; first += 500) {
    const then = Array.from({ length: 500 }, (_, i) => ({ set: `small/${first + i}`, value: 'x'.repeat(100) }));
    expect(await call('native', 'POST /v1/txn?timeout=60000', { then })).toBe(200);
  }
  expect(await grpcRangeBytes('small/', 'small/25')).toBeGreaterThan(150_000 * 100);
  expect(await call('etcd', 'POST /v3/kv/range', interval('small/', 'small/25'))).toBe(200);
  expect(await call('consul', 'GET /v1/kv/small/1?recurse')).toBe(200);
  expect(await call('consul', 'GET /v1/kv/small/?recurse')).toBeGreaterThanOrEqual(400);
  expect(await rollback('prefix=small/&dryRun=true')).toBe(413);
  expect(await rollback('prefix=small/2&dryRun=true')).toBe(200);
});
