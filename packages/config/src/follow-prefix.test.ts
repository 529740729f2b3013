import { utf8Decode, utf8Encode } from '@skerry/base';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { followPrefix } from './follow-prefix.ts';
import type { FollowPrefixOptions, InstanceProblem, PrefixFollower, PrefixVersion } from './instance-types.ts';
import { FakeRollouts, keys } from './testing/fake-rollouts.ts';

const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
let cluster: FakeRollouts;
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
    await new Promise<void>((resolve) => void cluster.runtime.setTimer(100, resolve));
    if (failing.includes(line)) throw new Error(`${line} failed`);
  };
}

async function follow(
  options: Partial<FollowPrefixOptions> = {},
  source = () => Promise.resolve(cluster.client),
): Promise<string[]> {
  follower = followPrefix(source, {
    prefix: 'shop/',
    instance: 'web-1',
    runtime: cluster.runtime,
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

const start = (): Promise<void> => cluster.deliver(...cluster.starting({ 'shop/a': '2' }));

beforeEach(() => {
  vi.useFakeTimers();
  [log, problems, failing] = [[], [], []];
  cluster = new FakeRollouts();
  cluster.set('shop/a', '1');
});

afterEach(async () => {
  await Promise.all([follower.close(), pass(2_000)]);
  expect([vi.getTimerCount(), cluster.watches.size]).toEqual([0, 0]);
  vi.useRealTimers();
});

test('stored values are checked, activated and kept, and a burst is combined', async () => {
  expect(await follow()).toEqual(['check 1', 'activate 1', 'keep 1']);
  expect([await follower.synced, follower.sinceContactMs]).toEqual([null, 0]);
  await cluster.deliver(['shop/a', '2'], ['shop/a', '3'], ['shop/a', '4']);
  expect(await stepsWithin(1_000)).toEqual(['check 2', 'check 4', 'activate 4', 'keep 4']);
});

test('a candidate is kept only after its promotion, which activates nothing', async () => {
  await follow();
  await start();
  await pass(1_000);
  await cluster.deliver([keys.promotion('r1'), '{}']);
  expect(await stepsWithin(1_000)).toEqual(['check 2?', 'activate 2?']);
  await cluster.deliver(['shop/a', '2']);
  expect(await stepsWithin(1_000)).toEqual(['keep 2']);
});

test('a candidate that is aborted during its check is not activated', async () => {
  await follow();
  await start();
  await cluster.deliver([keys.abort('r1'), '{}']);
  expect(await stepsWithin(1_000)).toEqual(['check 2?']);
});

test('a candidate whose activation fails is replaced without another check', async () => {
  await follow();
  failing = ['activate 2?'];
  await start();
  expect(await stepsWithin(30_000)).toEqual(['check 2?', 'activate 2?', 'activate 1']);
  expect(cluster.failure()?.reason).toBe('activate 2? failed');
});

test('close() returns from a candidate and unregisters', async () => {
  await follow();
  await start();
  await stepsWithin(1_000);
  void follower.close();
  expect([await stepsWithin(1_000), cluster.report]).toEqual([['activate 1'], null]);
});

test('a failed activation of stored values is reported and retried', async () => {
  failing = ['activate 1'];
  expect(await follow()).toEqual(['check 1', 'activate 1', 'activate 1']);
  expect([await follower.synced, cluster.report?.reason]).toEqual(['activate 1 failed', 'activate 1 failed']);
  failing = [];
  expect([await stepsWithin(2_000), cluster.report?.state]).toEqual([['activate 1', 'keep 1'], 'healthy']);
});

test('the initial values are activated without Skerry', async () => {
  const initial = new Map([['a', utf8Encode('0')]]);
  expect(await follow({ initial }, () => Promise.reject(new Error('down')))).toEqual(['activate 0']);
  expect([follower.status.state, follower.sinceContactMs]).toEqual(['healthy', null]);
});

test('keys that a lost right hides are not removed', async () => {
  await follow();
  cluster.isForbidden = (_, prefix) => !prefix;
  cluster.entries.delete('shop/a');
  cluster.reset();
  expect(await stepsWithin(5_000)).toEqual([]);
  expect(problems[0]).toMatchObject({ kind: 'unreachable', code: 'FORBIDDEN' });
});
