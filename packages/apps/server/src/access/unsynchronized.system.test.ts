import { newToken } from '@skerry/node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64, type Plain } from '../../../../store/etcd/src/testing/reflection.ts';
import { freePorts } from '../../../../../test/support/ports.ts';
import { bootstrapToken, SecureRegion } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

/* Each port of a region that started empty, and whose only other region is down. */

const token = newToken().text;
let secure: SecureRegion;
let etcd: GrpcClient;

beforeAll(async () => {
  const [unused] = await freePorts(1);
  const regions = [{ region: 'other', urls: [`ws://127.0.0.1:${unused}`] }];
  secure = await SecureRegion.start(['a'], { regions, etcdPort: 0, consulPort: 0 });
  etcd = new GrpcClient(secure.server.etcdUrl ?? '');
});

afterAll(async () => {
  etcd.close();
  await secure.region.stop();
});

async function responses(): Promise<Record<string, unknown>> {
  const { status, body } = await secure.http('GET /v1/kv/k', { token });
  const consul = await fetch(`${secure.server.consulUrl}/v1/kv/k?token=${token}`, { headers: { connection: 'close' } });
  return {
    http: [status, body['retry']],
    admin: (await secure.http('GET /status', { token, port: 'admin' })).status,
    login: (await secure.http('GET /v1/access/login', { token })).status,
    consul: consul.status,
    etcd: (await etcd.call('Range', { key: base64('k') }, { token })).code,
    etcdLogin: (await etcd.call('Authenticate', { name: 'root', password: token })).code,
  };
}

test('every port refuses conditions and reads that find nothing with a status to retry, and accepts blind writes', async () => {
  const headers = { authorization: `Bearer ${bootstrapToken}`, connection: 'close' };
  const refusal = (status: number): unknown => [status, expect.stringContaining('skerry region declare-first')];
  const send = async (url: string, init: RequestInit = {}): Promise<unknown> => {
    const response = await fetch(url, { ...init, headers: { ...headers, ...init.headers } });
    return [response.status, await response.text()];
  };
  const [http, consul] = [secure.server.clientUrl.replace('ws:', 'http:'), secure.server.consulUrl];
  const put = { method: 'PUT', body: 'v' };
  expect(await send(`${http}/v1/kv/absent`)).toEqual(refusal(503));
  expect(await send(`${http}/v1/kv/absent`, { ...put, headers: { 'if-none-match': '*' } })).toEqual(refusal(503));
  expect(await send(`${http}/v1/kv/blind`, put)).toEqual([200, expect.stringContaining('"behind":true')]);

  await until('the history is on', async () => ((await send(`${consul}/v1/kv/blind`)) as number[])[0] === 200);
  for (const path of ['absent', 'b?recurse']) expect(await send(`${consul}/v1/kv/${path}`)).toEqual(refusal(500));
  expect(await send(`${consul}/v1/kv/absent?cas=0`, put)).toEqual(refusal(500));
  expect(await send(`${consul}/v1/kv/absent?stale`)).toEqual([404, '']);
  expect(await send(`${consul}/v1/kv/blind`, put)).toEqual([200, 'true']);

  const call = (method: 'Put' | 'Range' | 'Txn', request: Plain) =>
    etcd.call(method, request, { token: bootstrapToken });
  const [key, unavailable] = [
    base64('absent'),
    { code: 14, message: expect.stringContaining('declare-first') as unknown },
  ];
  expect(await call('Range', { key })).toMatchObject(unavailable);
  const create = { compare: [{ key, target: 'CREATE', create_revision: '0' }], success: [{ request_put: { key } }] };
  expect(await call('Txn', create)).toMatchObject(unavailable);
  expect(await call('Range', { key, serializable: true })).toMatchObject({ code: 0 });
  for (const method of ['Put', 'Range'] as const)
    expect(await call(method, { key: base64('blind') })).toMatchObject({ code: 0 });
});

test('every port tells an unknown token to retry until the region is synchronized, and refuses it afterwards', async () => {
  const [invalidArgument, unavailable, unauthenticated] = [3, 14, 16];
  expect(await responses()).toEqual({
    http: [503, 'later'],
    admin: 503,
    login: 503,
    consul: 500,
    etcd: unavailable,
    etcdLogin: unavailable,
  });
  await expect(secure.connect(token)).rejects.toThrow('503');
  const known = await secure.token('shop', [{ prefix: '', allow: ['read'] }]);
  expect((await secure.http('GET /v1/kv/k?consistent=false', { token: known })).status).toBe(200);

  await secure.http('POST /admin/regions', { body: { first: true }, port: 'admin' });
  await until('the token is refused', async () => (await secure.http('GET /v1/kv/k', { token })).status === 401);
  expect(await responses()).toEqual({
    http: [401, 'no'],
    admin: 401,
    login: 200,
    consul: 403,
    etcd: unauthenticated,
    etcdLogin: invalidArgument,
  });
});
