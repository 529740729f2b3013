import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { methods } from '../../../../store/etcd/src/generated/rpc.ts';
import { routes } from '../../../../store/etcd/src/services/routes.ts';
import { GrpcClient, type MethodName } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64, type Plain } from '../../../../store/etcd/src/testing/reflection.ts';
import { bootstrapToken, SecureRegion } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

/*
 * I17 for the etcd front end: a token for `shop/` tries every call on what belongs to an administrator, over gRPC and JSON. Each must
 * be rejected, or succeed without revealing the secret key, its value or its lease. A new call fails this test until it has a row.
 */

const key = base64('secret/password');
const secret = base64('correct-horse-battery');
const lease = '8675309';
const own = base64('shop/own');
const value = base64('changed');
const everything = { key: base64('\0'), range_end: base64('\0') };
/** Begins inside the token's prefix, and ends outside it. */
const beyond = { key: base64('shop/'), range_end: base64('\0') };

const denied = 'etcdserver: permission denied';
type Row = readonly [expected: string, request: Plain];
const allDenied = (...requests: Plain[]): Row[] => requests.map((request) => [denied, request]);

const calls: { readonly [Name in MethodName]?: readonly Row[] } = {
  Range: [
    ...allDenied({ key }, { key, serializable: true }, { key, revision: 2 }, everything, {
      ...beyond,
      count_only: true,
    }),
    ...allDenied({ key: base64('\0skerry/'), range_end: base64('\0skerry0') }),
    ['ok', { key: base64('shop/'), range_end: base64('shop0') }],
  ],
  Put: allDenied({ key, value }, { key, ignore_value: true, prev_kv: true }, { key: own, value, lease }),
  DeleteRange: allDenied({ key }, { ...everything, prev_kv: true }, beyond),
  Txn: allDenied(
    { compare: [{ key, target: 3, value: secret }] },
    { compare: [{ ...beyond, target: 4, lease }] },
    { success: [{ request_range: { key } }] },
    { failure: [{ request_put: { key, value } }] },
    { failure: [{ request_txn: { success: [{ request_delete_range: { key } }] } }] },
    { success: [{ request_put: { key: own, value, lease } }] },
  ),
  Compact: allDenied({ revision: 2 }),
  Watch: allDenied(
    ...[{ key }, everything, beyond].map((keys) => ({ create_request: { ...keys, start_revision: 1 } })),
  ),
  LeaseGrant: [['etcdserver: lease already exists', { ID: lease, TTL: 2 }]],
  LeaseRevoke: allDenied({ ID: lease }),
  LeaseKeepAlive: allDenied({ ID: lease }),
  LeaseTimeToLive: allDenied({ ID: lease }, { ID: lease, keys: true }),
  LeaseLeases: [['ok', {}]],
  MemberList: [['ok', {}]],
  Status: [['ok', {}]],
  Alarm: [['ok', {}]],
  Defragment: [['ok', {}]],
  AuthStatus: [['ok', {}]],
  Authenticate: [['etcdserver: authentication failed', { name: 'root', password: 'a guess' }]],
  Lock: allDenied({ name: base64('secret') }, { name: own, lease }),
  Unlock: allDenied({ key }),
};

let secure: SecureRegion;
let client: GrpcClient;
let token: string;

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { etcdPort: 0 });
  token = await secure.token('shop', [{ prefix: 'shop/', allow: ['read', 'write', 'watch'] }]);
  client = new GrpcClient(secure.server.etcdUrl ?? '');
  const admin = { token: bootstrapToken };
  await until(
    'the lease is granted',
    async () => (await client.call('LeaseGrant', { ID: lease, TTL: 600 }, admin)).code === 0,
    60_000,
  );
  expect(await client.call('Put', { key, value: secret, lease }, admin)).toMatchObject({ code: 0 });
});
afterAll(async () => {
  client.close();
  await secure.region.stop();
});

/** Each transport resolves to everything that the caller receives. A watch is read up to its first response. */
const transports = {
  async gRPC(name: MethodName, request: Plain, given: string | null): Promise<string> {
    const headers = given === null ? {} : { token: given };
    if (name !== 'Watch') {
      const ending = await client.call(name, request, headers);
      return JSON.stringify(ending.code === 0 ? ending.responses : ending);
    }
    const watch = client.open(name, headers).send(request);
    return JSON.stringify(await watch.received(1).finally(() => watch.stream.destroy()));
  },
  async JSON(name: MethodName, request: Plain, given: string | null): Promise<string> {
    const init = {
      method: 'POST',
      headers: given === null ? {} : { authorization: given },
      body: JSON.stringify(request),
    };
    const response = await fetch(`${secure.server.etcdUrl}${methods[name].httpPaths[0]}`, init);
    if (name !== 'Watch') return response.text();
    for await (const chunk of response.body ?? []) return Buffer.from(chunk as Uint8Array).toString();
    return '';
  },
};

test('the isolation table covers every call that the etcd front end serves', () => {
  const paths = Object.keys(calls).map((name) => methods[name as MethodName].path);
  // The health service is public.
  const served = routes.map(({ method }) => method.path).filter((path) => !path.startsWith('/grpc.health.'));
  expect(paths.toSorted()).toEqual(served.toSorted());
});

describe.each(Object.entries(transports))('over %s', (_, send) => {
  const rows = Object.entries(calls).flatMap(([name, its]) =>
    its.map((row, at) => [name as MethodName, at, ...row] as const),
  );

  test.each(rows)(
    '%s (row %i) by a token of another tenant ends with "%s", and neither reveals nor changes the protected key',
    async (name, _at, expected, request) => {
      const told = await send(name, request, token);
      if (expected === 'ok') expect(told).toMatch(/^\[?\{"header":/);
      else expect(told).toContain(expected);
      const strangers = [await send(name, request, 'unknown'), await send(name, request, null)];
      if (name !== 'Authenticate')
        expect(strangers).toEqual([
          expect.stringContaining('invalid auth token'),
          expect.stringContaining('user name is empty'),
        ]);
      for (const hidden of [key, secret, `"${lease}"`]) expect([told, ...strangers].join()).not.toContain(hidden);
      const { responses } = await client.call('Range', { key, revision: 0 }, { token: bootstrapToken });
      expect(responses).toMatchObject([{ kvs: [{ value: secret, lease, version: '1' }] }]);
    },
  );
});
