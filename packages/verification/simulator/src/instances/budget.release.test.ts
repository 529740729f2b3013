import { assertPresent } from '@skerry/base';
import { reportLeaseMs } from '@skerry/delivery-records';
import { expect, it } from 'vitest';
import { costOfRestart } from '../testing/restart-cost.ts';
import { expectOneAtATime, keys, Scene } from '../testing/restart-scene.ts';
import { limits, startMs } from '../testing/restarting-fleet.ts';

it('a budget of one keeps five of six servers in three regions up through every kind of change', async () => {
  await expectOneAtATime(await Scene.start([1, 1, 2, 2, 3, 3]));
});

it('a held claim moves with an instance that registers again in another region', async () => {
  const scene = await Scene.start([1, 2, 2], { minHealthyMs: 25_000 });
  await scene.write('v2');
  await scene.until(() => scene.startsOf('v2').some(({ server }) => server.client.home !== scene.db.home));
  const { server, atMs } = assertPresent(scene.starts.at(-1), 'a server has started');
  const before = scene.starts.length;
  scene.cluster.destroy(2);
  // An idle client notices the silence only with its next renewal. The claim must move within the TTL of its lease.
  await scene.cluster.run(reportLeaseMs);
  const { entries } = await scene.finish(scene.db.list(keys.claim('')));
  const claims = entries.map(({ value }) => JSON.parse(value ?? '') as unknown);
  const name = `web-${scene.servers.indexOf(server) + 1}`;
  expect(claims).toContainEqual(expect.objectContaining({ name, held: true, region: scene.db.home }));
  expect(claims).not.toContainEqual(expect.objectContaining({ region: server.client.home }));
  await scene.settle('v2');
  expect(scene.starts[before]?.atMs).toBeGreaterThan(atMs + startMs);
});

it('a budget of two is used in full, and ignores an instance without one', async () => {
  const scene = await Scene.start([1, 1, 2], { maxUnavailable: 2 });
  const plain = await scene.join({ command: undefined, startTimeoutMs: undefined });
  await scene.settle('v1');
  scene.reset();
  scene.servers.pop();
  await scene.write('v2');
  await scene.cluster.run(100);
  expect(plain.starts).toEqual(['v1', 'v2']);
  await scene.settle('v2');
  expect(scene.downMax).toBe(2);
});

it('an instance delays a switch without a connection, and then makes it at a random moment and reports that', async () => {
  const scene = await Scene.start([1, 1, 1, 1], { minHealthyMs: 5_000 });
  await scene.write('v2');
  const holder = await scene.holder();
  const waiters = scene.servers.filter((server) => server !== holder);
  const heals = waiters.map(({ client }) => scene.cluster.disconnect(client));
  await scene.until(() => waiters.every(({ follower }) => follower.status.waiting === 'quorum'));
  const sinceMs = scene.cluster.nowMs;
  await scene.settle('v2');
  const delays = scene.starts.slice(1).map(({ atMs }) => atMs - sinceMs);
  expect(Math.min(...delays)).toBeGreaterThan(limits.patienceMs - 2_000);
  expect(Math.max(...delays)).toBeLessThanOrEqual(11 * limits.patienceMs);
  expect(Math.max(...delays) - Math.min(...delays)).toBeGreaterThan(limits.patienceMs);
  for (const heal of heals) heal();
  await scene.cluster.run(20_000);
  expect((await scene.reports()).filter((one) => one?.withoutSlot)).toHaveLength(3);
});

it('a version with a failure mark is forced by a restarted agent, whose success ends the wait', async () => {
  const scene = await Scene.start([1, 1], { patienceMs: 600_000 });
  scene.broken.add('v2');
  await scene.write('v2');
  await scene.until(() => scene.startsOf('v1').length === 1);
  scene.broken.clear();
  const restarted = await scene.join({ command: undefined, maxUnavailable: 1, saved: 'v1' });
  await scene.settle('v2', scene.servers, 30_000);
  expect(restarted.starts).toEqual(['v1', 'v2']);
});

it('a rolling restart of 500 instances takes at most 15 times the requests and bytes of 50', async () => {
  const [small, large] = [await costOfRestart(50, 3), await costOfRestart(500, 3)];
  const figures = JSON.stringify({ small, large });
  expect(large.requests / small.requests, figures).toBeLessThanOrEqual(15);
  expect(large.bytes / small.bytes, figures).toBeLessThanOrEqual(15);
  expect(large.downMax).toBe(5);
});
