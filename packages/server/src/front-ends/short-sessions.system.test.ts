import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { GrpcClient } from '../../../etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../etcd/src/testing/reflection.ts';
import type { RunningServer } from '../server.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { TestRegion } from '../testing/region.ts';

test(
  'with the shortest idle time of sessions, Consul and etcd writes succeed after a pause',
  { tags: 'slow' },
  async () => {
    const region = await TestRegion.start(['a'], { etcdPort: 0, consulPort: 0, timing: { sessionIdleMs: 50 } });
    onTestFinished(() => region.stop());
    const server = region.node('a').server as RunningServer;
    const consul = new ConsulClient(server);
    await consul.untilServing();
    const etcd = new GrpcClient(server.etcdUrl ?? '');
    onTestFinished(() => etcd.close());
    await consul.json('PUT /v1/kv/k', '1');
    // The pause is the input: the leader removes idle sessions once a second.
    await delay(1_500);
    expect(await consul.call('PUT /v1/kv/k', { body: '2' })).toMatchObject({ status: 200 });
    // The same pause precedes the etcd write.
    await delay(1_500);
    expect(await etcd.call('Put', { key: base64('k'), value: base64('3') })).toMatchObject({ code: 0 });
  },
);
