import { expect, onTestFinished, test } from 'vitest';
import type { RunningServer } from '../server.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { TestRegion } from '../testing/region.ts';

test('a Consul delete of more than 10,000 keys deletes none', async () => {
  const region = await TestRegion.start(['a'], { consulPort: 0 });
  onTestFinished(() => region.stop());
  const consul = new ConsulClient(region.node('a').server as RunningServer);
  await consul.untilServing();
  const batch = (first: number): object[] =>
    Array.from({ length: 64 }, (_, at) => ({ KV: { Verb: 'set', Key: `many/${first + at}` } }));
  for (let first = 0; first <= 10_000; first += 64) await consul.json('PUT /v1/txn', batch(first));
  expect(await consul.outcome('DELETE /v1/kv/many/?recurse')).toMatch(/^413 .*10,?000/);
  expect(await consul.json('GET /v1/kv/many/?keys')).toHaveLength(10_048);
});
