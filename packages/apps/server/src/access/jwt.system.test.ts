import { generateKeyPairSync } from 'node:crypto';
import type { RequestListener } from 'node:http';
import { protocolVersion } from '@skerry/protocol';
import { SignJWT, UnsecuredJWT } from 'jose';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { KeyServer } from '../testing/key-server.ts';
import { bootstrapToken, outcomeOf, SecureRegion, setOf } from '../testing/secure-region.ts';
import { TestClient } from '../testing/test-client.ts';
import { TestKey } from '../../../node/src/testing/test-issuers.ts';
import { until } from '../testing/until.ts';
import { fetchKeys } from '../node/access-parts.ts';

const rules = [{ prefix: 'shop/', allow: ['read', 'write', 'watch'] }];
const inSeconds = (seconds: number): number => Date.now() / 1_000 + seconds;
const containing = (text: string): unknown => expect.stringContaining(text);

let provider: KeyServer;
let secure: SecureRegion;
let etcd: GrpcClient;

beforeAll(async () => {
  [provider, secure] = await Promise.all([
    KeyServer.start(),
    SecureRegion.start(['a'], { etcdPort: 0, consulPort: 0 }),
  ]);
  await secure.trust(provider, rules);
  etcd = new GrpcClient(secure.server.etcdUrl ?? '');
  const put = { key: base64('shop/k'), value: base64('v') };
  await until('the history is on', async () => (await etcd.call('Put', put, { token: bootstrapToken })).code === 0);
});
afterAll(async () => {
  etcd.close();
  provider.stop();
  await secure.region.stop();
});

/** The result of reading `shop/k` with the token, for each API. */
async function outcomes(token: string): Promise<object> {
  const socket = await TestClient.open(secure.server.clientUrl, { headers: { authorization: `Bearer ${token}` } });
  socket.send({ kind: 'hello', protocolVersion, cluster: null });
  await until('a response', () => socket.messages.length > 0);
  socket.socket.terminate();
  return {
    native: socket.of('goodbye')[0]?.code ?? socket.messages[0]?.kind,
    http: (await secure.http('GET /v1/kv/shop/k', { token })).status,
    etcdPassword: (await etcd.call('Authenticate', { name: 'anybody', password: token })).message,
    etcd: (await etcd.call('Range', { key: base64('shop/k') }, { token })).message,
    consul: (await new ConsulClient(secure.server, { token }).call('GET /v1/kv/shop/k')).status,
  };
}

const accepted = { native: 'welcome', http: 200, etcdPassword: '', etcd: '', consul: 200 };
const refused = {
  native: 'UNAUTHENTICATED',
  http: 401,
  etcdPassword: containing('authentication failed'),
  etcd: containing('invalid auth token'),
  consul: 403,
};

test('all four APIs accept a valid JWT, for its prefix only', async () => {
  const token = await provider.sign({ aud: ['other', 'skerry'], nbf: inSeconds(50), iat: inSeconds(50) });
  expect(await outcomes(token)).toEqual(accepted);
  expect((await secure.http('GET /v1/kv/billing/k', { token })).status).toBe(403);
});

test.each<[string, string, () => Promise<string> | string]>([
  ['has expired', 'expired', () => provider.sign({ exp: inSeconds(-0.001) })],
  ['is not valid yet', 'early', () => provider.sign({ nbf: inSeconds(90) })],
  ['has no exp', 'claim', () => provider.sign({ exp: undefined })],
  ['has no audience', 'audience', () => provider.sign({ aud: undefined })],
  ['has another audience', 'audience', () => provider.sign({ aud: 'not-skerry' })],
  ['has a list of other audiences', 'audience', () => provider.sign({ aud: ['a', 'skerry2'] })],
  ['has another issuer', 'issuer', () => provider.sign({ iss: `${provider.url}/other` })],
  ['has an unknown key', 'signature', async () => (await TestKey.create('first')).sign(provider.claims())],
  [
    'brings its own key',
    'signature',
    async () => {
      const key = await TestKey.create('first');
      return key.sign(provider.claims(), { jwk: key.jwk, jku: `${provider.url}/keys` });
    },
  ],
  ['has alg: none', 'algorithm', () => new UnsecuredJWT({ ...provider.claims() }).encode()],
  [
    'has a symmetric algorithm',
    'algorithm',
    () =>
      new SignJWT({ ...provider.claims() })
        .setProtectedHeader({ alg: 'HS256', kid: 'first' })
        .sign(Buffer.from(JSON.stringify(provider.keys[0]?.jwk))),
  ],
  [
    'has an altered payload',
    'signature',
    async () => {
      const [header, , signature] = (await provider.sign({ groups: [] })).split('.');
      return [header, Buffer.from(JSON.stringify(provider.claims())).toString('base64url'), signature].join('.');
    },
  ],
  ['matches no binding', 'binding', () => provider.sign({ groups: ['other'] })],
])('all four APIs refuse a JWT that %s, and the log has the reason but not the token', async (_, reason, make) => {
  const token = await make();
  const fetches = provider.fetches;
  expect(await outcomes(token)).toEqual(refused);
  expect(provider.fetches).toBe(fetches);
  const { body } = await secure.http('POST /v1/access/explain', { body: { token } });
  expect(body).toMatchObject({ refusal: { reason } });
  const log = secure.region.logLines.join();
  expect(log).toContain(`"reason":"${reason}"`);
  expect(log).not.toContain(token.split('.')[1]);
});

test('a rotated key works at once', async () => {
  provider.keys = [await TestKey.create('rotated'), ...provider.keys];
  expect(await outcomes(await provider.sign())).toEqual(accepted);
});

describe("a JWT's identity, rather than the token itself,", () => {
  test('owns a lease', async () => {
    const grant = { ID: '77', TTL: 600 };
    expect(await etcd.call('LeaseGrant', grant, { token: await provider.sign() })).toMatchObject({ code: 0 });
    const revoke = async (token: string): Promise<string> =>
      (await etcd.call('LeaseRevoke', { ID: '77' }, { token })).message;
    expect(await revoke(await provider.sign({ sub: 'bob' }))).toContain('permission denied');
    expect(await revoke(await secure.token('alice', rules))).toContain('permission denied');
    expect(await revoke(await provider.sign({ jti: 'renewed' }))).toBe('');
  });

  test('owns an idempotency key', async () => {
    const put = async (token: string): Promise<unknown> => {
      const headers = { authorization: `Bearer ${token}`, 'idempotency-key': 'once' };
      const url = `${secure.server.clientUrl.replace('ws', 'http')}/v1/kv/shop/once`;
      return (await fetch(url, { method: 'PUT', headers, body: 'v' })).headers.get('etag');
    };
    const version = await put(await provider.sign());
    expect(await put(await provider.sign({ jti: 'renewed' }))).toBe(version);
    expect(await put(await provider.sign({ sub: 'bob' }))).not.toBe(version);
  });
});

test('a watch whose token has expired ends instead of skipping an event', async () => {
  const exp = inSeconds(0.5);
  const { socket } = await secure.connect(await provider.sign({ exp }));
  const admin = await secure.connect(bootstrapToken);
  socket.request(1, { kind: 'watch', key: '', prefix: true, cursor: '' });
  let written = 0;
  // The watch fails at the first write after the expiry, unless the node's periodic check closes the connection first.
  while (socket.closed === null && socket.of('answer').at(-1)?.answer.kind !== 'error')
    await admin.ask(setOf(`shop/event-${written++}`, 'v'));
  expect(Date.now() / 1_000).toBeGreaterThanOrEqual(exp);
  const answers = socket.of('answer').map(({ answer }) => answer);
  const pages = answers.filter((answer) => answer.kind === 'watch');
  const [end] = [...answers.filter((answer) => answer.kind !== 'watch'), ...socket.of('goodbye')];
  expect(end).toMatchObject({ code: 'UNAUTHENTICATED' });
  expect(pages.filter(({ events }) => events.length === 0)).toEqual([]);
});

test('an idle etcd watch ends when its token expires', async () => {
  const token = await provider.sign({ exp: inSeconds(1) });
  const watch = etcd.open('Watch', { token }).send({ create_request: { key: base64('shop/idle') } });
  expect(await watch.received(1)).toMatchObject([{ created: true }]);
  expect(JSON.stringify(await watch.received(2).catch(String))).toContain('invalid auth token');
});

test.each(['bindings/shop', 'issuers/corp'])('deleting %s ends open connections', async (record) => {
  onTestFinished(() => secure.trust(provider, rules));
  const token = await provider.sign();
  const client = await secure.connect(token);
  const watch = etcd.open('Watch', { token }).send({ create_request: { key: base64('shop/k') } });
  await watch.received(1);
  expect((await secure.http(`DELETE /v1/access/${record}`)).status).toBe(200);
  expect(await outcomes(token)).toEqual(refused);
  await until('the connection ends', () => client.socket.closed !== null);
  expect(await watch.received(2).catch(String)).toSatisfy((end) => JSON.stringify(end).includes('invalid auth token'));
});

test.each([
  ['issuers/x', { url: 'http://login.example.com', audience: 'a' }, 'only on loopback'],
  ['issuers/x', { url: 'https://login.example.com', audience: '' }, 'must not be empty'],
  ['issuers/x', { url: 'https://a', audience: 'a', ca: 'text' }, 'must be a certificate'],
  ['issuers/x', { url: 'https://a', audience: 'a', jwks: { keys: [{ kty: 'oct', k: 'c2VjcmV0' }] } }, 'public key'],
  ['issuers/x', { url: 'https://a', audience: 'a', jwks: { keys: [{ kty: 'RSA' }] } }, 'must have an RSA'],
  ['issuers/x', { url: 'https://a', audience: 'a', jwks: '-----BEGIN PUBLIC KEY-----' }, 'PEM is not supported'],
  ['bindings/x', { issuer: 'corp', claims: [], roles: ['shop'] }, 'at least one claim'],
  ['bindings/x', { issuer: 'other', claims: [{ name: 'a', value: 'b' }], roles: ['shop'] }, 'issuer other'],
  ['bindings/x', { issuer: 'corp', claims: [{ name: 'a', value: 'b' }], roles: ['other'] }, 'role other'],
])('%s is refused with %j', async (record, body, detail) => {
  const response = await secure.http(`PUT /v1/access/${record}`, { body });
  expect(response).toMatchObject({ status: 400, body: { detail: containing(detail) } });
});

test('a refused request leaves no private key or token in the audit log', async () => {
  const key = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' });
  const issuer = { url: 'https://a', audience: 'a', jwks: { keys: [key] } };
  expect((await secure.http('PUT /v1/access/issuers/x', { body: issuer })).status).toBe(400);
  const token = await provider.sign();
  expect((await secure.http('POST /v1/access/explain', { token, body: { token } })).status).toBe(403);
  for (const secret of [key.d, token.split('.')[1]]) expect(secure.region.logLines.join()).not.toContain(secret);
});

test('a role that a binding uses cannot be deleted', async () => {
  expect((await secure.http('DELETE /v1/access/roles/shop')).body).toMatchObject({ detail: containing('bindings') });
});

test.each<[string, RequestListener]>([
  ['the status is 302', (_, response) => response.writeHead(302, { location: '/elsewhere' }).end()],
  ['more than 524288 bytes', (_, response) => response.end(' '.repeat(600_000))],
  ['not a JSON object', (_, response) => response.end('<html>')],
  ['must have an RSA', (_, response) => response.end('{"keys":[]}')],
  ['no complete response within 3000 ms', (_, response) => response.write('{')],
])('fetching keys fails with: %s', async (message, misbehave) => {
  const broken = await KeyServer.start();
  onTestFinished(broken.stop);
  broken.misbehave = misbehave;
  await expect(fetchKeys({ url: broken.url, audience: 'a' }, new AbortController().signal)).rejects.toThrow(message);
});

test('with the provider stopped, a restarted node without a quorum accepts a JWT, and reports the outage', async () => {
  const [stopped, three] = await Promise.all([
    KeyServer.start(),
    SecureRegion.start(['a', 'b', 'c'], { partitions: 1 }),
  ]);
  onTestFinished(() => three.region.stop());
  await three.trust(stopped, rules);
  expect(outcomeOf(await (await three.connect(await stopped.sign())).ask(setOf('shop/k', 'v')))).toBe('key');
  stopped.stop();
  await three.server.stop();
  for (const name of ['b', 'c']) await three.region.kill(name);
  await three.region.startNode('a', { bootstrap: ['a', 'b', 'c'] });
  await until('the node serves', async () => (await three.region.readiness('a', 'local')).status === 200);
  expect((await three.region.readiness('a')).status).toBe(503);

  const token = await stopped.sign({ jti: 'never seen' });
  expect(await three.http('GET /v1/kv/shop/k?consistent=false', { token })).toMatchObject({ body: { value: 'v' } });
  const metrics = async (): Promise<string> => (await three.fetch('GET /metrics', { port: 'admin' })).text();
  await until('the metric shows the outage', async () => /^skerry_issuers_failing\{.*\} 1$/m.test(await metrics()));
  const { body } = await three.http('GET /status', { port: 'admin' });
  expect(JSON.stringify(body['warnings'])).toMatch(
    /issuer corp cannot be fetched.*ECONNREFUSED.*last keys are used until/,
  );
});
