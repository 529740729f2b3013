import { connect } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { endpointOf, skerry } from '../../support/harness/in-process.ts';

test('local reads report their staleness, and maxStalenessMs rejects them on a partitioned node', async () => {
  const region = await TestRegion.start(['a', 'b', 'c']);
  onTestFinished(() => region.stop());
  await region.untilLeader();
  const urls = region.running().map(({ server }) => server.clientUrl);
  const db = await connect({ endpoints: urls.slice(0, 1) });
  onTestFinished(() => db.close());
  await db.set('k', 'v');
  const within = (maxStalenessMs: number) => ({ consistent: false, maxStalenessMs });
  const stalenessMs = expect.any(Number) as unknown;
  expect(await db.get('k', within(60_000))).toMatchObject({ value: 'v', stalenessMs });
  expect(await db.list('', within(60_000))).toMatchObject({ stalenessMs });
  expect(await db.get('k', { maxStalenessMs: 0 })).not.toHaveProperty('stalenessMs');

  // No node keeps a majority, so it does not matter which one the client uses.
  await region.adminPost('a', '/chaos/cut', { peers: ['b', 'c'] });
  await region.adminPost('b', '/chaos/cut', { peers: ['c'] });
  await expect
    .poll(async () => (await db.get('k', { consistent: false })).stalenessMs, { timeout: 10_000 })
    .toBeGreaterThan(600);
  await expect(db.get('k', within(300))).rejects.toMatchObject({ code: 'TOO_STALE' });
  await expect(db.list('', within(300))).rejects.toMatchObject({ code: 'TOO_STALE' });
  await expect(db.counter('c').get(within(300))).rejects.toMatchObject({ code: 'TOO_STALE' });

  for (const path of ['kv/k', 'kv']) {
    const url = `${urls[0]?.replace('ws:', 'http:')}/v1/${path}?consistent=false`;
    const served = await fetch(url);
    expect(await served.json()).toMatchObject({ stalenessMs: Number(served.headers.get('skerry-staleness-ms')) });
    const rejected = await fetch(`${url}&maxStalenessMs=300`);
    expect([rejected.status, await rejected.json()]).toMatchObject([503, { code: 'TOO_STALE' }]);
  }
});

test('a new region that cannot reach its only peer region refuses to report a key as missing until an operator runs region declare-first', async () => {
  const absent = await TestRegion.plan(['x']);
  onTestFinished(() => absent.stop());
  const regions = [{ region: 'region-2', urls: [`ws://127.0.0.1:${absent.node('x').ports[1]}`] }];
  const region = await TestRegion.start(['a'], { regions });
  onTestFinished(() => region.stop());
  await region.readyUnsynchronized();
  // A node is ready only once its region knows its addresses, which commands need to reach it.
  const listed = await fetch(`${region.running()[0]?.server.adminUrl}/admin/members`);
  expect(await listed.json()).toMatchObject({ members: [{ node: 'a', peerUrl: expect.stringMatching(/^ws:/) }] });
  const db = await connect({ endpoints: region.running().map(({ server }) => server.clientUrl) });
  onTestFinished(() => db.close());
  const run = (line: string) => skerry(endpointOf(region, 'a'), line.split(' '));
  expect(await run('get k --timeout 300')).toMatchObject({ out: '', err: expect.stringContaining('declare-first') });
  expect((await run('get k --local')).err).toMatch(/^Warning: .* is behind/);
  expect((await run('status')).err).toMatch(/started empty .* skerry region declare-first/);
  const statuses = async (): Promise<number[]> =>
    Promise.all(
      ['consistent', 'synced', 'local', 'rolling'].map(async (mode) => (await region.readiness('a', mode)).status),
    );
  await expect.poll(statuses).toEqual([503, 503, 200, 200]);
  expect(await skerry(endpointOf(region, 'a'), ['region', 'declare-first'])).toMatchObject({ code: 0, err: '' });
  expect(await db.get('k')).not.toHaveProperty('behind');
  expect(await statuses()).toEqual([200, 200, 200, 200]);
});
