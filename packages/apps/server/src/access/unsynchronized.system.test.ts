import { newToken } from '@skerry/node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import { freePorts } from '../../../../../test/support/ports.ts';
import { SecureRegion } from '../testing/secure-region.ts';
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
  expect((await secure.http('GET /v1/kv/k', { token: known })).status).toBe(200);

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
