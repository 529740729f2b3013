import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { RunningServer } from '../server.ts';
import { ConsulClient, type ConsulResponse } from '../testing/consul-client.ts';
import { rawConnection } from '../testing/consul-socket.ts';
import { TestRegion } from '../testing/region.ts';
import { TokenClient } from '../testing/secure-region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

// The differential test in test/compat/consul covers single calls. These tests cover blocking, limits and features that
// Consul lacks.

let region: TestRegion;
let server: RunningServer;
let consul: ConsulClient;
let native: TokenClient;

beforeAll(async () => {
  region = await TestRegion.start(['a'], { consulPort: 0, clientLimits: { watchesMax: 3 } });
  server = region.node('a').server as RunningServer;
  consul = new ConsulClient(server);
  await consul.untilServing();
  native = new TokenClient(await TestClient.greeted(server.clientUrl));
});
afterAll(async () => {
  await region.stop();
  expect(region.logLines.filter((line) => line.includes('a front end failed'))).toEqual([]);
});

const kv = (Verb: string, Key: string, more: object = {}): object => ({ KV: { Verb, Key, ...more } });

/** Starts a query that blocks at the current index of `path`, and waits until the node holds it. */
async function block(path: string): Promise<{ readonly before: number; readonly response: Promise<ConsulResponse> }> {
  const { index } = await consul.call(`GET ${path}`);
  const response = consul.call(`GET ${path}&index=${index}`);
  await consul.untilBlocking(1);
  return { before: index, response };
}

describe('a blocking query', () => {
  test.each(['', 'stale', 'consistent'])(
    'on a key (%s) returns its next value, and ignores other keys',
    async (mode) => {
      await consul.json('PUT /v1/kv/wait/key', 'old');
      const { before, response } = await block(`/v1/kv/wait/key?raw&${mode}`);
      await consul.json('PUT /v1/kv/wait/key2', 'other');
      await consul.json('PUT /v1/kv/wait/key', 'new');
      expect(await response).toMatchObject({ text: 'new', index: before + 2 });
    },
  );

  test('on a missing key returns when the key is created', async () => {
    const { response } = await block('/v1/kv/wait/created?raw');
    await consul.json('PUT /v1/kv/wait/created', 'here');
    expect(await response).toMatchObject({ status: 200, text: 'here' });
  });

  test('on a prefix returns a higher index when its newest key is deleted', async () => {
    for (const key of ['a', 'b']) await consul.json(`PUT /v1/kv/tree/${key}`, key);
    const { before, response } = await block('/v1/kv/tree/?keys');
    await consul.json('DELETE /v1/kv/tree/b');
    expect(await response).toMatchObject({ text: '["tree/a"]', index: before + 1 });
  });

  test('on a held key returns when the session ends', async () => {
    const session = await consul.createSession();
    await consul.json(`PUT /v1/kv/wait/lock?acquire=${session}`, 'held');
    const { response } = await block('/v1/kv/wait/lock?');
    await consul.json(`PUT /v1/session/destroy/${session}`);
    expect((await response).text).toMatch(/"LockIndex":1,.*"Value":"aGVsZA==","CreateIndex"/);
  });

  test("returns when the key is written through Skerry's native API", async () => {
    const { response } = await block('/v1/kv/wait/native?raw');
    await region.set('a', 'wait/native', 'shared');
    expect((await response).text).toBe('shared');
  });

  test('with an old index returns without waiting', async () => {
    await consul.json('PUT /v1/kv/wait/old', 'one');
    const { index } = await consul.call('GET /v1/kv/wait/old');
    await consul.json('PUT /v1/kv/wait/old', 'two');
    expect(await consul.outcome(`GET /v1/kv/wait/old?raw&index=${index}`)).toBe('200 two');
  });

  test('returns the same result when its wait ends, and not earlier', async () => {
    await consul.json('PUT /v1/kv/wait/same', 'same');
    const { index } = await consul.call('GET /v1/kv/wait/same');
    const startMs = performance.now();
    expect(await consul.call(`GET /v1/kv/wait/same?raw&index=${index}&wait=200ms`)).toMatchObject({
      text: 'same',
      index,
    });
    expect(performance.now() - startMs).toBeGreaterThan(190);
    await consul.untilBlocking(0);
  });

  test('on sessions returns when a session is created or destroyed', async () => {
    const next = async (path: string, change: () => Promise<unknown>): Promise<ConsulResponse> => {
      const { index } = await consul.call(`GET ${path}`);
      const idle = await consul.gauge('requests_open');
      const response = consul.call(`GET ${path}?index=${index}`);
      await until('the query blocks', async () => (await consul.gauge('requests_open')) > idle);
      await change();
      expect((await response).index).toBeGreaterThan(index);
      return response;
    };
    let session = '';
    const listed = await next('/v1/session/list', async () => (session = await consul.createSession()));
    expect(listed.text).toContain(session);
    const destroy = (): Promise<unknown> => consul.json(`PUT /v1/session/destroy/${session}`);
    expect((await next(`/v1/session/info/${session}`, destroy)).text).toBe('[]');
  });

  test('beyond the limit gets 429, and a client that disconnects frees its place', async () => {
    const leaving = new AbortController();
    const line = 'GET /v1/kv/wait/never?index=999999999';
    const open = [1, 2, 3].map(() => consul.call(line, { signal: leaving.signal }).catch(() => null));
    await consul.untilBlocking(3);
    expect(await consul.outcome(line)).toMatch(/^429 Too many blocking queries \(3\)/);
    expect(await consul.outcome('GET /v1/session/list?index=999999999')).toMatch(/^429 /);
    expect(await consul.outcome('GET /v1/kv/wait/never')).toBe('404 ');
    leaving.abort();
    await Promise.all(open);
    await consul.untilBlocking(0);
    expect(await consul.outcome(`${line}&wait=1ms`)).toBe('404 ');
  });
});

describe('a session', () => {
  test('is a lease of twice its TTL', async () => {
    const name = `consul.${await consul.createSession({ TTL: '10.0s' })}`;
    const answer = await native.ask({ kind: 'leases', name, prefix: false, after: '', limit: 0, consistent: true });
    expect(answer).toMatchObject({ entries: [{ ttlMs: 20_000 }] });
  });

  test('that expires blocks other sessions from its keys for the lock delay, and no longer', async () => {
    const [first, second] = [await consul.createSession({ LockDelay: '500ms' }), await consul.createSession()];
    await consul.json(`PUT /v1/kv/delayed?acquire=${first}`);
    const startMs = performance.now();
    await consul.json(`PUT /v1/session/destroy/${first}`);
    await until(
      'the delay ends',
      async () => (await consul.json(`PUT /v1/kv/delayed?acquire=${second}`)) === true,
      14_000,
    );
    expect(performance.now() - startMs).toBeGreaterThan(490);
  });

  test("still holds its key after the key is written through Skerry's native API", async () => {
    const Session = await consul.createSession();
    await consul.json(`PUT /v1/kv/held?acquire=${Session}`);
    await region.set('a', 'held', 'x');
    expect(await consul.json('GET /v1/kv/held')).toMatchObject([{ Session, Value: 'eA==' }]);
  });

  test('that a native client granted is listed, whatever its description', async () => {
    const session = { behavior: 'delete', lockDelayMs: 5, description: '{"lockDelayNs":"x","name":[' } as const;
    await native.ask({ kind: 'leaseGrant', lease: 'consul.odd', key: '', ttlMs: 60_000, session });
    expect(await consul.json('GET /v1/session/list')).toContainEqual(
      expect.objectContaining({ ID: 'odd', LockDelay: 5e6 }),
    );
  });
});

test('a transaction that writes and then deletes a tree leaves only its later writes', async () => {
  const steps = [kv('set', 'gone/a'), kv('set', 'gone/b'), kv('delete-tree', 'gone/'), kv('set', 'gone/c')];
  await consul.json('PUT /v1/txn', steps);
  expect(await consul.json('GET /v1/kv/gone/?keys')).toEqual(['gone/c']);
});

test('rewriting an equal value raises the index', async () => {
  const write = async (): Promise<number> => {
    await consul.json('PUT /v1/kv/equal', 'same');
    return (await consul.call('GET /v1/kv/equal')).index;
  };
  expect(await write()).toBeLessThan(await write());
});

test('a stored web page is served as plain text', async () => {
  await consul.json('PUT /v1/kv/page', '<html><script></script>');
  const { headers } = await consul.call('GET /v1/kv/page?raw');
  expect([headers.get('content-type'), headers.get('x-content-type-options')]).toEqual([
    'text/plain; charset=utf-8',
    'nosniff',
  ]);
});

test('the status endpoints describe the region', async () => {
  const address = new URL(server.peerUrl).host;
  expect(await consul.json('GET /v1/status/leader')).toBe(address);
  expect(await consul.json('GET /v1/status/peers')).toEqual([address]);
  expect(await consul.json('GET /v1/agent/self')).toMatchObject({ Config: { NodeName: 'a', Datacenter: 'region-1' } });
});

describe('a refusal states its reason', () => {
  beforeAll(() =>
    fetch(`${server.clientUrl.replace('ws:', 'http:')}/v1/counter/counted`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"add":1}',
    }),
  );

  const long = 'k'.repeat(1_025);
  const rows: readonly (readonly [what: string, line: string, expected: RegExp, body?: string | object])[] = [
    ['a key that is not UTF-8', 'PUT /v1/kv/a%ff', /^400 .*UTF-8/],
    ['a lone surrogate', 'PUT /v1/txn', /^400 .*UTF-8/, [kv('set', '\ud800')]],
    ['U+0000 in a path', 'GET /v1/kv/%00skerry/?recurse', /^400 .*unprintable/],
    ['U+0000 in a transaction', 'PUT /v1/txn', /^400 .*U\+0000/, [kv('get-tree', '\0skerry/')]],
    ['a long key', `PUT /v1/kv/${long}`, /^400 .*1025 bytes, and the limit is 1024/],
    ['a long key in a transaction', 'PUT /v1/txn', /^400 .*1025 bytes/, [kv('set', long)]],
    ['a key of another type', 'PUT /v1/kv/counted', /^400 .*another value type/],
    ['a key of another type in a transaction', 'PUT /v1/txn', /^409 .*another value type/, [kv('set', 'counted')]],
    ['a large value', 'PUT /v1/kv/large', /^413 Request body\(524289 bytes\) too large/, 'x'.repeat(524_289)],
    ['a large transaction', 'PUT /v1/txn', /^413 /, [kv('set', 'large', { Value: 'AAAA'.repeat(131_072) })]],
    ['deep nesting', 'PUT /v1/txn', /^400 .*nested too deeply/, '['.repeat(200_000)],
    ['a repeated member', 'PUT /v1/txn', /^400 .*Verb must occur only once/, '[{"KV":{"Verb":"cas","verb":"set"}}]'],
    ['broken JSON', 'PUT /v1/session/create', /^400 Request decode failed: ./, '{"TTL"'],
    ['a long session name', 'PUT /v1/session/create', /^400 .*shorten its name/, { Name: 'n'.repeat(3_000) }],
    ['a session check', 'PUT /v1/session/create', /^501 .*health checks/, { Checks: ['web'] }],
    ['a service check', 'PUT /v1/session/create', /^501 .*health checks/, { ServiceChecks: [{ ID: 'web' }] }],
    ['a catalog operation', 'PUT /v1/txn', /^501 .*catalog/, [kv('set', 'large'), { Node: { Verb: 'get' } }]],
    ['the catalog', 'GET /v1/catalog/services', /^501 .*service catalog/],
    ['service registration', 'PUT /v1/agent/service/register', /^501 .*service catalog/],
    ['health checks', 'GET /v1/health/service/web', /^501 .*health checks/],
    ['the service mesh', 'GET /v1/connect/ca/roots', /^501 .*service mesh/],
    ['ACL management', 'PUT /v1/acl/token', /^501 .*ACL management/],
    ['events', 'PUT /v1/event/fire/deploy', /^501 .*events/],
    ['a namespace', 'PUT /v1/kv/large?ns=team', /^400 .*Namespaces/],
    ['a namespace in a transaction', 'PUT /v1/txn', /^501 .*namespaces/, [kv('set', 'large', { Namespace: 'team' })]],
    ['an admin partition', 'PUT /v1/kv/large?partition=team', /^501 .*partitions/],
    ['an unknown path', 'GET /v2/keys', /^404 Invalid URL path/],
  ];
  test.each(rows.map(([what, line, expected, body]) => ({ what, line, expected, body })))(
    '$what',
    async ({ line, expected, body }) => {
      expect(await consul.outcome(line, body)).toMatch(expected);
      expect(await consul.outcome('GET /v1/kv/large')).toBe('404 ');
    },
  );

  test('a chunked body is refused once it exceeds the limit', async () => {
    const socket = await rawConnection(server);
    socket.write(
      `PUT /v1/kv/large HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n90000\r\n${'x'.repeat(0x90000)}`,
    );
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 413 /);
  });

  test('a body that ends early is not stored', async () => {
    const socket = await rawConnection(server);
    socket.resume().end('PUT /v1/kv/large HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nhalf');
    await once(socket, 'close');
    expect(await consul.outcome('GET /v1/kv/large')).toBe('404 ');
  });
});

describe('without a quorum', () => {
  let three: TestRegion;
  let last: ConsulClient;
  let blocked: Promise<ConsulResponse>;

  beforeAll(async () => {
    three = await TestRegion.start(['a', 'b', 'c'], { consulPort: 0, staleReadPrefixes: ['dns/'] });
    last = new ConsulClient(three.node('c').server as RunningServer);
    await last.untilServing();
    for (const key of ['dns/web', 'app']) await last.json(`PUT /v1/kv/${key}`, 'kept');
    blocked = last.call('GET /v1/kv/app?index=999999999');
    await last.untilBlocking(1);
    await Promise.all([three.kill('a'), three.kill('b')]);
    await until('the node has no leader', async () => (await last.json('GET /v1/status/leader')) === '', 30_000);
  });
  afterAll(() => three.stop());

  test('stale reads and reads under staleReadPrefixes succeed, and report that there is no leader', async () => {
    for (const path of ['kv/app?stale', 'kv/dns/?recurse', 'session/list?stale']) {
      const { status, headers } = await last.call(`GET /v1/${path}`);
      expect([path, status, headers.get('x-consul-knownleader')]).toEqual([path, 200, 'false']);
      expect(Number(headers.get('x-consul-lastcontact'))).toBeGreaterThan(0);
    }
    expect(await last.json('PUT /v1/txn?stale', [kv('get', 'app')])).toMatchObject({ KnownLeader: false });
  });

  test('all other calls fail with 500, and so does an open blocking query', async () => {
    const lines = [
      'GET /v1/kv/app',
      'GET /v1/kv/app?max_stale=1ms',
      'GET /v1/kv/dns/web?consistent',
      'GET /v1/session/list',
    ];
    const responses = await Promise.all([...[...lines, 'PUT /v1/kv/dns/web'].map((line) => last.call(line)), blocked]);
    for (const { status, text } of responses)
      expect(`${status} ${text}`).toMatch(/^500 (No cluster leader|leadership lost)/);
  });
});
