import type { Expiry } from '@skerry/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import type { RunningServer } from '../server.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { TestRegion } from '../testing/region.ts';
import { TokenClient } from '../testing/secure-region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

let region: TestRegion;
let consul: ConsulClient;
let etcd: GrpcClient;
let native: TokenClient;

beforeAll(async () => {
  region = await TestRegion.start(['a'], { consulPort: 0, etcdPort: 0 });
  const server = region.node('a').server as RunningServer;
  consul = new ConsulClient(server);
  await consul.untilServing();
  etcd = new GrpcClient(server.etcdUrl ?? '');
  native = new TokenClient(await TestClient.greeted(server.clientUrl));
  await until('the cluster accepts deadlines', () => set('first', { kind: 'in', ms: 1 }));
});
afterAll(async () => {
  etcd.close();
  await region.stop();
});

async function set(key: string, expiry: Expiry): Promise<boolean> {
  return (await native.ask({ kind: 'set', key, value: Buffer.from('v'), expiry, consistent: true })).kind === 'key';
}

test('an expiry ends a blocking query with a higher index, and no cached range keeps the key', async () => {
  const range = async (): Promise<string> =>
    JSON.stringify((await etcd.call('Range', { key: base64('s/'), range_end: base64('s0') })).responses);
  await set('s/a', { kind: 'in', ms: 3_600_000 });
  let last = await consul.call('GET /v1/kv/s/?recurse');
  expect([last.status, await range()]).toEqual([200, expect.stringContaining(base64('s/a'))]);
  await native.ask({ kind: 'expire', key: 's/a', expiry: { kind: 'in', ms: 200 }, consistent: true });
  // The new deadline is a change too, so the query can return once before the expiry.
  while (last.status === 200) {
    const { index } = last;
    await range();
    last = await consul.call(`GET /v1/kv/s/?recurse&index=${index}`);
    expect(last.index).toBeGreaterThan(index);
  }
  expect(last.status).toBe(404);
  expect(await range()).not.toContain(base64('s/a'));
});

test.each<[string, () => Promise<unknown>]>([
  ["Consul's delete", () => consul.call('DELETE /v1/kv/d/a')],
  ["Consul's conditional delete", () => consul.call('DELETE /v1/kv/d/a?cas=1')],
  ["Consul's recursive delete", () => consul.call('DELETE /v1/kv/d/?recurse')],
  ["etcd's range delete", () => etcd.call('DeleteRange', { key: base64('d/'), range_end: base64('d0') })],
])('%s removes an expired value', async (_, remove) => {
  await set('d/a', { kind: 'at', ms: Date.UTC(2020, 0) });
  expect(await native.storedKeys('d/')).toEqual(['d/a']);
  await remove();
  expect(await native.storedKeys('d/')).toEqual([]);
});

test('the Consul port refuses a deadline instead of ignoring it', async () => {
  expect((await consul.call('PUT /v1/kv/no?expiresIn=1h')).status).toBe(400);
});
