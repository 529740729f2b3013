import { connect } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { endpointOf, startRegion } from '../../harness/in-process.ts';
import { Line } from '../../lib/line.ts';

test('a client keeps its lease while it writes and reads for longer than the TTL through a throttling proxy', async () => {
  const endpoint = endpointOf(await startRegion(['a']), 'a');
  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  const large = 'x'.repeat(250_000);
  await Promise.all([db.set('a', large), db.set('b', large)]);
  const line = await Line.to(endpoint, { mbitPerSecond: 1, roundTripMs: 20 });
  onTestFinished(() => line.close());
  const slow = await connect({ endpoints: [line.url], discover: false });
  onTestFinished(() => slow.close());
  const lease = await slow.lease(3_500, { key: 'lock' });
  const [a, b] = await Promise.all([slow.get('a'), slow.get('b'), slow.set('c', large), slow.set('d', large)]);
  expect([lease.held, a.value === large, b.value === large]).toEqual([true, true, true]);
});
