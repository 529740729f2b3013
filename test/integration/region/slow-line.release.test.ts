import { connect } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { endpointOf, startRegion } from '../../harness/in-process.ts';
import { Line } from '../../lib/line.ts';

test('a client at 5 Mbit/s and 250 ms writes and reads values of 500 KB, and sends none of them twice', async () => {
  const line = await Line.to(endpointOf(await startRegion(['a']), 'a'), { mbitPerSecond: 5, roundTripMs: 250 });
  onTestFinished(() => line.close());
  const db = await connect({ endpoints: [line.url], discover: false });
  onTestFinished(() => db.close());
  const dialed = line.connectionsMade;
  const [keys, large] = [['one', 'two'], 'x'.repeat(500_000)];
  await Promise.all(keys.map((key) => db.set(key, large)));
  const results = await Promise.all(keys.map((key) => db.get(key)));
  expect(results.map(({ value }) => value === large)).toEqual([true, true]);
  expect(line.connectionsMade).toBe(dialed);
  expect(line.passed.there + line.passed.back).toBeLessThan(4 * large.length * 1.02 + 50_000);
});
