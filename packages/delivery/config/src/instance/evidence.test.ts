import { utf8Decode, utf8Encode } from '@skerry/base';
import { noticeLeaseMs, readStopNotice, timeOfVersion, type StopNotice } from '@skerry/delivery-records';
import { proxyOf } from '@skerry/testing/internal';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { bindConfig } from '../binding/config.ts';
import { followPrefix } from '../binding/follow-prefix.ts';
import type { FollowPrefixOptions, PrefixFollower, PrefixVersion } from '../instance-types.ts';
import { bakeMs, RolloutScene, keys, ordersOf } from '../testing/rollout-scene.ts';
import type { SceneOptions, Write } from '../testing/scene.ts';

const pass = (ms: number): Promise<unknown> => scene.cluster.advance(ms);
const sleep = (ms: number): Promise<void> => new Promise((resolve) => void scene.client.runtime.setTimer(ms, resolve));
const abort: Write = [keys.abort('r1'), '{}'];
const promotion: Write = [keys.promotion('r1'), '{}'];
const foreignFailure: Write = [
  keys.failure('r1', 'web-2'),
  '{"name":"web-2","process":"p","region":"north","reason":"","afterMs":0}',
];
const call = (nonce: string, controller = 'c1'): Write => [keys.rollCall('r1', controller), JSON.stringify({ nonce })];

let scene: RolloutScene;
let follower: PrefixFollower;
/** The value of `a` that the application runs. */
let running: string | null;
let health: () => boolean | Promise<boolean>;
/** Runs inside the check and the activation of a value of `a`. */
let onStep: (step: 'check' | 'activate', a: string) => void | Promise<void>;

async function follow(options: Partial<FollowPrefixOptions> = {}, client = scene.client): Promise<void> {
  const aOf = ({ values }: PrefixVersion): string => utf8Decode(values.get('a') ?? utf8Encode('')) ?? '';
  follower = followPrefix(client, {
    prefix: 'shop/',
    layers: ['default', '{region}'],
    instance: 'web-1',
    health: () => health(),
    check: (version) => onStep('check', aOf(version)),
    activate: (version) => onStep('activate', (running = aOf(version))),
    withdraw: () => void (running = null),
    ...options,
  });
  await pass(10);
}

function start(values: Record<string, string | null> = { 'shop/default/a': '2' }, settings = {}): Promise<void> {
  return scene.startRollout(values, settings);
}

/** Makes one step on one value throw, or take 10 s. */
function disturb(step: 'check' | 'activate', a: string, how: 'throw' | 'hang'): void {
  onStep = (...given) => {
    if (given.join() !== `${step},${a}`) return undefined;
    return how === 'hang' ? sleep(10_000) : Promise.reject(new Error(`${step} ${a} failed`));
  };
}

async function notices(): Promise<(StopNotice | null)[]> {
  return (await scene.records(keys.stopped(''))).map(({ value = null }) => readStopNotice(value));
}

async function writesDuring(action: () => Promise<unknown>): Promise<number> {
  const before = scene.spy.writes.length;
  await action();
  return scene.spy.writes.length - before;
}

async function reset(options?: SceneOptions): Promise<void> {
  scene = await RolloutScene.start(options);
  await scene.set('shop/default/a', '1');
  await scene.set('shop/default/b', '1');
  if (options?.hasSouth) await scene.cluster.converged();
  [running, health, onStep] = [null, () => true, () => {}];
}

beforeEach(async () => {
  await reset();
});

afterEach(async () => {
  await Promise.all([follower.close(), pass(20_000)]);
  expect([scene.spy.timers.size, scene.spy.watches.size]).toEqual([0, 0]);
});

describe('the status report of an instance', () => {
  test('states whether the instance has a health check, and after a lost lease carries the time of the first report', async () => {
    await follow({ health: undefined });
    const first = (await scene.records(keys.report('')))[0]?.version ?? '';
    await pass(10_000);
    expect([scene.reports.length, (await scene.report())?.hasCheck, (await scene.report())?.sinceMs]).toEqual([
      1,
      false,
      undefined,
    ]);
    await scene.loseLease();
    await pass(2_000);
    expect((await scene.report())?.sinceMs).toBe(timeOfVersion(first));
  });

  test('lists the changed keys that affect the instance, starting with the first report about the rollout', async () => {
    await scene.set('shop/north/a', '7');
    await follow();
    await start({ 'shop/default/a': '2', 'shop/south/b': '2', 'shop/default/b': '2' });
    await pass(bakeMs + 1_000);
    const named = scene.reports.filter(({ rollout }) => rollout === 'r1');
    expect(named.map(({ state, runs }) => `${state} ${runs}`)).toEqual(['baking 4', 'healthy 4']);
  });

  test('lists no changed keys if the rollout does not affect the instance', async () => {
    await scene.set('shop/north/a', '7');
    await follow();
    await start();
    expect(await scene.report()).toMatchObject({ rollout: 'r1', runs: '' });
  });

  test('tracks overrides that hide a changed key, and the bake time restarts when such an override is deleted', async () => {
    await follow();
    await start({ 'shop/default/a': '2', 'shop/default/b': '2' });
    await pass(bakeMs + 1_000);
    await scene.deliver(['shop/north/a', '7']);
    expect(await scene.report()).toMatchObject({ state: 'healthy', runs: '2' });
    await scene.deliver(['shop/north/a', null], call('n1'));
    await pass(bakeMs - 100);
    expect([(await scene.report())?.state, (await scene.report())?.runs]).toEqual(['baking', undefined]);
    await pass(1_100);
    expect(await scene.report()).toMatchObject({ state: 'healthy', confirms: ['n1'] });
  });

  test('is written once for a promotion, in whatever order the promoted keys and the promotion record arrive', async () => {
    const changes = { 'shop/default/a': '2', 'shop/default/b': null, 'shop/south/a': '2' };
    for (const order of ordersOf<Write>([...Object.entries(changes), promotion])) {
      await follower?.close();
      await reset();
      await follow();
      await start(changes);
      await pass(bakeMs + 1_000);
      await scene.deliver(call('n1'));
      expect(await writesDuring(() => scene.deliver(...order).then(() => pass(2_000)))).toBe(1);
      expect([(await scene.report())?.rollout, (await scene.report())?.declines]).toEqual([null, undefined]);
    }
  });

  test('names the rollout while the activation of its candidate hangs, and is not rewritten when the activation times out', async () => {
    await follow();
    disturb('activate', '2', 'hang');
    await start();
    await pass(1_100);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'baking' });
    expect(await writesDuring(() => pass(10_000))).toBe(0);
  });

  test.each<[string, () => void, string]>([
    ['hangs', () => disturb('activate', '1', 'hang'), 'baking'],
    ['fails', () => disturb('activate', '1', 'throw'), 'unhealthy'],
    ['leaves the application broken', () => (health = () => running === '2'), 'unhealthy'],
  ])('is never healthy after a revert to the stored version that %s', async (_, breakReturn, state) => {
    await follow();
    await start();
    await pass(bakeMs + 1_000);
    breakReturn();
    await scene.deliver(abort);
    await pass(5_000);
    const since = scene.reports.filter(({ declines }) => declines === 'r1').map((report) => report.state);
    expect([since.includes('healthy'), since.at(-1)]).toEqual([false, state]);
  });

  test.each<[string, Write]>([
    ['an abort', abort],
    ['a failure of another instance', foreignFailure],
    ['a hotfix', ['shop/default/a', '9']],
  ])('declines a rollout after %s, whether or not the candidate has begun', async (_, write) => {
    for (const hasBegun of [true, false]) {
      await follower?.close();
      await reset();
      await follow();
      const records = await scene.starting({ 'shop/default/a': '2' });
      await scene.deliver(...(hasBegun ? [...records, write] : [write, ...records]));
      await pass(10);
      expect(await scene.report()).toMatchObject({ declines: 'r1', rollout: null, state: 'healthy' });
      expect([running === '2', await scene.failure()]).toEqual([false, null]);
    }
  });

  test('includes the time until the failure whenever it marks a candidate as unhealthy', async () => {
    await follow({ healthMisses: 1 });
    await start();
    await pass(2_000);
    onStep = (step, a) =>
      step === 'activate' ? sleep(3_000) : a === '2' ? Promise.reject(new Error('no')) : undefined;
    await scene.deliver(['shop/default/b', '2']);
    const failedAfterMs = (await scene.failure())?.afterMs;
    expect(failedAfterMs).toBeCloseTo(2_000, -1);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'unhealthy', reason: 'no', failedAfterMs });
  });

  test('does not blame the candidate for a health check that fails after the abort', async () => {
    await follow({ healthMisses: 1 });
    await start();
    health = () => sleep(500).then(() => false);
    await pass(1_100);
    disturb('activate', '1', 'hang');
    await scene.deliver(abort);
    await pass(2_000);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'baking', declines: 'r1' });
  });
});

describe("a controller's roll call (request for a fresh health check)", () => {
  test('is confirmed by an immediate check, with one write', async () => {
    await follow({ healthIntervalMs: 60_000 });
    await start();
    await pass(60_010);
    for (const nonce of ['n1', 'n2']) {
      expect(await writesDuring(() => scene.deliver(call(nonce)))).toBe(1);
      expect((await scene.report())?.confirms).toEqual([nonce]);
    }
  });

  test('is not confirmed by a health check that began before it, or by one that fails', async () => {
    await follow();
    await start();
    await pass(bakeMs + 500);
    health = () => sleep(400).then(() => true);
    await pass(600);
    health = () => false;
    expect(await writesDuring(() => scene.deliver(call('n1')).then(() => pass(1_000)))).toBe(0);
    health = () => true;
    await pass(1_000);
    expect((await scene.report())?.confirms).toEqual(['n1']);
  });

  test('that arrives during the bake time is confirmed in the next healthy report, for at most the latest 8 controllers', async () => {
    await follow();
    await start();
    const nonces = Array.from({ length: 10 }, (_, at) => `n${9 - at}`);
    const calls = nonces.map((nonce) => call(nonce, nonce));
    expect(await writesDuring(() => scene.deliver(...calls).then(() => pass(2 * bakeMs)))).toBe(1);
    expect(await scene.report()).toMatchObject({ state: 'healthy', confirms: nonces.slice(2) });
  });
});

describe('a failure that another instance reports in a rollout', () => {
  test('makes this instance stop watching for further failures', async () => {
    await follow();
    await start();
    const isWatched = (): boolean =>
      [...scene.spy.watches].flat().some((target) => foreignFailure[0].startsWith(target));
    expect(isWatched()).toBe(true);
    await scene.deliver(['shop/default/a', '2'], foreignFailure);
    expect(isWatched()).toBe(false);
  });

  test('does not revert a promoted candidate while the promoted values have not arrived yet', async () => {
    await follow();
    await start();
    await scene.deliver(promotion, foreignFailure);
    expect([running, (await scene.report())?.declines]).toEqual(['2', undefined]);
  });
});

describe('stopping an instance', () => {
  const stop = (ms = 10): Promise<unknown> => (void follower.close(), pass(ms));

  test('outside a rollout stores a stop notice on a separate lease, which is not renewed', async () => {
    await follow();
    const process = (await scene.report())?.process ?? '';
    await stop();
    expect([await notices(), await scene.report()]).toEqual([
      [{ name: 'web-1', process, region: 'north', rollout: null }],
      null,
    ]);
    await pass(noticeLeaseMs - 1_000);
    expect(await notices()).toHaveLength(1);
    await pass(2_000);
    expect(await notices()).toEqual([]);
  });

  test.each<[string, () => void]>([
    ['a slow revert', () => disturb('activate', '1', 'hang')],
    ['the check of the candidate', () => disturb('check', '2', 'hang')],
    ['the activation of the candidate', () => disturb('activate', '2', 'hang')],
  ])('stores a durable notice and no failure, without waiting for %s', async (_, prepare) => {
    await follow();
    prepare();
    await start();
    await stop();
    expect([await notices(), await scene.report()]).toMatchObject([[{ rollout: 'r1' }], null]);
    await pass(20_000);
    expect([scene.spy.leases.length, await scene.failure(), running]).toEqual([1, null, '1']);
  });

  test('stores no stop notice if its candidate has just failed a health check, unless the instance uses bindConfig', async () => {
    await follow();
    await start();
    health = () => false;
    await pass(1_000);
    await stop();
    expect([await notices(), await scene.report(), await scene.failure()]).toMatchObject([[], null, { name: 'web-1' }]);
    await reset();
    const rollout = { prefix: 'shop/', instance: 'web-1', health: () => health() };
    const config = await bindConfig(scene.client, { prefix: 'shop/default/', schema: z.any(), rollout });
    await pass(10);
    await start();
    health = () => false;
    await pass(1_000);
    await config.close();
    expect(await notices()).toMatchObject([{ rollout: 'r1' }]);
  });

  test.each<[string, () => boolean | Promise<boolean>]>([
    ['fails', () => false],
    ['hangs', () => sleep(10_000).then(() => true)],
  ])(
    'stores a failure and no stop notice if a last health check of the candidate %s, and then leaves the candidate',
    async (_, check) => {
      await follow();
      await start();
      await pass(100);
      health = () => (running === '2' ? check() : true);
      await stop(1_100);
      expect([await notices(), await scene.report(), running]).toEqual([[], null, '1']);
      expect((await scene.failure())?.reason).toMatch(/^the last health check before a stop failed: health check/);
    },
  );

  test.each([true, false])(
    'during a reload that restarts the application is clean only if the application comes back (%s)',
    async (comesBack) => {
      await follow();
      onStep = async (step, a) => {
        if (step !== 'activate' || a !== '2') return;
        health = () => false;
        // The reload takes this long, in virtual time.
        await sleep(2_000);
        health = () => comesBack;
      };
      await start();
      await stop(2_100);
      expect([(await notices()).length, await scene.report(), running]).toEqual([comesBack ? 1 : 0, null, '1']);
      expect((await scene.failure()) === null).toBe(comesBack);
    },
  );

  test('on stored values is clean without a last health check', async () => {
    await follow();
    const check = vi.fn<() => boolean>(() => false);
    health = check;
    await stop();
    expect([(await notices()).length, check.mock.calls.length]).toEqual([1, 0]);
  });

  test('keeps its status report until a slow region has stored the stop notice', async () => {
    let latencyMs = 0;
    const slow = proxyOf(scene.client, {
      lease: (...args) => sleep(latencyMs).then(() => scene.client.lease(...args)),
      set: (...args) => sleep(latencyMs).then(() => scene.client.set(...args)),
    });
    await follow({}, slow);
    latencyMs = 1_500;
    await stop(2_900);
    expect([(await notices()).length, (await scene.report())?.name]).toEqual([0, 'web-1']);
    await pass(2_000);
    expect([(await notices()).length, await scene.report()]).toEqual([1, null]);
  });

  test('takes about a second while Skerry is unreachable', async () => {
    await follow();
    scene.cluster.stop('north');
    const closed = vi.fn<() => void>();
    void follower.close().then(closed);
    await pass(1_010);
    expect(closed).toHaveBeenCalled();
  });

  test('is not inferred from a lost lease: the instance stores no stop notice, and its next report lists its earlier process IDs', async () => {
    await follow();
    const processes = [];
    for (let count = 0; count < 6; count++) {
      processes.push((await scene.report())?.process);
      await scene.loseLease();
      await pass(21_000);
    }
    expect([await notices(), (await scene.report())?.earlier]).toEqual([[], processes.slice(2)]);
  });
});

describe('after a failover', () => {
  beforeEach(() => reset({ hasSouth: true }));

  async function failOver(): Promise<void> {
    await scene.cluster.converged();
    await scene.failOver();
    await pass(1_100);
  }

  test('an instance drops its candidate, and registers through the serving region', async () => {
    await follow({ healthIntervalMs: 60_000 });
    const earlier = [(await scene.report())?.process];
    await start();
    await failOver();
    expect(await scene.report()).toMatchObject({ region: 'north', via: 'south', earlier, declines: 'r1' });
    const key = keys.report((await scene.report())?.process ?? '');
    expect(scene.spy.leases.find(({ lease }) => lease.key === key)?.region).toBe('south');
    expect([running, await notices()]).toEqual(['1', []]);
  });

  test('an instance without a good version stops waiting for a lease in its home region', async () => {
    const client = proxyOf(scene.client, {
      lease: (...args) => {
        scene.cluster.stop('north');
        return scene.client.lease(...args);
      },
    });
    disturb('check', '1', 'throw');
    await follow({}, client);
    await scene.untilServedBy('south');
    await pass(1_100);
    expect(await scene.report()).toMatchObject({ via: 'south', state: 'unhealthy', version: null });
    expect((await scene.report())?.earlier).toBeUndefined();
  });

  test('an instance whose client has `failover: false` does not register again', async () => {
    await reset({ hasSouth: true, failover: false });
    await follow();
    await failOver();
    expect(scene.spy.leases.length).toBe(1);
  });

  test('an instance stores a stop notice and moves back to its home region, but not while a rollout has selected the instance', async () => {
    await failOver();
    await follow();
    const process = (await scene.report())?.process;
    await start();
    await scene.cluster.restart('north');
    await scene.untilServedBy('north');
    await pass(2 * bakeMs);
    expect(await scene.report()).toMatchObject({ process, via: 'south', state: 'healthy', rollout: 'r1' });
    await scene.deliver(promotion, ['shop/default/a', '2']);
    await pass(1_000);
    expect(await notices()).toMatchObject([{ process, rollout: null }]);
    expect([(await scene.report())?.via, (await scene.report())?.earlier, running]).toEqual([
      undefined,
      undefined,
      '2',
    ]);
  });
});

describe('in a rollout that includes unhealthy instances', () => {
  const startFix = (): Promise<void> => start(undefined, { includeUnhealthy: true });

  test('an unhealthy instance ignores failed health checks until it recovers, and then bakes for the full time', async () => {
    health = () => false;
    await follow();
    await pass(3_000);
    await startFix();
    await pass(20_000);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'baking', recovering: true });
    health = () => true;
    await pass(bakeMs);
    expect([(await scene.report())?.state, (await scene.report())?.recovering]).toEqual(['baking', undefined]);
    await pass(2_000);
    expect((await scene.report())?.state).toBe('healthy');
    health = () => false;
    await pass(3_000);
    expect((await scene.failure())?.reason).toBe('health check returned false');
  });

  test('a healthy instance fails as usual', async () => {
    await follow();
    health = () => running === '1';
    await startFix();
    await pass(3_000);
    expect((await scene.failure())?.reason).toBe('health check returned false');
  });

  test('an instance that stops before it has become healthy stores no stop notice', async () => {
    health = () => sleep(500).then(() => false);
    await follow();
    await pass(4_000);
    await startFix();
    await Promise.all([follower.close(), pass(10)]);
    expect(await notices()).toEqual([]);
  });

  test.each<[string, () => unknown]>([
    ['an abort', () => scene.deliver(abort)],
    ['a failure', () => (health = () => false)],
    ['a stop', () => follower.close()],
  ])('an instance without a good version runs the candidate, and withdraws it after %s', async (_, end) => {
    disturb('check', '1', 'throw');
    await follow();
    await startFix();
    await pass(bakeMs + 1_000);
    expect([running, (await scene.report())?.state]).toEqual(['2', 'healthy']);
    await end();
    await pass(4_000);
    expect(running).toBeNull();
    expect(follower.status).toMatchObject({ version: null, rollout: null, state: 'unhealthy' });
  });

  test('a failed activation fails the candidate', async () => {
    onStep = (step, a) => (step === 'check' && a === '2' ? undefined : Promise.reject(new Error(`${step} ${a}`)));
    await follow();
    await startFix();
    expect([(await scene.failure())?.reason, running, (await scene.report())?.state]).toEqual([
      'activate 2',
      null,
      'unhealthy',
    ]);
  });

  test('an instance whose stored values are bad is healthy on a candidate that fixes them, and unhealthy again after an abort', async () => {
    await follow();
    disturb('check', '3', 'throw');
    await scene.deliver(['shop/default/a', '3']);
    await start({ 'shop/default/a': '1' }, { includeUnhealthy: true });
    await pass(bakeMs + 1_100);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'healthy' });
    await scene.deliver(abort);
    expect(await scene.report()).toMatchObject({ rollout: null, state: 'unhealthy', reason: 'check 3 failed' });
  });

  test('an instance that the candidate does not affect reports no rollout failure when its stored values fail their check', async () => {
    await scene.set('shop/north/a', '7');
    disturb('check', '7', 'throw');
    await follow();
    await startFix();
    await pass(2 * bakeMs);
    expect([await scene.report(), await scene.failure()]).toMatchObject([
      { rollout: 'r1', state: 'baking', runs: '' },
      null,
    ]);
  });
});
