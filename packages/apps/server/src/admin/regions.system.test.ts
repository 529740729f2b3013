import { nodeId, regionId } from '@skerry/base';
import type { RegionStatus } from '@skerry/replica';
import { afterEach, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

const servers: TestServer[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) await server.kill();
});

async function start(...regions: RegionStatus[]): Promise<TestServer> {
  const server = await startTestServer();
  server.core.regionStatus = regions;
  servers.push(server);
  return server;
}

async function call(server: TestServer, path: string, body?: object): Promise<{ status: number; body: unknown }> {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(server.adminUrl + path, body === undefined ? {} : init);
  return { status: response.status, body: await response.json() };
}

const region = (name: string, change: Partial<RegionStatus> = {}): RegionStatus => ({
  region: regionId(name),
  state: 'up',
  nodes: [{ node: nodeId(`${name}-1`), clientUrl: 'ws://c', peerUrl: 'ws://p', adminUrl: 'http://a' }],
  partitions: [
    { partition: 0, head: 9, applied: 7, lagMs: 1_500, unacknowledged: 1 },
    // The applied position can be ahead of the last reported head.
    { partition: 1, head: 3, applied: 4, lagMs: 0, unacknowledged: 2 },
  ],
  clockOffsetMs: -500,
  ...change,
});
const own = region('region-1', {
  state: 'self',
  clockOffsetMs: 0,
  nodes: [{ node: nodeId('fake'), clientUrl: 'ws://c', peerUrl: 'ws://p', adminUrl: 'http://a' }],
});

test('/readyz reports the lag of every other region, and the node stays ready despite it', async () => {
  const server = await start(own, region('region-2'), region('region-3', { state: 'down', clockOffsetMs: null }));
  const lag = {
    lagEntries: 2,
    lagSeconds: 1.5,
    lagKnown: true,
    unacknowledgedEntries: 3,
    unconfirmedWrites: null,
    unconfirmedAgeSeconds: null,
  };
  expect(await call(server, '/readyz?mode=local')).toEqual({
    status: 200,
    body: {
      status: 'ok',
      mode: 'local',
      regions: [
        { region: 'region-2', state: 'up', ...lag, clockOffsetSeconds: -0.5 },
        { region: 'region-3', state: 'down', ...lag, clockOffsetSeconds: null },
      ],
      warnings: ['region region-3 is unreachable'],
    },
  });
});

test("/readyz warns if another region's clock is too far ahead or behind", async () => {
  const server = await start(
    own,
    region('region-2', { clockOffsetMs: -501 }),
    region('region-3', { clockOffsetMs: 2_000 }),
    region('gone', { state: 'evicted', clockOffsetMs: 2_000 }),
  );
  const { body } = await call(server, '/readyz?mode=local');
  expect(body).toMatchObject({
    warnings: ['the clock of region-2 is 0.501 s behind', 'the clock of region-3 is 2 s ahead'],
  });
});

test('/status lists the regions', async () => {
  const server = await start(own, region('region-2'));
  const { body } = await call(server, '/status');
  expect(body).toMatchObject({ node: 'fake', regions: [own, region('region-2')] });
});

test('metrics show lag by region and partition, and conflicts by reason and pair of regions', async () => {
  const server = await start(own, region('region-2'), region('region-3', { state: 'down', clockOffsetMs: null }));
  const [reason, loserRegion, winnerRegion] = ['overwrote', 'region-2', ''];
  server.core.conflicts = [{ reason, loserRegion, winnerRegion, count: 4 }];
  const text = await (await fetch(`${server.adminUrl}/metrics`)).text();
  const lines = text.split('\n').filter((line) => /^skerry_(region|conflicts_rec)/.test(line));
  const values = Object.fromEntries(
    lines.map((line) => [
      line.replace(/,?\b(region|node)="(region-1|fake)"/g, '').replace(/ .*/, ''),
      Number(line.split(' ').at(-1)),
    ]),
  );
  expect(values).toMatchObject({
    'skerry_region_up{remote_region="region-2"}': 1,
    'skerry_region_up{remote_region="region-3"}': 0,
    'skerry_region_clock_offset_seconds{remote_region="region-2"}': -0.5,
    'skerry_region_lag_entries{remote_region="region-2",partition="0"}': 2,
    'skerry_region_lag_entries{remote_region="region-2",partition="1"}': 0,
    'skerry_region_lag_seconds{remote_region="region-2",partition="0"}': 1.5,
    'skerry_region_unacknowledged_entries{remote_region="region-2",partition="1"}': 2,
    'skerry_conflicts_recorded_total{reason="overwrote",loser_region="region-2",winner_region=""}': 4,
  });
  expect(Object.keys(values).filter((name) => name.includes('remote_region="region-1"'))).toEqual([]);
  expect(values).not.toHaveProperty(['skerry_region_clock_offset_seconds{remote_region="region-3"}']);
});

test('no metric of an evicted region can fire an alert, and a removed region has none', async () => {
  const server = await start(own, region('gone', { state: 'down' }));
  const scrape = async (): Promise<string[]> => {
    const lines = (await (await fetch(`${server.adminUrl}/metrics`)).text()).split('\n');
    return lines.filter((line) => line.includes('remote_region="gone"')).map((line) => line.replace(/\{.*\}/, ''));
  };
  expect(await scrape()).toEqual(expect.arrayContaining(['skerry_region_up 0', 'skerry_region_lag_seconds 1.5']));
  server.core.regionStatus = [own, region('gone', { state: 'evicted', unconfirmed: { writes: null, oldestMs: null } })];
  expect((await scrape()).filter((line) => !/ nan$/i.test(line))).toEqual([]);
  server.core.regionStatus = [own];
  expect(await scrape()).toEqual([]);
});

test('a region that is reachable only through another is shown as up in every API', async () => {
  const indirect = { via: [regionId('region-2')] };
  const regions = [own, region('region-2'), region('region-3', { indirect })];
  const server = await start(...regions);
  server.core.onRequest = () => ({ kind: 'regions', regions });
  expect((await call(server, '/status')).body).toMatchObject({ regions });
  expect(await (await fetch(`${server.clientUrl.replace('ws:', 'http:')}/v1/regions`)).json()).toMatchObject({
    regions,
  });
  expect((await call(server, '/readyz?mode=local')).body).toMatchObject({
    regions: [{}, { state: 'up', indirect, lagSeconds: 1.5, lagKnown: true }],
    warnings: ['region region-3 is reachable only through region-2'],
  });
  const metrics = await (await fetch(`${server.adminUrl}/metrics`)).text();
  expect(metrics).toMatch(/^skerry_region_up\{.*"region-3".* 1$/m);
  expect(metrics).toMatch(/^skerry_region_indirect\{.*"region-3".* 1$/m);
  expect(metrics).toMatch(/^skerry_region_indirect\{.*"region-2".* 0$/m);
});

test('commands to add, evict and remove a region reach the replica, and the response lists the regions', async () => {
  const server = await start(own);
  server.core.onRequest = () => ({ kind: 'done' });
  const urls = ['ws://a:1', 'ws://b:1'];
  expect(await call(server, '/admin/regions', { add: { region: 'region-2', urls } })).toMatchObject({
    status: 200,
    body: { regions: [own] },
  });
  expect(await call(server, '/admin/regions?timeout=50', { evict: 'region-2' })).toMatchObject({ status: 200 });
  expect(await call(server, '/admin/regions', { remove: 'region-2' })).toMatchObject({ status: 200 });
  expect(await call(server, '/admin/regions')).toMatchObject({ status: 200, body: { regions: [own] } });
  expect(server.core.of('request').map(({ request }) => request)).toEqual([
    { operation: { kind: 'addRegion', region: 'region-2', urls }, timeoutMs: 10_000 },
    { operation: { kind: 'evictRegion', region: 'region-2' }, timeoutMs: 50 },
    { operation: { kind: 'removeRegion', region: 'region-2' }, timeoutMs: 10_000 },
  ]);
});

test("commands that add a non-voting region or change a region's vote reach the replica", async () => {
  const server = await start(own);
  server.core.onRequest = () => ({ kind: 'done' });
  const added = { region: 'region-2', urls: ['ws://a:1'] };
  await call(server, '/admin/regions', { add: { ...added, voting: false } });
  await call(server, '/admin/regions', { setVoting: { region: 'region-2', voting: true } });
  expect(server.core.of('request').map(({ request }) => request.operation)).toEqual([
    { kind: 'addNonVoter', ...added },
    { kind: 'setVoting', region: 'region-2', voting: true },
  ]);
});

test("a region command that the replica refuses returns the replica's error", async () => {
  const server = await start(own);
  server.core.onRequest = () => ({ kind: 'error', code: 'REGION_UNKNOWN', detail: 'region-9 is not known' });
  expect(await call(server, '/admin/regions', { evict: 'region-9' })).toMatchObject({
    status: 404,
    body: { code: 'REGION_UNKNOWN' },
  });
});

test.each([
  [{}],
  [{ evict: 'a/b' }],
  [{ setVoting: { region: 'region-2', voting: 'no' } }],
  [{ add: { region: 'region-2', urls: [] } }],
  [{ add: { region: 'region-2', urls: ['http://a:1'] } }],
  [{ add: { region: 'region-2', urls: ['ws://a:1'] }, evict: 'region-3' }],
])('the invalid region command %j is refused with 400', async (body) => {
  const server = await start(own);
  const { status } = await call(server, '/admin/regions', body);
  expect([status, server.core.of('request')]).toEqual([400, []]);
});

test('a node whose region has not synchronized with the others fails /readyz but passes its local mode, and /status says why', async () => {
  const server = await start({ ...own, synchronized: false }, region('region-2', { state: 'down' }));
  const n1 = nodeId('n1');
  const log = { term: 1, commit: 1, applied: 1, firstIndex: 1, lastIndex: 1, pending: 0 };
  const led = { partition: 0, role: 'leader', leader: n1, voters: [n1], learners: [], quorum: true, ...log };
  server.core.nodeStatus = { ...server.core.nodeStatus, partitions: [led] };
  server.core.onRequest = () => ({ kind: 'list', entries: [], next: null, timeout: false });
  const why = expect.stringContaining('has not synchronized with another region (region-2 is down)') as unknown;
  expect(await call(server, '/readyz?mode=local')).toMatchObject({ status: 200 });
  expect(await call(server, '/readyz')).toMatchObject({
    status: 503,
    body: { code: 'NOT_SYNCHRONIZED', detail: why },
  });
  expect((await call(server, '/status')).body).toMatchObject({ synchronized: false, notSynchronized: why });
  expect(await call(server, '/admin/regions', { first: true })).toMatchObject({ status: 200 });
  expect(await call(server, '/readyz?mode=synced')).toMatchObject({ status: 200 });
});

test('metrics show unconfirmed writes, and never zero for a figure that is unknown', async () => {
  const level = [{ partition: 0, head: 7, applied: 7, lagMs: 0, unacknowledged: 4 }];
  const server = await start(
    own,
    region('cut', { state: 'down', partitions: level, unconfirmed: { writes: 4, oldestMs: 2_500 } }),
    region('gone', { state: 'evicted', unconfirmed: { writes: null, oldestMs: null } }),
  );
  const text = await (await fetch(`${server.adminUrl}/metrics`)).text();
  expect(text).toMatch(/^skerry_region_unconfirmed_writes\{remote_region="cut".* 4$/m);
  expect(text).toMatch(/^skerry_region_unconfirmed_age_seconds\{remote_region="cut".* 2.5$/m);
  expect(text).toMatch(/^skerry_region_lag_seconds\{remote_region="cut".* NaN$/im);
  expect(text).toMatch(/^skerry_region_unconfirmed_writes\{remote_region="gone".* NaN$/im);
});

test("the list of keys that are attached to a region's leases omits internal keys", async () => {
  const server = await start(own, region('region-2'));
  expect((await call(server, '/admin/regions/region-2/leased-keys')).body).toEqual({
    count: 2,
    keys: ['skerry/lock/a', 'service'],
    complete: true,
  });
  expect((await call(server, '/admin/regions/other/leased-keys')).body).toMatchObject({ code: 'REGION_UNKNOWN' });
});
