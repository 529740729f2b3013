import { assertPresent, utf8Encode } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { abortRollout, backlogText, plan, rolloutStatus, runRollout, startRollout } from '@skerry/delivery';
import { reportLeaseMs } from '@skerry/delivery-records';
import { describe, expect, it, vi } from 'vitest';
import { Scene } from '../testing/restart-scene.ts';
import { limits, prefix, type Server } from '../testing/restarting-fleet.ts';

function waitingFor(scene: Scene, cause: string): Server[] {
  return scene.living.filter(({ follower }) => follower.status.waitCause === cause);
}

/** Writes `v2`, and makes the first server unhealthy once that version has started on it. Resolves when two servers have switched, and the others wait. */
async function harmFirst(scene: Scene): Promise<Server> {
  await scene.write('v2');
  await scene.until(() => scene.startsOf('v2').length === 2);
  const { server } = assertPresent(scene.startsOf('v2')[0], 'a server has switched');
  server.isSick = true;
  await scene.cluster.run(3_000);
  expect(waitingFor(scene, 'harm')).toHaveLength(scene.servers.length - 2);
  return server;
}

/** Rolls these keys out to all servers in one stage, and holds the rollout open. */
async function stage(scene: Scene, values: Record<string, string>): Promise<void> {
  const files = new Map(Object.entries(values).map(([key, value]) => [key, utf8Encode(value)]));
  const planned = await scene.finish(plan(scene.db, files, { prefix }));
  const timing = { bakeMs: 500, deadlineMs: 9_000 };
  const settings = { ...timing, stages: [{ percent: 100 }], tolerate: { count: 0 }, hasGate: false, hold: true };
  await scene.finish(startRollout(scene.db, planned, { ...scene.clock, settings, drift: 'overwrite' }));
  await scene.finish(runRollout(scene.db, prefix, scene.clock));
}

describe('a stored version that fails after its start', () => {
  it.each([
    ['a command', {}],
    ['no command', { command: undefined, maxUnavailable: 1 }],
  ])('reaches two of four servers with %s, and its fix reaches those at once', async (_, options) => {
    const scene = await Scene.start([1, 1, 1, 1], options);
    await scene.write('lateHang');
    await scene.cluster.run(8_000);
    expect(scene.startsOf('lateHang')).toHaveLength(2);
    expect(waitingFor(scene, 'harm')).toHaveLength(2);
    for (const { follower } of waitingFor(scene, 'harm'))
      expect(follower.status.note).toMatch(
        /web-\d.* became unhealthy after switching .*roll back.*repair.*stop.*: health check returned false/,
      );
    const { backlog } = await scene.finish(rolloutStatus(scene.db, prefix));
    expect(backlogText(backlog)).toContain('others became unhealthy after switching to the stored version');

    await scene.write('v3');
    await scene.cluster.run(300);
    for (const { server } of scene.startsOf('lateHang')) expect(server.env).toBe('v3');
    await scene.settle('v3');
    expect(await scene.leftovers()).toEqual([]);
  });

  it('stops only at a whole budget, and not on a restarted agent', async () => {
    const scene = await Scene.start([1, 1, 1, 1, 1, 1], { maxUnavailable: 2 });
    await scene.write('v2');
    await scene.until(() => scene.startsOf('v2').length === 4);
    assertPresent(scene.starts[0], 'a server has switched').server.isSick = true;
    await scene.until(() => scene.startsOf('v2').length === 6, 5_000);
    for (const server of scene.servers) server.isSick = false;
    await scene.settle('v2');

    await scene.write('lateHang');
    await scene.cluster.run(8_000);
    expect(scene.startsOf('lateHang')).toHaveLength(4);
    const restarted = await scene.join({ saved: 'v2', command: undefined, maxUnavailable: 2 });
    await scene.until(() => restarted.env === 'lateHang', 5_000);
  });

  it('continues when the server has recovered, but not while its checks alternate', async () => {
    const scene = await Scene.start([1, 1, 1]);
    const first = await harmFirst(scene);
    for (let turn = 0; turn < 6; turn++) {
      first.isSick = !first.isSick;
      await scene.cluster.run(500);
    }
    expect(scene.startsOf('v2')).toHaveLength(2);
    first.isSick = false;
    await scene.settle('v2', scene.servers, 6_000);
  });

  it('continues when the region of the unhealthy server is down', async () => {
    const scene = await Scene.start([2]);
    const [sick, other] = [scene.server(0), await scene.join()];
    await scene.settle('v1');
    const reconnect = scene.cluster.disconnect(other.client);
    await scene.write('lateHang');
    await scene.until(() => sick.follower.status.state === 'unhealthy');
    reconnect();
    await scene.until(() => other.follower.status.waitCause === 'harm');
    scene.cluster.set(2, 'cut');
    await scene.until(() => other.env === 'lateHang', 30_000);
  });

  it('delays neither a candidate nor its abort, which returns to the earlier version', async () => {
    const scene = await Scene.start([1, 1, 1]);
    await harmFirst(scene);
    const [waiting] = waitingFor(scene, 'harm');
    await stage(scene, { env: 'v3' });
    await scene.finish(abortRollout(scene.db, prefix, scene.clock));
    await scene.cluster.run(8_000);
    expect(waiting?.starts).toEqual(['v1', 'v3', 'v1']);
  });

  it('stays held back when a supervisor restarts the unhealthy agent, until that agent is gone for good', async () => {
    const scene = await Scene.start([1, 1, 1]);
    const first = await harmFirst(scene);
    await scene.finish(first.follower.close());
    const next = await scene.join({ instance: first.name, saved: 'v2' });
    next.isSick = true;
    await scene.cluster.run(reportLeaseMs + 2_000);
    const waiting = assertPresent(waitingFor(scene, 'harm')[0], 'a server still waits');
    await scene.finish(next.follower.close());
    await scene.until(() => waiting.env === 'v2', reportLeaseMs + 2_000);
  });

  it.each<[string, (scene: Scene, server: Server) => () => void]>([
    ['has lost its connection for three seconds', ({ cluster }, { client }) => cluster.disconnect(client)],
    [
      'is refused at its first try',
      (_, { client }) => {
        const lease = vi.spyOn(client, 'lease').mockRejectedValueOnce(new SkerryError({ code: 'OVERLOADED' }));
        return () => lease.mockRestore();
      },
    ],
  ])('is held back by a command that exits while its agent %s', async (_, disturb) => {
    const scene = await Scene.start([1, 1, 1], { minHealthyMs: 5_000 });
    await scene.write('v2');
    await scene.until(() => scene.startsOf('v2').length === 2);
    const { server } = assertPresent(scene.starts[0], 'a server has switched');
    const heal = disturb(scene, server);
    server.exit();
    server.isKilled = true;
    const ending = server.follower.close().then(() => server.client.close());
    await scene.cluster.run(3_000);
    heal();
    await scene.finish(ending);
    await scene.cluster.run(10_000);
    expect(scene.startsOf('v2')).toHaveLength(2);
    expect(waitingFor(scene, 'harm')).toHaveLength(1);
  });

  it('delays the end of an agent without a connection by at most five seconds', async () => {
    const scene = await Scene.start([1]);
    await scene.write('v2');
    await scene.settle('v2');
    const server = scene.server(0);
    scene.kill(server);
    server.exit();
    await expect(scene.cluster.finish(server.follower.close(), 5_100)).resolves.toBeUndefined();
  });

  it('is held back by commands that exit, also when their agents start again', async () => {
    const scene = await Scene.start([1, 1, 1, 1], { patienceMs: 1_500 });
    await scene.write('lateExit');
    for (const endMs = scene.cluster.nowMs + 25_000; scene.cluster.nowMs < endMs; await scene.cluster.run(100)) {
      for (const server of scene.living.filter(({ ending }) => ending !== null)) {
        await scene.finish(server.follower.close());
        server.isKilled = true;
        await scene.join({ instance: server.name, saved: 'lateExit', patienceMs: 1_500 });
      }
    }
    expect(new Set(scene.startsOf('lateExit').map(({ server }) => server.name)).size).toBe(2);
    expect(waitingFor(scene, 'harm')[0]?.follower.status.note).toContain('the command exited with 1');
  });
});

describe('a good change', () => {
  it.each(['env', 'page'] as const)('of %s reaches all servers although one was unhealthy before', async (key) => {
    const scene = await Scene.start([1, 1, 1, 1]);
    const [sick, others] = [scene.server(0), scene.servers.slice(1)];
    sick.isSick = true;
    await scene.until(() => sick.follower.status.state === 'unhealthy');
    await scene.finish(scene.db.set(`${prefix}${key}`, 'v2'));
    await scene.until(() => sick[key] === 'v2', 100);
    await scene.until(() => others.every((server) => server[key] === 'v2'), 15_000);
  });

  it.each([
    ['before', ['v1', 'v2']],
    ['during', ['v1', 'v2', 'v1', 'v2']],
  ])('stays on a server that broke %s its switch, which blames nothing', async (when, starts) => {
    const scene = await Scene.start([1, 1, 1]);
    scene.server(0).isSick = when === 'before';
    await scene.cluster.run(3_000);
    await scene.write('v2');
    await scene.until(() => scene.starts.length > 0);
    const sick = assertPresent(scene.starts[0], 'a server has switched').server;
    sick.isSick = true;
    await scene.cluster.run(35_000);
    expect(sick.starts).toEqual(starts);
    expect(sick.follower.status).toMatchObject({ state: 'unhealthy', reason: 'health check returned false' });
    expect((await scene.finish(rolloutStatus(scene.db, prefix))).backlog.count).toBe(0);
    expect(await scene.leftovers()).toEqual([]);
    sick.isSick = false;
    await scene.settle('v2', scene.servers, 2_000);
    expect(sick.starts).toEqual(starts);
  });

  it.each(['hang', 'crash'])('can be followed by a bad one (%s), which an unhealthy server leaves too', async (bad) => {
    const scene = await Scene.start([1, 1, 1], { patienceMs: 600_000 });
    const sick = scene.server(0);
    scene.broken.add('hang');
    sick.isSick = true;
    await scene.until(() => sick.follower.status.state === 'unhealthy');
    await scene.write('v2');
    await scene.cluster.run(8_000);
    await scene.write(bad);
    await scene.cluster.run(10_000);
    expect(sick.starts).toEqual(['v1', 'v2', bad, 'v1']);
    expect(scene.startsOf(bad)).toHaveLength(2);
    expect(scene.servers.slice(1).map(({ isServing }) => isServing)).toEqual([true, true]);
  });

  it('is not presumed during the outage of a dependency, so the servers return from a version that hangs', async () => {
    const scene = await Scene.start([1, 1, 1], { patienceMs: 600_000 });
    scene.broken.add('v1').add('hang');
    await scene.until(() => scene.servers.every(({ follower }) => follower.status.state === 'unhealthy'));
    await scene.write('hang');
    await scene.until(() => scene.startsOf('hang').length === 3);
    scene.broken.delete('v1');
    await scene.until(() => scene.servers.every(({ isServing }) => isServing), 12_000);
  });

  it('is not held back by a server that was unhealthy before, starts, and becomes unhealthy again', async () => {
    const scene = await Scene.start([1, 1, 1, 1, 1]);
    const sick = scene.server(0);
    sick.isSick = true;
    await scene.until(() => sick.follower.status.state === 'unhealthy');
    await scene.write('v2');
    sick.isSick = false;
    await scene.settle('v2', [sick]);
    sick.isSick = true;
    await scene.settle('v2', scene.servers.slice(1), 10_000);
  });

  it('continues soon after a command that exited for a reason of its own has started again', async () => {
    const scene = await Scene.start([1, 1, 1]);
    await scene.write('v2');
    await scene.until(() => scene.startsOf('v2').length === 2);
    const { server } = assertPresent(scene.starts[0], 'a server has switched');
    server.exit();
    await scene.finish(server.follower.close());
    server.isKilled = true;
    await scene.until(() => waitingFor(scene, 'harm').length === 1, 1_000);
    await scene.join({ instance: server.name, saved: 'v2' });
    await scene.settle('v2', scene.living, 12_000);
    expect(await scene.leftovers()).toEqual([]);
  });

  it('can be rolled back although a command has exited on the earlier version', async () => {
    const scene = await Scene.start([1, 1, 1]);
    await scene.write('v2');
    await scene.settle('v2');
    const gone = scene.server(0);
    gone.exit();
    await scene.finish(gone.follower.close());
    gone.isKilled = true;
    await scene.write('v3');
    await scene.settle('v3');
    await scene.write('v2');
    await scene.settle('v2', scene.living, 8_000);
  });
});

describe('a reload', () => {
  const setPage = (scene: Scene, page: string): Promise<unknown> => scene.finish(scene.db.set(`${prefix}page`, page));

  it('runs on one server first, without a slot, and then on all others together', async () => {
    const scene = await Scene.start([1, 1, 2, 2], { maxUnavailable: 2 });
    await setPage(scene, 'new');
    await scene.until(() => scene.reloads.length > 0);
    await scene.cluster.run(500);
    expect(waitingFor(scene, 'reload').map(({ follower }) => follower.status.note)).toEqual(
      Array.from({ length: 3 }, () => 'waiting until one instance has survived the reload'),
    );
    expect(scene.servers.filter(({ follower }) => follower.status.hasSlot)).toEqual([]);
    await scene.until(() => scene.reloads.length === 4, 2_000);
    const [first = 0, second = 0, , last = 0] = scene.reloads.map(({ atMs }) => atMs);
    expect(second - first).toBeGreaterThanOrEqual(limits.minHealthyMs);
    expect(last - second).toBeLessThan(300);
  });

  it('that crashes takes down one server at a time, and its fix reaches all', async () => {
    const scene = await Scene.start([1, 1, 1]);
    await setPage(scene, 'crash');
    await scene.until(() => scene.reloads.filter(({ page }) => page === 'crash').length === 2);
    await setPage(scene, 'fixed');
    await scene.until(() => scene.servers.every(({ page, isServing }) => page === 'fixed' && isServing));
    expect(scene.reloads.filter(({ page }) => page === 'crash')).toHaveLength(2);
    expect(scene.downMax).toBe(1);
  });

  it('that crashes in a stage of all servers takes down one of them', async () => {
    const scene = await Scene.start([1, 1, 1]);
    await stage(scene, { env: 'v1', page: 'crash' });
    await scene.settle('v1');
    expect(scene.reloads.map(({ page }) => page)).toEqual(['crash', '']);
  });

  it('does not delay an abort, which passes over an untested hotfix', async () => {
    const scene = await Scene.start([1, 1, 1]);
    await stage(scene, { env: 'v1', page: 'staged' });
    expect(scene.servers.map(({ page }) => page)).toEqual(['staged', 'staged', 'staged']);
    await scene.finish(scene.db.set(`${prefix}other`, '1'));
    await scene.until(() => waitingFor(scene, 'reload').length === 2);
    const waiting = waitingFor(scene, 'reload');
    const aborting = abortRollout(scene.db, prefix, scene.clock);
    await scene.until(() => scene.servers.every(({ page }) => page === ''), 300);
    expect(waiting.map(({ follower }) => follower.status.rollout)).toEqual([null, null]);
    await scene.finish(aborting);
  });

  it('passes to another server when the first one vanishes', async () => {
    const scene = await Scene.start([1, 1, 1]);
    await setPage(scene, 'new');
    await scene.until(() => scene.reloads.length > 0);
    scene.kill(assertPresent(scene.reloads[0], 'a server has reloaded').server);
    await scene.until(() => scene.reloads.length === 3, reportLeaseMs + 5_000);
    const [, second = 0, third = 0] = scene.reloads.map(({ atMs }) => atMs);
    expect(third - second).toBeGreaterThanOrEqual(limits.minHealthyMs);
  });

  it('reaches a fleet that is down at once', async () => {
    const scene = await Scene.start([1, 1, 1]);
    scene.broken.add('v1');
    await scene.until(() => scene.servers.every(({ follower }) => follower.status.state === 'unhealthy'));
    await setPage(scene, 'fixed');
    await scene.cluster.run(100);
    expect(scene.reloads).toHaveLength(3);
  });

  it('runs without a claim after a server has waited for a connection', async () => {
    const scene = await Scene.start([1, 1], { patienceMs: 1_000, minHealthyMs: 3_000 });
    await setPage(scene, 'new');
    await scene.until(() => scene.reloads.length > 0);
    const waiting = assertPresent(waitingFor(scene, 'reload')[0], 'a server waits');
    scene.cluster.disconnect(waiting.client);
    await scene.until(() => waiting.follower.status.waiting === 'quorum');
    await scene.until(() => waiting.page === 'new', 12_000);
    expect(waiting.follower.status.withoutSlot).toBe(true);
  });
});
