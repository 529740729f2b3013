import { utf8Decode, utf8Encode } from '@skerry/base';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { followPrefix } from './follow-prefix.ts';
import type { FollowPrefixOptions, InstanceProblem, PrefixFollower, PrefixVersion } from '../instance-types.ts';
import { setRules } from '../testing/access.ts';
import { bakeMs, RolloutScene, keys } from '../testing/rollout-scene.ts';

const pass = (ms: number): Promise<unknown> => scene.cluster.advance(ms);
let scene: RolloutScene;
let follower: PrefixFollower;
let log: string[];
let problems: InstanceProblem[];
/** The steps that throw, as they appear in the log. */
let failing: string[];

/** Each step takes 100 ms. */
function step(name: string): (version: PrefixVersion) => Promise<void> {
  return async ({ values, rollout }) => {
    const line = `${name} ${utf8Decode(values.get('a') ?? utf8Encode('none'))}${rollout === null ? '' : '?'}`;
    log.push(line);
    await new Promise<void>((resolve) => void scene.client.runtime.setTimer(100, resolve));
    if (failing.includes(line)) throw new Error(`${line} failed`);
  };
}

async function follow(
  options: Partial<FollowPrefixOptions> = {},
  source = () => Promise.resolve(scene.client),
): Promise<string[]> {
  follower = followPrefix(source, {
    prefix: 'shop/',
    instance: 'web-1',
    runtime: scene.client.runtime,
    check: step('check'),
    activate: step('activate'),
    keep: step('keep'),
    onProblem: (problem) => problems.push(problem),
    ...options,
  });
  return stepsWithin(1_000);
}

async function stepsWithin(ms: number): Promise<string[]> {
  await pass(ms);
  return log.splice(0);
}

const start = (): Promise<void> => scene.startRollout({ 'shop/a': '2' });

beforeEach(async () => {
  [log, problems, failing] = [[], [], []];
  scene = await RolloutScene.start();
  await scene.set('shop/a', '1');
});

afterEach(async () => {
  await Promise.all([follower.close(), pass(2_000)]);
  expect([scene.spy.timers.size, scene.spy.watches.size]).toEqual([0, 0]);
});

test('stored values are checked, activated and saved, and a burst of changes is combined', async () => {
  expect(await follow()).toEqual(['check 1', 'activate 1', 'keep 1']);
  expect([await follower.synced, follower.sinceContactMs]).toEqual([null, 0]);
  await scene.deliver(['shop/a', '2'], ['shop/a', '3'], ['shop/a', '4']);
  expect(await stepsWithin(1_000)).toEqual(['check 2', 'check 4', 'activate 4', 'keep 4']);
});

test('a candidate is saved only after its promotion, which does not activate it again', async () => {
  await follow();
  await start();
  await pass(1_000);
  await scene.deliver([keys.promotion('r1'), '{}']);
  expect(await stepsWithin(1_000)).toEqual(['check 2?', 'activate 2?']);
  await scene.deliver(['shop/a', '2']);
  expect(await stepsWithin(1_000)).toEqual(['keep 2']);
});

test('a candidate that is aborted during its check is not activated', async () => {
  await follow();
  await start();
  await scene.deliver([keys.abort('r1'), '{}']);
  expect(await stepsWithin(1_000)).toEqual(['check 2?']);
});

test('after a candidate fails to activate, the stored version is activated again without being checked again', async () => {
  await follow();
  failing = ['activate 2?'];
  await start();
  expect(await stepsWithin(30_000)).toEqual(['check 2?', 'activate 2?', 'activate 1']);
  expect((await scene.failure())?.reason).toBe('activate 2? failed');
});

test('close() reverts from a candidate to the stored version, and unregisters the instance', async () => {
  await follow();
  await start();
  await stepsWithin(1_000);
  void follower.close();
  expect([await stepsWithin(1_000), await scene.report()]).toEqual([['activate 1'], null]);
});

test('a failed activation of stored values is reported and retried', async () => {
  failing = ['activate 1'];
  expect(await follow()).toEqual(['check 1', 'activate 1', 'activate 1']);
  expect([await follower.synced, (await scene.report())?.reason]).toEqual(['activate 1 failed', 'activate 1 failed']);
  failing = [];
  expect([await stepsWithin(2_000), (await scene.report())?.state]).toEqual([['activate 1', 'keep 1'], 'healthy']);
});

test('the initial values are activated without Skerry', async () => {
  const initial = new Map([['a', utf8Encode('0')]]);
  expect(await follow({ initial }, () => Promise.reject(new Error('down')))).toEqual(['activate 0']);
  expect([follower.status.state, follower.sinceContactMs]).toEqual(['healthy', null]);
});

test('keys that become unreadable through a lost permission are not removed', async () => {
  scene = await RolloutScene.start({ rules: [{ prefix: 'shop/', allow: ['watch'] }] });
  await scene.deliver(['shop/a', '1'], ['shop/b', '1']);
  expect(await follow({ register: false })).toContain('activate 1');
  await setRules(scene.cluster, [{ prefix: 'shop/b', allow: ['watch'] }]);
  expect(await stepsWithin(5_000)).toEqual([]);
  expect(problems[0]).toMatchObject({ kind: 'unreachable', code: 'FORBIDDEN' });
});

test('the follower says once that it can take part in rollouts, after each time that it could not', async () => {
  const allow = (...more: 'report'[]): Parameters<typeof setRules>[1] => [
    { prefix: 'shop/', allow: ['read', 'watch', ...more] },
  ];
  scene = await RolloutScene.start({ rules: allow() });
  await scene.set('shop/a', '1');
  const told: string[] = [];
  await follow({
    onProblem: ({ kind }) => told.push(kind),
    onResolved: ({ kind, message }) => told.push(`${kind}: ${message}`),
  });
  for (let round = 0; round < 2; round++) {
    await setRules(scene.cluster, allow());
    await pass(60_000);
    expect(new Set(told.splice(0))).toEqual(new Set(['report']));
    await setRules(scene.cluster, allow('report'));
    await pass(60_000);
    await scene.set('shop/a', `${round + 2}`);
    await pass(5_000);
    expect(told.splice(0)).toEqual(['report: can take part in rollouts now']);
  }
});

test('a stored version whose check failed is checked again with a backoff, and reported once', async () => {
  await follow();
  failing = ['check 3'];
  await scene.deliver(['shop/a', '3']);
  expect(await stepsWithin(4_000)).toEqual(['check 3', 'check 3', 'check 3', 'check 3']);
  expect([follower.status.state, problems.length]).toEqual(['unhealthy', 1]);
  failing = [];
  expect(await stepsWithin(5_000)).toEqual(['check 3', 'activate 3', 'keep 3']);
  expect(follower.status.state).toBe('healthy');
});

test('a version that could not be saved is saved on a retry', async () => {
  failing = ['keep 1'];
  await follow();
  failing = [];
  expect(await stepsWithin(10_000)).toEqual(['keep 1']);
});

describe('a hotfix of another key while a candidate runs', () => {
  /** The values of `a` and `b` that each step received. */
  const both = (name: string) => (version: PrefixVersion) =>
    step(`${name} b=${utf8Decode(version.values.get('b') ?? utf8Encode(''))}`)(version);

  beforeEach(async () => {
    await scene.set('shop/b', 'on');
    await follow({ check: both('check'), activate: both('activate'), keep: both('keep') });
    await start();
    await stepsWithin(1_000);
  });

  test('is saved before the application sees it, and remains after the candidate is reverted', async () => {
    await scene.deliver(['shop/b', 'off']);
    const steps = ['check b=off 1', 'keep b=off 1', 'check b=off 2?', 'activate b=off 2?'];
    expect(await stepsWithin(1_000)).toEqual(steps);
    void follower.close();
    expect(await stepsWithin(1_000)).toEqual(['activate b=off 1']);
  });

  test('leaves the instance unhealthy on the last good version for as long as the hotfix cannot be installed', async () => {
    failing = ['keep b=off 1', 'activate b=off 1'];
    await scene.deliver(['shop/b', 'off']);
    expect(await stepsWithin(1_000)).toContain('activate b=off 2?');
    await scene.deliver([keys.abort('r1'), JSON.stringify({ reason: '', author: null, timeMs: 0 })]);
    expect((await stepsWithin(450)).slice(-2)).toEqual(['activate b=off 1', 'activate b=on 1']);
    expect(follower.status).toMatchObject({ state: 'unhealthy', rollout: null, reason: 'activate b=off 1 failed' });
    failing = [];
    expect(await stepsWithin(10_000)).toEqual(['activate b=off 1', 'keep b=off 1']);
    expect(follower.status.state).toBe('healthy');
  });
});

describe('damage to the delivered files', () => {
  let damage: string[];

  beforeEach(async () => {
    damage = [];
    await follow({ verify: () => damage.shift() ?? null, verifyIntervalMs: 1_000 });
  });

  test('is repaired by activating the version again, and the status report mentions the repair until the next version', async () => {
    expect(await stepsWithin(5_000)).toEqual([]);
    damage = ['a was edited'];
    expect(await stepsWithin(2_000)).toEqual(['activate 1']);
    expect(problems).toEqual([{ kind: 'repair', message: 'a was edited' }]);
    expect(await scene.report()).toMatchObject({ state: 'healthy', reason: 'repaired: a was edited' });
    await scene.deliver(['shop/a', '3']);
    await pass(1_000);
    expect(await scene.report()).toMatchObject({ state: 'healthy', reason: null });
  });

  test('that cannot be repaired makes the instance unhealthy', async () => {
    [damage, failing] = [['a was deleted'], ['activate 1']];
    await pass(2_000);
    expect(await scene.report()).toMatchObject({ state: 'unhealthy', version: null });
  });

  test('restarts the bake time of a running candidate', async () => {
    await start();
    await pass(bakeMs - 1_500);
    damage = ['a was edited'];
    await pass(bakeMs - 500);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'baking' });
    await pass(3_000);
    expect(await scene.report()).toMatchObject({ rollout: 'r1', state: 'healthy' });
  });
});

test('layers are merged by name, and keys outside them are not delivered', async () => {
  for (const key of ['default/a', 'default/b', 'north/a', 'south/b']) await scene.set(`shop/${key}`, key);
  let delivered: PrefixVersion['values'] = new Map();
  await follow({ layers: ['default', '{region}/'], activate: ({ values }) => void (delivered = values) });
  expect(Array.from(delivered, ([name, value]) => `${name} ${utf8Decode(value)}`)).toEqual([
    'a north/a',
    'b default/b',
  ]);
  expect((await scene.report())?.reads.map(({ key }) => key)).toEqual(['shop/default/', 'shop/north/']);
});

test('an empty store does not replace initial values that were saved without key versions', async () => {
  await scene.set('shop/a', null);
  expect(await follow({ initial: new Map([['a', utf8Encode('0')]]) })).toEqual(['activate 0']);
  await scene.deliver(['shop/a', '3']);
  expect(await stepsWithin(1_000)).toEqual(['check 3', 'activate 3', 'keep 3']);
});

test('the status report for a failed candidate includes how long the candidate ran before it failed', async () => {
  let isHealthy = true;
  await follow({ health: () => isHealthy, healthMisses: 1 });
  await start();
  await pass(1_000);
  isHealthy = false;
  await pass(250);
  const failedAfterMs = (await scene.failure())?.afterMs;
  expect(failedAfterMs).toBeCloseTo(1_000, -1);
  expect(await scene.report()).toMatchObject({ state: 'unhealthy', rollout: 'r1', failedAfterMs });
});
