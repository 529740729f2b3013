import { assertPresent, utf8Encode } from '@skerry/base';
import type { InstanceStatus } from '@skerry/config';
import { plan, runRollout, startRollout, type Gate } from '@skerry/delivery';
import { describe, expect, it } from 'vitest';
import { costOfRestart } from '../testing/restart-cost.ts';
import { expectOneAtATime, keys, Scene } from '../testing/restart-scene.ts';
import { prefix, startMs, type Server } from '../testing/restarting-fleet.ts';

describe('a budget', () => {
  it('restarts one server at a time through a staged change, an undo, a direct write and an abort', async () => {
    await expectOneAtATime(await Scene.start([1, 1, 1]));
  });

  it('gives its slot to only one of two servers that claim it at the same moment in different regions', async () => {
    const scene = await Scene.start([2, 3]);
    await scene.write('v2');
    await scene.settle('v2');
    expect(scene.downMax).toBe(1);
  });

  it('lets a fix reach a fleet that is down without slots', async () => {
    const scene = await Scene.start([1, 1, 1]);
    scene.broken.add('v1');
    await scene.until(() => scene.servers.every(({ follower }) => follower.status.state === 'unhealthy'));
    await scene.write('v2');
    await scene.cluster.run(100);
    expect(scene.startsOf('v2')).toHaveLength(3);
  });

  it('completes a hotfix in a region that is cut off while another region holds the slot', async () => {
    const scene = await Scene.start([1, 1, 2, 2]);
    await scene.write('v2');
    await scene.until(() => scene.startsOf('v2').some(({ server }) => server.client.home !== scene.db.home));
    scene.cluster.set(2, 'cut');
    const side = scene.servers.slice(0, 2);
    for (const server of scene.servers.slice(2)) server.isKilled = true;
    await scene.write('v3');
    await scene.settle('v3', side);
    expect(scene.downMax).toBe(1);
    expect(side.flatMap(({ problems }) => problems)).toEqual([]);
  });

  it("completes a hotfix after the slot's holder and the next in the queue were killed", async () => {
    const scene = await Scene.start([1, 1, 1, 1]);
    await scene.write('v2');
    scene.kill(await scene.holder());
    scene.kill(assertPresent(scene.living[0], 'a server is left'));
    await scene.settle('v2');
    expect(scene.downMax).toBe(1);
    expect(scene.living.flatMap(({ problems }) => problems)).toEqual([]);
  });

  it('applies to a repair, but not to a switch that restarts nothing', async () => {
    const damaged = new Set<string>();
    const scene = await Scene.start([]);
    for (const name of ['a', 'b']) {
      const server: Server = await scene.join({
        verify: () => (damaged.has(name) ? 'a file is missing' : null),
        restarts: () => damaged.has(name),
        activate: () => void (damaged.delete(name) && server.starts.push('repair')),
        health: () => true,
      });
    }
    const statuses = (): InstanceStatus[] => scene.servers.map(({ follower }) => follower.status);
    await scene.until(() => scene.servers.every(({ kept }) => kept.length > 0));
    await scene.finish(scene.db.set(`${prefix}other`, '1'));
    await scene.cluster.run(100);
    expect(statuses().filter(({ starting }) => starting)).toHaveLength(1);
    expect(statuses().filter(({ hasSlot }) => hasSlot)).toEqual([]);
    await scene.until(() => statuses().every(({ waiting, starting }) => !waiting && !starting));
    expect(await scene.leftovers()).toEqual([]);
    damaged.add('a').add('b');
    let holdersMax = 0;
    await scene.until(() => {
      holdersMax = Math.max(holdersMax, scene.servers.filter(({ follower }) => follower.status.hasSlot).length);
      return damaged.size === 0;
    });
    expect(holdersMax).toBe(1);
  });

  it('takes at most 4.5 times the requests and bytes for three times the instances', async () => {
    const [small, large] = [await costOfRestart(10, 1), await costOfRestart(30, 1)];
    expect(large.requests / small.requests).toBeLessThan(4.5);
    expect(large.bytes / small.bytes).toBeLessThan(4.5);
    expect(large.downMax).toBeLessThanOrEqual(5);
  });
});

describe('a stored version that does not start', () => {
  it.each(['crash', 'hang'])(
    'is tried by one server at a time, with a backoff, the untried first (%s)',
    async (bad) => {
      const scene = await Scene.start(bad === 'crash' ? [1, 1, 2] : [1, 1, 1], { patienceMs: 1_500 });
      scene.broken.add('hang');
      await scene.write(bad);
      await scene.until(() => scene.startsOf(bad).length === 1);
      await scene.until(() => scene.living.every(({ follower }) => follower.status.waiting === 'failure'));
      for (const { follower } of scene.servers)
        expect(follower.status.note).toMatch(/did not start (here|on web-\d): /);
      await scene.until(() => scene.startsOf(bad).length === 4);
      const tries = scene.startsOf(bad);
      expect(new Set(tries.slice(0, 3).map(({ server }) => server)).size).toBe(3);
      const gaps = tries.slice(1).map(({ atMs }, index) => atMs - (tries[index]?.atMs ?? 0));
      expect((gaps[2] ?? 0) - (gaps[0] ?? 0)).toBeGreaterThan(1_000);
      await scene.until(() => scene.servers.every(({ isServing }) => isServing));
      for (const { kept, ending } of scene.servers) expect([new Set(kept), ending]).toEqual([new Set(['v1']), null]);

      await scene.write('v3');
      await scene.settle('v3');
      expect(scene.downMax).toBe(1);
      expect(await scene.leftovers()).toEqual([]);
    },
  );

  it('fails on at most a whole budget, and then on one server at a time, until a success ends the wait', async () => {
    const scene = await Scene.start([1, 1, 1, 1, 1, 1], { maxUnavailable: 3 });
    scene.broken.add('v2');
    await scene.write('v2');
    await scene.until(() => scene.startsOf('v1').length === 3 && scene.servers.every(({ isServing }) => isServing));
    expect([scene.startsOf('v2').length, scene.downMax]).toEqual([3, 3]);
    scene.reset();
    await scene.until(() => scene.startsOf('v1').length === 1);
    scene.broken.clear();
    await scene.until(() => scene.servers.some(({ env, isServing }) => env === 'v2' && isServing));
    expect(scene.downMax).toBe(1);
    await scene.settle('v2', scene.servers, 10_000);
    expect(scene.downMax).toBe(3);
    expect(await scene.leftovers()).toEqual([]);
  });

  it('does not delay a candidate, and an abort returns to the last good version', async () => {
    const scene = await Scene.start([1, 1], { patienceMs: 600_000 });
    await scene.write('crash');
    await scene.until(
      () =>
        scene.startsOf('v1').length === 1 && scene.servers.every(({ follower }) => follower.status.state === 'healthy'),
    );
    expect(await scene.rollOut('v2', () => Promise.resolve('too many errors'))).toBe('aborted');
    await scene.until(() =>
      scene.servers.every(({ env, follower }) => env === 'v1' && follower.status.state === 'healthy'),
    );
    expect(await scene.rollOut('v3')).toBe('promoted');
    await scene.settle('v3');
    expect([scene.startsOf('crash').length, scene.downMax]).toEqual([1, 1]);
  });

  it('reaches the other servers although the return fails on the first one', async () => {
    const scene = await Scene.start([1, 1], { command: undefined, maxUnavailable: 1 });
    for (const server of scene.servers) server.failingSwitches = ['v1', 'v2'];
    await scene.write('v2');
    await scene.until(() => scene.servers.some(({ problems }) => problems.includes('activate')));
    const other = assertPresent(
      scene.servers.find(({ problems }) => problems.length === 0),
      'one server has waited',
    );
    other.failingSwitches = [];
    await scene.settle('v2', [other], 30_000);
  });

  it('fails when its health checks keep alternating, so that it does not hold the slot forever', async () => {
    const scene = await Scene.start([]);
    let checks = 0;
    const server: Server = await scene.join({ health: () => server.env === 'v1' || checks++ % 2 === 0 });
    await scene.settle('v1');
    await scene.write('v2');
    await scene.until(() => server.starts.length === 3, 10_000);
    expect(server.starts).toEqual(['v1', 'v2', 'v1']);
  });
});

describe('a command', () => {
  it('starts once on the stored version, and on the last good one only if that fails or Skerry is unreachable', async () => {
    const scene = await Scene.start([]);
    const fresh = await scene.join({ saved: 'v0' });
    await scene.until(() => fresh.isServing);
    expect(fresh.kept).toEqual([]);
    await scene.settle('v1');
    expect([fresh.starts, fresh.kept]).toEqual([['v1'], ['v1']]);
    await scene.finish(fresh.follower.close());

    await scene.write('crash');
    const [one, two, three, four] = await scene.cluster.clients([1, 1, 1, 1]);
    for (const client of [three, four]) scene.cluster.disconnect(client);
    const servers = [
      scene.add(one, { saved: 'v1' }),
      scene.add(two),
      scene.add(three, { saved: 'v1' }),
      scene.add(four),
    ];
    await scene.cluster.run(3_000);
    expect(servers.map(({ starts, ending }) => [starts, ending])).toEqual([
      [['crash', 'v1'], null],
      [['crash'], 'the command exited with 1'],
      [['v1'], null],
      [[], 'Skerry did not respond within 2000 ms'],
    ]);
  });

  it('outlasts reloads that keep failing for as long as it is healthy, and still needs a slot to restart', async () => {
    const scene = await Scene.start([1, 1, 1]);
    const failReloads = async (env: string): Promise<void> => {
      for (const server of scene.servers) server.failingSwitches = [env];
      await scene.finish(scene.db.set(`${prefix}page`, env));
      await scene.until(() => scene.servers.every(({ follower }) => follower.status.reason === 'reload exited with 1'));
      await scene.cluster.run(3_000);
      expect(scene.servers.map(({ ending }) => ending)).toEqual([null, null, null]);
    };
    await failReloads('v1');
    await scene.write('v2');
    await scene.settle('v2');
    expect(scene.downMax).toBe(1);

    await failReloads('v2');
    scene.server(0).exit();
    await scene.until(() => scene.server(0).ending !== null, 500);
    scene.broken.add('v2');
    await scene.until(() => scene.servers.every(({ ending }) => ending !== null), 5_000);
  });

  it('never starts with an empty prefix', async () => {
    const scene = await Scene.start([1]);
    await scene.finish(scene.db.delete(`${prefix}env`));
    const late = await scene.join();
    await scene.cluster.run(3_000);
    expect(late).toMatchObject({ starts: [], ending: 'there are no keys under app/, so the command is not started' });
    expect(scene.server(0)).toMatchObject({ starts: ['v1'], isServing: true });
  });

  it('that exits on a candidate fails it, and one that exits on a started version ends its agent without a stop notice', async () => {
    const scene = await Scene.start([1]);
    const server = scene.server(0);
    expect(await scene.rollOut('crash')).toBe('aborted');
    await scene.settle('v1');
    expect([server.starts, server.ending]).toEqual([['v1', 'crash', 'v1'], null]);
    server.exit();
    await scene.cluster.run(100);
    expect(server).toMatchObject({ env: null, ending: 'the command exited with 1' });
    await scene.finish(server.follower.close());
    expect((await scene.finish(scene.db.list(keys.stopped('')))).entries).toEqual([]);
  });

  it('stops on a starting candidate with a stop notice, releases its slot, and does not return first', async () => {
    const scene = await Scene.start([1, 1]);
    const settings = {
      stages: [{ count: 2 }],
      bakeMs: 500,
      deadlineMs: 9_000,
      tolerate: { count: 0 },
      hasGate: false,
      hold: false,
    };
    const planned = await scene.finish(plan(scene.db, new Map([['env', utf8Encode('v2')]]), { prefix }));
    await scene.finish(startRollout(scene.db, planned, { ...scene.clock, settings }));
    void runRollout(scene.db, prefix, scene.clock).catch(() => {});
    const server = await scene.holder();
    await scene.cluster.run(600);
    const waiting = { state: 'healthy', rollout: null, waiting: 'slot', forCandidate: true };
    expect((await scene.reports()).filter((one) => !one?.hasSlot)).toMatchObject([waiting]);
    await scene.finish(server.follower.close());
    expect((await scene.finish(scene.db.list(keys.stopped('')))).entries).toHaveLength(1);
    expect([server.starts, server.problems]).toEqual([['v1', 'v2'], []]);
    await scene.until(() => scene.startsOf('v2').length === 2, 1_000);
  });
});

it('a start timeout without a budget lets a slow candidate pass, which bakes from its first passed check', async () => {
  const slow = { command: undefined, healthMisses: 1 };
  const scene = await Scene.start([1], slow);
  let gatedMs = 0;
  const gate: Gate = () => {
    gatedMs ||= scene.cluster.nowMs;
    return Promise.resolve(null);
  };
  expect(await scene.rollOut('v2', gate)).toBe('promoted');
  expect(gatedMs - (scene.starts[0]?.atMs ?? Infinity)).toBeGreaterThanOrEqual(startMs + 500);
  const impatient = await Scene.start([1], { ...slow, startTimeoutMs: undefined });
  expect(await impatient.rollOut('v2')).toBe('aborted');
});
