import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import { lock } from '@skerry/recipes';
import { expect, onTestFinished, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { endpointOf, startRegion } from '../../support/harness/in-process.ts';
import { Line } from '../../support/line.ts';

const satellite = { mbitPerSecond: 0.512, roundTripMs: 700 };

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

test('a client at 512 kbit/s and 700 ms keeps a lock with a TTL of 10 s while it writes and reads 500 kB', async () => {
  const line = await Line.to(endpointOf(await startRegion(['a']), 'a'), satellite);
  onTestFinished(() => line.close());
  const db = await connect({ endpoints: [line.url], discover: false });
  onTestFinished(() => db.close());
  const hold = await lock(db, 'job', { ttlMs: 10_000 });
  const [dialed, large] = [line.connectionsMade, 'x'.repeat(500_000)];
  await db.set('k', large);
  expect((await db.get('k')).value === large).toBe(true);
  expect([hold.held, line.connectionsMade]).toEqual([true, dialed]);
});

test('an agent at 512 kbit/s and 700 ms keeps its contact and its lease while it loads 1.5 MB, and then 1.5 MB of changes', async () => {
  const region = await startRegion(['a']);
  const db = await connect({ endpoints: [endpointOf(region, 'a')] });
  onTestFinished(() => db.close());
  const line = await Line.to(endpointOf(region, 'a'), satellite);
  onTestFinished(() => line.close());
  const write = (batch: string): Promise<unknown> =>
    Promise.all([1, 2, 3].map((number) => db.set(`app/${batch}${number}`, 'x'.repeat(500_000))));
  const reports = async (): Promise<string[]> =>
    (await db.list(rolloutKeys('app/').report(''))).entries.map(({ key }) => key);
  await write('a');
  const dir = join(temporaryDirectory(), 'files');
  const agent = killedAtEnd(startAgent(['--prefix', 'app/', '--dir', dir], { env: { SKERRY_ENDPOINTS: line.url } }));
  // On a busy machine, the first handshake can take longer than the 3 s after which the agent reports no contact.
  await agent.until('a third of the prefix', () => line.passed.back > 500_000);
  const contactLines = (): string[] => agent.output.match(/(?:no|in) contact/g) ?? [];
  const whileLoading = contactLines();
  expect(whileLoading.at(-1)).not.toBe('no contact');
  await agent.until('a report', async () => (await reports()).length > 0);
  const [registered, dialed] = [await reports(), line.connectionsMade];
  await write('b');
  await agent.until('the changes', () => readdirSync(dir).filter((name) => /^[ab]\d$/.test(name)).length === 6);
  expect([await reports(), line.connectionsMade]).toEqual([registered, dialed]);
  expect(contactLines()).toEqual(whileLoading);
  // The agent also learns the node's own address, so this shows that it stayed on the line.
  expect(line.passed.back).toBeGreaterThan(3e6);
  expect(line.passed.back).toBeLessThan(1.05 * 3e6);
});
