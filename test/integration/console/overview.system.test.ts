import { connect, type Client } from '@skerry/client';
import { followOverview, readOverview, type PrefixOverview, type RolloutClient } from '@skerry/delivery';
import { recordKey, rolloutKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { putRecords } from '../../support/reports.ts';
import { ErrorNode } from '../errors/node.ts';
import { bootstrapToken, clientWith, counted, expectBoundedCost } from './overview-cost.ts';
import { commitOf, putApplied, putEnded, putReports, putRole } from './records.ts';

const patiently = { timeout: 15_000, interval: 10 };
const unhealthy = { state: 'unhealthy', reason: 'bad timeout' } as const;

let node: ErrorNode;
let root: Client;

beforeAll(async () => {
  node = await ErrorNode.start({ config: { bootstrapToken } });
  root = await connect({ endpoints: [node.server.clientUrl], accessToken: bootstrapToken });
});

afterAll(async () => {
  await root?.close();
  await node?.stop();
});

/** Returns a function that gives the latest overview of a prefix, or throws the error that ended the stream. */
function follow(db: RolloutClient): (prefix: string) => PrefixOverview | undefined {
  const stop = new AbortController();
  let latest: readonly PrefixOverview[] = [];
  let failure: Error | null = null;
  const following = (async (): Promise<void> => {
    const options = { tickMs: 10, blocking: false, timeoutMs: 3_000, signal: stop.signal };
    for await (const { prefixes } of followOverview(db, options)) latest = prefixes;
  })().catch((error: Error) => void (failure = error));
  onTestFinished(() => {
    stop.abort();
    return following;
  });
  return (prefix) => {
    if (failure !== null) throw failure;
    return latest.find((overview) => overview.prefix === prefix);
  };
}

/** Stores an open rollout with the ID `a1`, whose controller has come and gone. */
async function abandonRollout(prefix: string): Promise<void> {
  const keys = rolloutKeys(prefix);
  const changes = [{ key: `${prefix}app`, value: 'x'.repeat(200_000), replaces: null }];
  await root.set(keys.start('a1'), JSON.stringify({ id: 'a1', changes, bakeMs: 1, hasHeartbeat: true }));
  await root.set(keys.current, JSON.stringify({ id: 'a1' }));
  await root.set(keys.attendance('a1'), JSON.stringify({ region: 'region-1' }));
}

test('the overview ignores superseded instance reports, and counts the instances of an unreachable region as unknown', async () => {
  await putReports(root, 'count/', [
    {},
    unhealthy,
    { state: 'baking', recovering: true },
    { region: 'lost' },
    { region: 'lost', ...unhealthy },
    { region: 'lost', ...unhealthy },
    { name: 'web-5', region: 'lost', via: 'region-1', earlier: ['p5'] },
    { state: 'baking' },
  ]);
  await putRecords(root, [{ set: rolloutKeys('count/').report('broken'), value: '{' }]);
  const counts = { instances: 7, baking: 1, unhealthy: 2, unknown: 2 };
  expect((await readOverview(root)).prefixes).toEqual([
    {
      prefix: 'count/',
      applied: null,
      ...counts,
      expected: 1,
      backlog: { count: 0, groups: [] },
      rollout: { state: 'none' },
    },
  ]);
});

test('the overview tracks an open rollout as it lacks a controller, gains one, awaits promotion, fails and is aborted', async () => {
  const keys = rolloutKeys('open/');
  const overviewOf = follow(root);
  const open = (): unknown => overviewOf('open/')?.rollout;
  const running = {
    state: 'open',
    id: 'a1',
    held: false,
    unattended: false,
    failure: null,
    stage: null,
    summary: null,
  };
  await abandonRollout('open/');
  await expect.poll(open, patiently).toEqual({ ...running, unattended: true });
  await root.set(keys.heartbeat('a1', 'c1'), '');
  await expect.poll(open, patiently).toEqual(running);
  await root.set(keys.held('a1'), '');
  await root.delete(keys.heartbeat('a1', 'c1'));
  const failure = { name: 'web-0', process: 'p0', region: 'region-1', reason: 'bad timeout', afterMs: 5 };
  await root.set(keys.failure('a1', 'web-0'), JSON.stringify(failure));
  await expect.poll(open, patiently).toEqual({ ...running, held: true, failure });
  await root.set(keys.abort('a1'), JSON.stringify({ reason: 'failed', author: null, timeMs: 1 }));
  await expect.poll(open, patiently).toBeUndefined();
});

test('the overview shows an aborted rollout as unresolved until the next apply, and has no row for a removed prefix', async () => {
  const [prefix, commit] = ['ended/', commitOf('a', 'Add the app')];
  const overviewOf = follow(root);
  const rollout = (): unknown => overviewOf(prefix)?.rollout;
  await putApplied(root, prefix, commit);
  await expect.poll(() => overviewOf(prefix), patiently).toMatchObject({ applied: { commit }, instances: 0 });
  await putEnded(root, prefix, { id: 'z1' });
  await expect.poll(rollout, patiently).toMatchObject({ state: 'promoted', id: 'z1' });
  await root.set(rolloutKeys(prefix).controller('undone/z1'), '{}');
  await expect.poll(rollout, patiently).toMatchObject({ state: 'undone', isUnresolved: false });
  await putEnded(root, prefix, { id: 'a2', abortReason: 'the gate failed' });
  const aborted = { state: 'aborted', id: 'a2', isUnresolved: true, reason: 'the gate failed' };
  await expect.poll(rollout, patiently).toMatchObject(aborted);
  expect((await readOverview(root)).prefixes.find((row) => row.prefix === prefix)?.rollout).toMatchObject(aborted);
  await putApplied(root, prefix, commitOf('b', 'Revert'));
  await expect.poll(rollout, patiently).toMatchObject({ state: 'aborted', isUnresolved: false });
  await root.set(recordKey('apply', prefix), '{"version":2}');
  await expect.poll(() => overviewOf(prefix)?.applied, patiently).toBe('unreadable');
  await root.delete(recordKey('apply', prefix));
  await expect.poll(() => overviewOf(prefix), patiently).toBeUndefined();
});

test('a token sees changes under the prefixes that it may read, with or without the right to watch', async () => {
  const prefixes = ['rights/both/', 'rights/read/', 'rights/watch/', 'rights/none/'];
  for (const prefix of prefixes) await putReports(root, prefix, [{}]);
  const db = await clientWith(node, 'mixed', {
    'rights/both/': ['read', 'watch'],
    'rights/read/': ['read'],
    'rights/watch/': ['watch'],
  });
  const overviewOf = follow(db);
  const counts = (): unknown => prefixes.map((prefix) => overviewOf(prefix)?.unhealthy);
  await expect.poll(counts, patiently).toEqual([0, 0, undefined, undefined]);
  for (const prefix of prefixes) await putReports(root, prefix, [unhealthy]);
  await expect.poll(counts, patiently).toEqual([1, 1, undefined, undefined]);
  const commit = commitOf('c', 'Tune');
  for (const prefix of prefixes) await putApplied(root, prefix, commit);
  const applied = (): unknown => prefixes.map((prefix) => overviewOf(prefix)?.applied);
  await expect.poll(applied, patiently).toMatchObject([{ commit }, { commit }, undefined, undefined]);
  const rules = { 'rights/watch/': ['read', 'watch'], 'rights/both/': ['read'] };
  await putRole({ clientUrl: node.server.clientUrl, accessToken: bootstrapToken }, 'mixed', rules);
  await expect.poll(counts, patiently).toEqual([1, undefined, 1, undefined]);
  expect((await readOverview(await clientWith(node, 'operator', { '': ['operate'] }))).prefixes).toEqual([]);
});

test('the overview loads 40 prefixes and follows an apply with two watches, without a read per prefix', () =>
  expectBoundedCost(node, 40, { isComplete: true, states: ['promoted'] }));

test('the overview tracks 2,000 instances and an open rollout without rereading instance reports or reading the values being rolled out', async () => {
  await putReports(
    root,
    'large/',
    Array.from({ length: 2_000 }, () => ({})),
  );
  await abandonRollout('large/');
  const { db, cost } = counted(await clientWith(node, 'large', { 'large/': ['read', 'watch'] }));
  const overviewOf = follow(db);
  await expect.poll(() => overviewOf('large/')?.instances, patiently).toBe(2_000);
  await putReports(root, 'large/', [unhealthy]);
  await expect
    .poll(() => overviewOf('large/'), patiently)
    .toMatchObject({ unhealthy: 1, rollout: { unattended: true } });
  await expect.poll(() => cost.scans, patiently).toBeGreaterThan(1);
  expect(cost.valueBytes).toBeLessThan(10_000);
});

test('followOverview fails with TIMEOUT when the region stops responding', async () => {
  const dying = await ErrorNode.start();
  const db = await connect({ endpoints: [dying.server.clientUrl] });
  onTestFinished(() => db.close());
  await putReports(db, 'shop/', [{}]);
  const stream = followOverview(db, { tickMs: 10, blocking: false, timeoutMs: 1_000 });
  expect((await stream.next()).value).toMatchObject({ prefixes: [{ instances: 1 }] });
  await dying.stop();
  await expect(stream.next()).rejects.toMatchObject({ code: 'TIMEOUT' });
});
