import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import type { RunningServer } from '../server.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { TestRegion } from '../testing/region.ts';

let region: TestRegion;
let server: RunningServer;
let consul: ConsulClient;

beforeEach(async () => {
  region = await TestRegion.start(['a'], { etcdPort: 0, consulPort: 0, stopMsMax: 30_000 });
  server = region.node('a').server as RunningServer;
  consul = new ConsulClient(server);
  await consul.untilServing();
});
afterEach(() => region.stop());

describe('a node that shuts down', () => {
  test('sends GOAWAY, ends the waiting calls, and applies a put whose message is still in flight', async () => {
    const client = new GrpcClient(server.etcdUrl ?? '');
    const [put, renewals] = [client.open('Put'), client.open('LeaseKeepAlive')];
    await client.call('Lock', { name: base64('job') });
    const contender = client.call('Lock', { name: base64('job') });
    await consul.untilBlocking(1);
    client.session.once('goaway', () => put.send({ key: base64('k') }).stream.end());
    const stopped = server.stop();
    expect(await Promise.all([put.ended, renewals.ended, contender])).toMatchObject([
      { code: 0 },
      { code: 14 },
      { code: 14 },
    ]);
    client.close();
    await stopped;
  });

  test('completes a blocking query with its result, so that a lock holder does not think it lost the lock', async () => {
    await consul.json('PUT /v1/kv/lock', 'held');
    const { index } = await consul.call('GET /v1/kv/lock');
    const blocked = consul.call(`GET /v1/kv/lock?index=${index}`, { headers: { connection: 'keep-alive' } });
    await consul.untilBlocking(1);
    await server.stop();
    const response = await blocked;
    expect([response.status, response.index, response.headers.get('connection')]).toEqual([200, index, 'close']);
  });
});
