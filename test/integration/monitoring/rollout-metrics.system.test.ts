import { connect, type Client } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import { reportLeaseMs, rolloutKeys, type InstanceReport } from '@skerry/delivery-records';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { putRecords } from '../../support/reports.ts';

let north: HttpRegion;
let south: TestRegion;
let db: Client;

beforeAll(async () => {
  // The small pages make every listing span several of them.
  const common = { partitions: 2, limits: { listLimitMax: 3 } };
  north = await HttpRegion.start(['a'], { ...common, region: 'north', regions: 'south' });
  const regions = `north=${north.secure.server.peerUrl}`;
  south = await TestRegion.start(['b'], { ...common, region: 'south', regions, bootstrapToken });
  await north.untilFinalized();
  db = await connect({ endpoints: [north.secure.server.clientUrl], accessToken: bootstrapToken });
});
afterAll(async () => {
  await db.close();
  await Promise.all([north.stop(), south.stop()]);
});

const patiently = { timeout: 30_000 };

async function scrape(token = bootstrapToken): Promise<string> {
  return (await north.secure.fetch('GET /metrics', { port: 'admin', token })).text();
}

/** The series of one metric and prefix that are not zero, by state. */
function statesIn(text: string, metric: string, prefix: string): Record<string, number> {
  const start = `skerry_${metric}{prefix=${JSON.stringify(prefix)},state="`;
  const lines = text.split('\n').filter((line) => line.startsWith(start) && !line.endsWith(' 0'));
  return Object.fromEntries(lines.map((line) => [line.slice(start.length).split('"')[0], Number(line.split('} ')[1])]));
}

async function expectStates(metric: string, prefix: string, states: Record<string, number>): Promise<void> {
  await expect.poll(async () => statesIn(await scrape(), metric, prefix), patiently).toEqual(states);
}

async function put(key: string, record: unknown = {}): Promise<void> {
  await putRecords(db, [{ set: key, value: JSON.stringify(record) }]);
}

function report(prefix: string, process: string, fields: Partial<InstanceReport> = {}): Promise<void> {
  const usual = { name: process, region: 'north', reads: [], version: 'v', rollout: null, reason: null };
  return put(rolloutKeys(prefix).report(process), { ...usual, process, state: 'healthy', ...fields });
}

/** Opens the rollout `r1`, whose controller has had a heartbeat in `region`. */
async function open(prefix: string, region = 'north') {
  const keys = rolloutKeys(prefix);
  await put(keys.start('r1'), { id: 'r1', changes: [], bakeMs: 1, hasHeartbeat: true });
  await put(keys.attendance('r1'), { region });
  await put(keys.current, { id: 'r1' });
  return keys;
}

test('the metrics count a bindConfig instance under its health state until it is closed', async () => {
  await db.set('bound/app', 'v');
  let isHealthy = true;
  const config = await bindConfig(db, {
    prefix: 'bound/',
    schema: { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } },
    format: 'text',
    rollout: { prefix: 'bound/', health: () => isHealthy, healthIntervalMs: 10 },
  });
  onTestFinished(() => config.close());
  await expectStates('instances', 'bound/', { healthy: 1 });
  isHealthy = false;
  await expectStates('instances', 'bound/', { unhealthy: 1 });
  await config.close();
  await expect.poll(scrape, patiently).not.toContain('bound/');
});

test('the metrics ignore superseded and malformed instance reports, and count nested or unusual prefixes separately', async () => {
  await report('shop/', 'old', { state: 'unhealthy' });
  await report('shop/', 'new', { name: 'old', earlier: ['old'] });
  await report('shop/', 'misfiled', { process: 'other', state: 'unhealthy' });
  await put(rolloutKeys('shop/').report('junk'), 'junk');
  await report('shop/', 'starting', { state: 'baking' });
  await report('shop/"eu"\\\n/', 'old', { state: 'unhealthy' });
  // The other keys of this rollout would exceed the size limit.
  const long = 'x'.repeat(1_023 - rolloutKeys('').current.length) + '/';
  await put(rolloutKeys(long).current, { id: 'r1' });
  await report('shop/', 'last');
  await expectStates('instances', 'shop/', { healthy: 2, baking: 1 });
  await expectStates('instances', 'shop/"eu"\\\n/', { unhealthy: 1 });
});

test('the metrics count a version that did not start, and an instance whose report ended without a stop notice', async () => {
  const keys = rolloutKeys('lost/');
  const series = async (): Promise<unknown> =>
    (await scrape()).match(/(?<=^skerry_instances_)(start_failed|vanished)(?=\{prefix="lost\/".* 1$)/gm);
  // A harm mark is no failed start, so it must not count.
  for (const key of [keys.mark('v', '999998:p:1'), keys.harm('v', 'q:1')]) {
    const { id } = await db.lease(reportLeaseMs, { key });
    await db.set(key, JSON.stringify({ name: key, reason: 'exited with 1', failures: 1 }), { lease: id });
  }
  // The node starts to watch the reports within a second of the finalization. It shows that by deleting an expired record.
  await report('lost/', 'killed', { hasCheck: true });
  await put(keys.departures('north'), { vanished: { count: 1, oldestMs: 1, latest: [] } });
  await expect.poll(async () => (await db.get(keys.departures('north'))).value, patiently).toBeNull();
  await db.delete(keys.report('killed'));
  await expect.poll(series, patiently).toEqual(['start_failed', 'vanished']);
});

test('the metrics show an open rollout in exactly one state, and omit a rollout that has ended', async () => {
  const failure = { name: 'web', process: 'p', region: 'north', reason: 'bad', afterMs: 1 };
  const keys = await open('roll/');
  for (const process of ['a', 'b', 'c', 'd']) await put(keys.selection(process), { id: 'r1', stage: 1 });
  await put(keys.failure('r0', 'web'), failure);
  await put(keys.heartbeat('r0', 'c'));
  await expectStates('rollouts_open', 'roll/', { unattended: 1 });
  await put(keys.heartbeat('r1', 'c'));
  await expectStates('rollouts_open', 'roll/', { running: 1 });
  await db.delete(keys.heartbeat('r1', 'c'));
  await put(keys.held('r1'));
  await expectStates('rollouts_open', 'roll/', { held: 1 });
  await put(keys.failure('r1', 'web'), failure);
  await expectStates('rollouts_open', 'roll/', { failed: 1 });
  await put(keys.abort('r1'));
  await put((await open('roll/promoted/')).promotion('r1'));
  await db.delete((await open('roll/cleaned/')).start('r1'));
  await open('roll/far/', 'lost');
  await expectStates('rollouts_open', 'roll/far/', { unknown: 1 });
  expect((await scrape()).match(/^skerry_rollouts_open\{prefix="roll.*/gm)).toHaveLength(1);
});

test('a token sees metrics per prefix only for the prefixes that it may read, and one total for all other prefixes', async () => {
  const token = await north.secure.token('metrics', [{ prefix: 'public/unused/', allow: ['read'] }]);
  const before = statesIn(await scrape(token), 'instances', '')['baking'] ?? 0;
  for (const prefix of ['secret/a/', 'secret/b/', 'public/']) await report(prefix, 'p', { state: 'baking' });
  await expectStates('instances', 'public/', { baking: 1 });
  const text = await scrape(token);
  expect(new Set(text.match(/prefix="[^"]*"/g))).toEqual(new Set(['prefix=""', 'prefix="public/"']));
  expect(statesIn(text, 'instances', '')['baking']).toBe(before + 2);
});

test('a scrape writes nothing, and its reads do not appear in the request latencies', async () => {
  const counters = (text: string): unknown =>
    text.match(/^skerry_(region_entries_total|request_duration_seconds_count\{[^}]*"(get|list)").*/gm);
  const age = (text: string): number => Number(/^skerry_rollout_metrics_age_seconds\S* (.*)/m.exec(text)?.[1]);
  await db.list('shop/');
  const before = counters(await scrape());
  const sinceMs = performance.now();
  await expect.poll(async () => performance.now() - 1_000 * age(await scrape()), patiently).toBeGreaterThan(sinceMs);
  expect(before).toContainEqual(expect.stringContaining('"list"'));
  expect(counters(await scrape())).toEqual(before);
});

test('instances and rollouts of an unreachable region are counted as unknown, unless the instance has failed over', async () => {
  await report('far/', 'fine', { region: 'south' });
  await report('far/', 'sick', { region: 'south', state: 'unhealthy' });
  await report('far/', 'moved', { region: 'south', via: 'north' });
  await open('far/', 'south');
  await put((await open('far2/', 'south')).heartbeat('r1', 'c'));
  await expectStates('rollouts_open', 'far2/', { running: 1 });
  await expectStates('rollouts_open', 'far/', { unattended: 1 });
  await expectStates('instances', 'far/', { healthy: 2, unhealthy: 1 });
  await north.secure.http('POST /chaos/cut', { port: 'admin', body: { regions: ['south'] } });
  await expectStates('instances', 'far/', { healthy: 1, unknown: 2 });
  for (const prefix of ['far/', 'far2/']) await expectStates('rollouts_open', prefix, { unknown: 1 });
});

test('a node without a quorum responds to a scrape, and exports no counts', async () => {
  const region = await TestRegion.plan(['a', 'b']);
  onTestFinished(() => region.stop());
  const [{ adminUrl }] = await Promise.all([
    region.startNode('a', { bootstrap: ['a', 'b'] }),
    region.startNode('b', { bootstrap: ['a', 'b'] }),
  ]);
  await region.untilReady('a');
  await region.kill('b');
  const text = await (await fetch(`${adminUrl}/metrics`)).text();
  expect(text).toMatch(/^skerry_rollout_metrics_age_seconds\S* nan$/im);
  expect(text).not.toMatch(/^skerry_(instances|rollouts_open)/m);
});
