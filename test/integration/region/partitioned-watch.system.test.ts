import { connect, type WatchBatch } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';

test('on a partitioned node, HTTP and client watches report behind, and a client that knows other nodes fails over', async () => {
  const region = await TestRegion.start(['a', 'b', 'c']);
  onTestFinished(() => region.stop());
  await region.untilLeader();
  const urls = region.running().map(({ server }) => server.clientUrl);
  const db = await connect({ endpoints: urls.slice(0, 1) });
  onTestFinished(() => db.close());
  const batches: WatchBatch[] = [];
  void (async () => {
    for await (const batch of db.watch('k')) batches.push(batch);
  })().catch(() => {});
  let stream = '';
  const { body } = await fetch(`${urls[0]?.replace('ws:', 'http:')}/v1/watch?key=k`);
  void body
    ?.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: (text) => void (stream += text) }))
    .catch(() => {});
  await until('both watches to start', () => batches.length > 0 && stream.includes('data:'));
  // Nodes announce their addresses through the log, shortly after the first election.
  await until('the client to know all nodes', () => db.members.filter(({ clientUrl }) => clientUrl).length === 3);

  await region.adminPost('a', '/chaos/cut', { peers: ['b', 'c'] });
  expect(await region.set('b', 'k', 'missed')).toMatchObject({ status: 200 });
  await until('the stream to say behind', () => stream.includes('"behind":true'), 15_000);
  await until('the client to get the change', () => batches.some(({ events }) => events.length > 0), 15_000);
  expect(batches.some(({ behind }) => behind === true)).toBe(true);
  expect(batches.at(-1)).toMatchObject({ events: [{ key: 'k', value: 'missed' }] });
  expect(batches.at(-1)?.behind).toBeUndefined();
});
