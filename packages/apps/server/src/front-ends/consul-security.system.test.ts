import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { filesOf } from '../../../cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../cli/src/commands/certs/folder.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { TestRegion } from '../testing/region.ts';
import { bootstrapToken, SecureRegion } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

const shopRules = [{ prefix: 'shop/', allow: ['read', 'write', 'watch'] }];
const listedPage = 'https://app.example.com';

let secure: SecureRegion;
let admin: ConsulClient;
let shop: ConsulClient;
let shopToken: string;

beforeAll(async () => {
  const settings = { consulPort: 0, auditPrefixes: ['billing/'], allowedOrigins: [listedPage] };
  secure = await SecureRegion.start(['a'], { ...settings, clientLimits: { watchesMax: 1 } });
  shopToken = await secure.token('shop', shopRules);
  admin = new ConsulClient(secure.server, { token: bootstrapToken });
  shop = new ConsulClient(secure.server, { token: shopToken });
  await admin.untilServing();
  for (const key of ['billing/card', 'shop/cart']) await admin.json(`PUT /v1/kv/${key}`, key);
});
afterAll(() => secure.region.stop());

describe('a token', () => {
  test('is accepted in either header and in the query', async () => {
    const anonymous = new ConsulClient(secure.server);
    const responses = await Promise.all([
      anonymous.call('GET /v1/kv/shop/cart', { headers: { 'x-consul-token': shopToken } }),
      anonymous.call('GET /v1/kv/shop/cart', { headers: { authorization: `Bearer ${shopToken}` } }),
      anonymous.call(`GET /v1/kv/shop/cart?token=${shopToken}`),
    ]);
    expect(responses.map(({ status }) => status)).toEqual([200, 200, 200]);
    expect(await anonymous.outcome('GET /v1/kv/shop/cart')).toMatch(/^403 Permission denied/);
    expect(await anonymous.outcome('GET /v1/kv/shop/cart?token=wrong')).toMatch(/^403 ACL not found/);
  });

  test('lists only the keys that it may read, and its blocking query ignores changes of other keys', async () => {
    const { text, index } = await shop.call('GET /v1/kv/?keys&separator=/');
    expect(text).toBe('["shop/"]');
    const response = shop.call(`GET /v1/kv/?keys&index=${index}`);
    await admin.untilBlocking(1);
    await admin.json('PUT /v1/kv/billing/more');
    await admin.json('PUT /v1/kv/shop/more');
    expect((await response).text).toBe('["shop/cart","shop/more"]');
  });

  test('takes and releases a lock with its own session', async () => {
    const session = await shop.createSession({ TTL: '1h' });
    expect(await shop.json(`PUT /v1/kv/shop/lock?acquire=${session}`)).toBe(true);
    expect(await shop.json(`PUT /v1/session/renew/${session}`)).toMatchObject([{ ID: session }]);
    expect(await shop.json(`PUT /v1/kv/shop/lock?release=${session}`)).toBe(true);
    expect(await shop.json(`PUT /v1/session/destroy/${session}`)).toBe(true);
  });

  test("cannot exhaust another token's quota of blocking queries, and its own queries end with 403 when it is revoked", async () => {
    const greedy = new ConsulClient(secure.server, { token: await secure.token('greedy', shopRules) });
    const line = 'GET /v1/kv/shop/cart?index=999999999';
    const held = greedy.outcome(line);
    await admin.untilBlocking(1);
    expect(await greedy.outcome(line)).toMatch(/^429 /);
    expect(await shop.outcome(`${line}&wait=1ms`)).toMatch(/^200 /);
    await secure.http('DELETE /v1/access/tokens/greedy');
    expect(await held).toMatch(/^403 /);
  });
});

test('a token over its rate limit gets 429, but can still renew its session', async () => {
  const token = await secure.token('slow', shopRules);
  const slow = new ConsulClient(secure.server, { token });
  const session = await slow.createSession({ TTL: '1h' });
  await secure.http('PUT /v1/access/roles/slow', { body: { rules: shopRules, limit: { requestsPerSecond: 1 } } });
  for (const line of ['GET /v1/kv/shop/cart', 'PUT /v1/kv/shop/cart', 'GET /v1/session/list', 'GET /v1/status/leader'])
    await until(
      `${line} is limited`,
      async () => {
        const { status, headers } = await slow.call(line);
        return status === 429 && headers.has('retry-after');
      },
      30_000,
    );
  for (let round = 0; round < 5; round++)
    expect(await slow.outcome(`PUT /v1/session/renew/${session}`)).toMatch(/^200 /);
});

test('a token over its rate limit can still monitor its lock and its semaphore', async () => {
  const holder = new ConsulClient(secure.server, { token: await secure.token('holder', shopRules) });
  const session = await holder.createSession({ TTL: '1h' });
  await holder.json(`PUT /v1/kv/shop/leader?acquire=${session}`);
  await holder.json('PUT /v1/kv/shop/slots/.lock?cas=0');
  await secure.http('PUT /v1/access/roles/holder', { body: { rules: shopRules, limit: { requestsPerSecond: 4 } } });
  const isRefused = async (): Promise<boolean> => (await holder.call('GET /v1/kv/shop/cart?consistent')).status === 429;
  for (const path of [
    'kv/shop/leader?consistent',
    'kv/shop/slots?consistent&recurse',
    'kv/shop/leader?index=999999&wait=1ms',
    'session/list?index=999999&wait=1ms',
  ]) {
    await until('another read is refused', isRefused, 30_000);
    expect([path, await holder.outcome(`GET /v1/${path}`)]).toEqual([path, expect.stringMatching(/^200 /)]);
  }
});

describe('the audit log', () => {
  async function linesOf(call: () => Promise<unknown>): Promise<unknown[]> {
    const { logLines: said } = secure.region;
    const first = said.length;
    await call();
    return said
      .slice(first)
      .filter((line) => line.includes('"audit":true'))
      .map((line): unknown => JSON.parse(line));
  }

  test.each([
    'GET /v1/kv/billing/card',
    'PUT /v1/kv/billing/card',
    'GET /v1/kv/?recurse',
    'DELETE /v1/kv/bill?recurse',
  ])('records %s', async (line) => expect(await linesOf(() => admin.call(line))).toHaveLength(1));

  test('records a refused transaction on an audited key with its caller, and does not record calls on unaudited keys', async () => {
    const body = [{ KV: { Verb: 'set', Key: 'billing/card' } }];
    expect(await linesOf(() => shop.call('PUT /v1/txn', { body }))).toMatchObject([
      { who: expect.stringContaining('shop'), keys: ['billing/card'], refused: expect.any(String) },
    ]);
    expect(await linesOf(() => shop.call('GET /v1/kv/shop/?recurse'))).toEqual([]);
  });
});

describe('a web page', () => {
  test('of a foreign origin cannot write', async () => {
    const { status, text, headers } = await admin.call('PUT /v1/kv/page', {
      headers: { origin: 'https://other.example' },
    });
    expect([status, headers.get('access-control-allow-origin')]).toEqual([400, null]);
    expect(text).toContain('allowedOrigins');
    expect(await admin.outcome('GET /v1/kv/page')).toBe('404 ');
  });

  test('of a listed origin passes the preflight request without a token, and can read the index', async () => {
    const asked = { origin: listedPage, 'access-control-request-headers': 'x-consul-token' };
    const preflight = await new ConsulClient(secure.server).call('OPTIONS /v1/kv/shop/cart', { headers: asked });
    expect(preflight.headers.get('access-control-allow-headers')).toBe('x-consul-token');
    const { headers } = await shop.call('GET /v1/kv/shop/cart', { headers: { origin: listedPage } });
    expect(headers.get('access-control-allow-origin')).toBe(listedPage);
    expect(headers.get('access-control-expose-headers')).toContain('X-Consul-Index');
  });
});

test('with TLS and tlsClients, the port serves only clients that have a certificate', async () => {
  const folder = createTestDirectory('consul-tls');
  onTestFinished(() => removeTestDirectory(folder));
  const nodes = [{ cluster: 'test', region: 'region-1', node: 'a', hosts: ['127.0.0.1'] }];
  await makeCertificates({ folder, nodes, clients: ['ops'], days: 30 });
  const { ca: tlsCa, cert: tlsCert, key: tlsKey } = filesOf(folder, 'a');
  const region = await TestRegion.plan(['a'], { consulPort: 0, tlsCa, tlsCert, tlsKey, tlsClients: true });
  onTestFinished(() => region.stop());
  const server = await region.startNode('a', { bootstrap: ['a'] });
  const ops = filesOf(folder, 'ops');
  const [ca, cert, key] = [ops.ca, ops.cert, ops.key].map((file) => readFileSync(file, 'utf8')) as [
    string,
    string,
    string,
  ];

  expect(server.consulUrl).toMatch(/^https:/);
  await new ConsulClient(server, { tls: { ca, cert, key } }).untilServing();
  await expect(new ConsulClient(server, { tls: { ca } }).call('GET /v1/kv/?keys')).rejects.toThrow(
    /certificate|reset|hang up/i,
  );
  const plain = new ConsulClient({ ...server, consulUrl: server.consulUrl?.replace('https', 'http') ?? '' });
  expect(await plain.outcome('GET /v1/kv/?keys')).toMatch(/^4\d\d .*TLS/s);
});
