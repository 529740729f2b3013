import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { outcomeWaitMs, promotionWaitMs } from '../values/candidates.ts';
import { bindConfig, type Config } from '../binding/config.ts';
import { bakeMs, RolloutScene, keys, ordersOf } from '../testing/rollout-scene.ts';
import type { SceneOptions, Write } from '../testing/scene.ts';

const old = { a: 1, gone: 1 };
const candidate = { a: 2, added: 2 };
const changes = { 'shop/default/a': '2', 'shop/default/gone': null, 'shop/north/added': '2' };
const promotedKeys: Write[] = Object.entries(changes);
const promotion: Write = [keys.promotion('r1'), '{}'];
const abort: Write = [keys.abort('r1'), '{}'];
const pass = (ms: number): Promise<unknown> => scene.cluster.advance(ms);

let scene: RolloutScene;
let config: Config<Record<string, number>>;
let seen: unknown[];
let health: () => boolean | Promise<boolean>;

async function bind(options: SceneOptions = {}): Promise<void> {
  await config?.close();
  scene = await RolloutScene.start(options);
  await scene.set('shop/default/a', '1');
  await scene.set('shop/default/gone', '1');
  health = () => true;
  config = await bindConfig(scene.client, {
    prefix: ['shop/default/', 'shop/{region}/', 'shared/'],
    schema: z.record(z.string(), z.number()),
    rollout: { prefix: 'shop/', instance: 'web-1', health: () => health() },
  });
  seen = [];
  config.onChange((value) => seen.push(value));
  await pass(1);
}

const start = (): Promise<void> => scene.startRollout(changes);

beforeEach(async () => {
  await bind();
});

afterEach(async () => {
  await config.close();
  expect([scene.spy.timers.size, scene.spy.watches.size]).toEqual([0, 0]);
});

describe('an instance', () => {
  test('reports the keys that it reads, and writes nothing while idle', async () => {
    const reads = ['shop/default/', 'shop/north/', 'shared/'].map((key) => ({ key, prefix: true }));
    expect(await scene.report()).toMatchObject({
      name: 'web-1',
      region: 'north',
      reads,
      state: 'healthy',
      rollout: null,
    });
    const count = scene.spy.writes.length;
    await pass(60_000);
    expect(scene.spy.writes).toHaveLength(count);
  });

  test('registers again at once after a lost lease, but at a random later time if it keeps losing them', async () => {
    const returnMs = async () => {
      await scene.loseLease();
      const startMs = scene.cluster.nowMs;
      do await pass(100);
      while ((await scene.report()) === null && scene.cluster.nowMs < startMs + 30_000);
      return scene.cluster.nowMs - startMs;
    };
    expect(await returnMs()).toBeLessThanOrEqual(1_100);
    const repeatedMs = [];
    for (let count = 0; count < 10; count++) repeatedMs.push(await returnMs());
    expect(Math.max(...repeatedMs) - Math.min(...repeatedMs)).toBeGreaterThan(10_000);
    expect(Math.max(...repeatedMs)).toBeLessThanOrEqual(20_600);
    await pass(60_000);
    expect(await returnMs()).toBeLessThanOrEqual(1_100);
  });

  test('reports failing checks once, whatever their messages', async () => {
    let count = 0;
    health = () => Promise.reject(new Error(`miss ${++count}`));
    await pass(10_000);
    expect(await scene.report()).toMatchObject({ state: 'unhealthy', reason: 'miss 3' });
  });

  test('follows changes although it cannot register', async () => {
    await bind({ rules: [{ prefix: '', allow: ['read', 'watch'] }] });
    await scene.deliver(['shop/default/a', '3']);
    expect([config.value.a, config.problem, scene.spy.writes]).toEqual([3, null, []]);
  });
});

describe('a candidate', () => {
  test('is applied as a whole once all its records have arrived, in any order', async () => {
    for (const order of ordersOf([0, 1, 2])) {
      await bind();
      const records = await scene.starting(changes);
      for (const at of order) {
        expect(seen).toEqual([]);
        await scene.deliver(records[at] as Write);
      }
      expect(seen).toEqual([candidate]);
    }
  });

  test('is healthy only after the bake time', async () => {
    await start();
    await pass(bakeMs - 10);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'baking' });
    await pass(1_000);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'healthy' });
  });

  test('does not replace a stored override, and other keys continue to change', async () => {
    await scene.deliver(['shop/north/a', '7']);
    await start();
    await scene.deliver(['shared/b', '8']);
    expect(config.value).toEqual({ a: 7, added: 2, b: 8 });
  });

  test('is not applied until the instance has received the stored values on which it is based', async () => {
    const resume = scene.spy.delayWatchesOf('shop/default/');
    await scene.set('shop/default/a', '5');
    await start();
    expect(seen).toEqual([]);
    resume();
    await pass(1);
    expect(seen).toEqual([candidate]);
  });

  test.each<[string, Write]>([
    ['an abort', abort],
    ['a promotion', promotion],
    ['a hotfix', ['shop/default/gone', '1']],
    [
      'a failure before a restart',
      [keys.failure('r1', 'web-1'), '{"name":"web-1","process":"p","region":"north","reason":"","afterMs":0}'],
    ],
  ])('does not start after %s', async (_, write) => {
    const records = await scene.starting(changes);
    await scene.deliver(write, ...records);
    expect(seen).toEqual([]);
  });

  test.each<[string, Write, object]>([
    ['an abort', abort, old],
    ['a hotfix', ['shop/default/a', '9'], { ...old, a: 9 }],
    ['a hotfix that deletes', ['shop/default/a', null], { gone: 1 }],
    ['a hotfix that creates', ['shop/north/added', '9'], { ...old, added: 9 }],
  ])('ends immediately and for good after %s', async (_, write, value) => {
    await start();
    await scene.deliver(write, [keys.abort('r1'), null]);
    expect(seen).toEqual([candidate, value]);
    expect([(await scene.report())?.rollout, await scene.failure()]).toEqual([null, null]);
  });

  test.each<[string, Write]>([
    ['its start record is deleted', [keys.start('r1'), null]],
    ['another rollout is current', [keys.current, '{"id":"r2"}']],
  ])('ends when %s and no promotion follows', async (_, write) => {
    await start();
    await scene.deliver(write);
    await pass(outcomeWaitMs);
    expect(seen).toEqual([candidate, old]);
  });

  test('ends when the lease is lost, and the instance registers again under a new process ID', async () => {
    const { process } = (await scene.report()) ?? {};
    await start();
    const revokes = scene.spy.leases.map(({ lease }) => vi.spyOn(lease, 'revoke'));
    await scene.loseLease();
    await pass(1_000);
    // A client can consider a lease lost before the region does, so the instance must revoke it.
    expect(revokes[0]).toHaveBeenCalledOnce();
    expect(await scene.records(keys.report(process ?? ''))).toEqual([]);
    expect(await scene.report()).toMatchObject({ declines: 'r1', rollout: null });
    await scene.deliver((await scene.starting(changes))[2]);
    expect(seen).toEqual([candidate, old]);
  });

  test.each<[string, typeof health]>([
    ['health check returned false', () => false],
    ['health check took longer than 1000 ms', () => new Promise(() => {})],
  ])('is reverted while Skerry is unreachable, and the failure is stored later: %s', async (reason, failing) => {
    await start();
    const reconnect = scene.disconnect();
    health = () => config.value.a === 1 || failing();
    await pass(4_010);
    expect([seen, await scene.failure()]).toEqual([[candidate, old], null]);
    reconnect();
    await pass(5_000);
    expect(await scene.failure()).toMatchObject({ reason });
    expect([seen.length, (await scene.report())?.state]).toEqual([2, 'healthy']);
  });

  test.each([
    [{ 'shop/default/a': '"text"' }, /invalid: a: /],
    [{ 'shop/default/a': 'hunter2' }, /a: not valid JSON$/],
    [{ ...changes, 'shared/b': '1' }, /outside its prefix/],
  ])('fails without running: %j', async (values, reason) => {
    await scene.startRollout(values);
    expect([seen, config.problem]).toEqual([[], null]);
    expect((await scene.failure())?.reason).toMatch(reason);
  });

  test('is reverted to the last good version after an abort if the stored version is invalid', async () => {
    await scene.deliver(['shop/default/a', '"text"']);
    await start();
    await scene.deliver(abort);
    expect(seen).toEqual([candidate, old]);
    expect((await scene.report())?.state).toBe('unhealthy');
  });
});

describe('a promoted candidate', () => {
  test.each<[string, Write]>([
    ['the promotion record', promotion],
    ['the cleanup', [keys.start('r1'), null]],
    ['the next rollout', [keys.current, '{"id":"r2"}']],
  ])(
    'does not change the running values, in whatever order these arrive: the promoted keys and %s',
    async (_, record) => {
      for (const order of ordersOf([...promotedKeys, record])) {
        await bind();
        await start();
        const { version } = (await scene.report()) ?? {};
        await scene.deliver(...order);
        await pass(promotionWaitMs + 1_000);
        expect(seen).toEqual([candidate]);
        expect(await scene.report()).toMatchObject({ version, rollout: null, state: 'healthy' });
      }
    },
  );

  test('keeps running until the promoted values arrive, despite deleted rollout records, a late abort and a lost lease', async () => {
    await start();
    await scene.deliver([keys.start('r1'), null], promotion, abort, [keys.promotion('r1'), null]);
    await scene.loseLease();
    await pass(10 * promotionWaitMs);
    await scene.deliver(...promotedKeys);
    expect(seen).toEqual([candidate]);
  });

  test('keeps running after a failover to a region that has not received the promotion', async () => {
    await bind({ hasSouth: true });
    await start();
    await scene.cluster.converged();
    scene.cluster.cut('north', 'south');
    await scene.deliver(promotion, ...promotedKeys);
    await scene.failOver();
    await pass(2 * promotionWaitMs);
    expect([seen, config.problem?.kind]).toEqual([[candidate], 'behind']);
  });

  test('is reverted by an undo, at whatever point the promotion record arrives', async () => {
    const undo: Write[] = [
      ['shop/default/a', '1'],
      ['shop/default/gone', '1'],
      ['shop/north/added', null],
    ];
    const writes = [...promotedKeys, ...undo];
    for (let at = 0; at <= writes.length; at++) {
      await bind();
      await start();
      await scene.deliver(...writes.toSpliced(at, 0, promotion));
      expect([config.value, (await scene.report())?.rollout]).toEqual([old, null]);
    }
  });

  test('no longer provides a key that it added if that key was stored and deleted again while the instance missed both events', async () => {
    await bind({ hasSouth: true });
    await scene.startRollout({ 'shop/north/added': '2' });
    await scene.deliver(promotion);
    await scene.failOverAfter(['shop/north/added', '2'], ['shop/north/added', null]);
    await pass(1);
    expect(seen).toEqual([{ ...old, added: 2 }, old]);
  });

  test('stops waiting for a key that it added if a new state has no trace of that key, as after its tombstone was collected', async () => {
    await bind({ hasSouth: true });
    await scene.startRollout({ 'shop/north/added': '2' });
    await scene.deliver(promotion);
    await scene.failOverAfter();
    await pass(promotionWaitMs / 2);
    expect(seen).toEqual([{ ...old, added: 2 }]);
    await pass(promotionWaitMs / 2 + 1);
    expect(seen).toEqual([{ ...old, added: 2 }, old]);
  });

  test('is the base of the next candidate even if its promoted values have not arrived yet', async () => {
    await start();
    await scene.deliver(...(await scene.starting({ 'shop/north/next': '3' }, 'r2')), promotion, ...promotedKeys);
    expect(seen).toEqual([candidate, { ...candidate, next: 3 }]);
  });
});
