import { connect } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { endpointOf, startRegion } from '../../support/harness/in-process.ts';
import { until } from '../../support/harness/until.ts';
import { Line } from '../../support/line.ts';

test('a lease is granted while a large response is arriving through a throttling proxy', async () => {
  const line = await Line.to(endpointOf(await startRegion(['a']), 'a'), { roundTripMs: 20 });
  onTestFinished(() => line.close());
  const db = await connect({ endpoints: [line.url], discover: false });
  onTestFinished(() => db.close());
  const large = 'x'.repeat(500_000);
  await db.set('large', large);
  line.become({ mbitPerSecond: 1, roundTripMs: 20 });
  const reading = db.get('large');
  await until('the response begins', () => line.passed.back > 10_000);
  await db.lease(600_000, { key: 'lock' });
  expect(line.passed.back).toBeLessThan(large.length);
  line.become({});
  expect((await reading).value === large).toBe(true);
});
