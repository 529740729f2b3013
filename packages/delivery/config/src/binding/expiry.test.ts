import { utf8Decode } from '@skerry/base';
import type { Client } from '@skerry/client';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import type { PrefixFollower, PrefixVersion } from '../instance-types.ts';
import { Scene } from '../testing/scene.ts';
import { bindConfig } from './config.ts';
import { followPrefix } from './follow-prefix.ts';

const [key, hourMs] = ['shop/banner', 3_600_000];
let scene: Scene;
let south: Client;
/** The value of the key at each reload of the application. */
let loads: (string | null)[];
const pass = (ms = 3_000): Promise<void> => scene.cluster.advance(ms);

beforeEach(async () => {
  loads = [];
  scene = await Scene.start({ hasSouth: true });
  scene.replaceSystemTimers();
  south = await scene.cluster.connect('south', { failover: false });
  await scene.set('shop/mode', 'fast');
  await scene.operator.set(key, 'sale', { expiresInMs: hourMs });
  await scene.cluster.converged();
});

async function moveClock(hours: number, region?: string): Promise<void> {
  scene.cluster.moveClock(hours * hourMs, region);
  await pass();
}

/** Leaves `south` without a write that the instance has read, so that the instance compares versions after a failover. */
async function cutAndWrite(): Promise<void> {
  scene.cluster.cut('north');
  await scene.deliver(['shop/mode', 'fast']);
}

async function failOver(): Promise<void> {
  await scene.failOver();
  await pass();
}

/** Follows the prefix as an agent does. The returned function stops it, and resolves to the version that it has saved. */
async function startFollower(saved?: PrefixVersion): Promise<() => Promise<PrefixVersion | undefined>> {
  const follower: PrefixFollower = followPrefix(scene.client, {
    prefix: 'shop/',
    instance: 'web-1',
    register: false,
    ...(saved && { initial: saved.values, memory: saved.memory }),
    activate: ({ values }) => {
      const value = values.get('banner');
      loads.push(value === undefined ? null : utf8Decode(value));
    },
    keep: (version) => void (saved = { ...version }),
  });
  onTestFinished(() => follower.close());
  await pass(100);
  return () => scene.cluster.finish(follower.close().then(() => saved));
}

const instances: readonly (readonly [name: string, start: () => Promise<unknown>])[] = [
  ['an agent', () => startFollower()],
  [
    'a binding',
    async () => {
      const schema = z.object({ banner: z.string().nullable().default(null) });
      const config = await scene.cluster.finish(bindConfig(scene.client, { prefix: 'shop/', format: 'text', schema }));
      onTestFinished(() => config.close());
      loads.push(config.value.banner);
      config.onChange(({ banner }) => void loads.push(banner));
    },
  ],
];

describe.each(instances)('%s', (_, start) => {
  test('does not reload for a renewal, and keeps an expired value until it reconnects', async () => {
    await start();
    await scene.operator.expire(key, 2 * hourMs);
    await pass(100);
    await scene.operator.set(key, 'sale', { expiresInMs: hourMs });
    await pass(100);
    const reconnect = scene.disconnect();
    await moveClock(2);
    expect([loads, (await scene.operator.get(key)).value]).toEqual([['sale'], null]);
    reconnect();
    await pass(10_000);
    expect(loads).toEqual(['sale', null]);
  });

  test('follows the return of a value after a clock correction, and after a late extension', async () => {
    await start();
    await moveClock(2, 'north');
    await moveClock(-2, 'north');
    expect(loads.splice(0)).toEqual(['sale', null, 'sale']);
    scene.cluster.cut('north');
    await south.expire(key, 3 * hourMs);
    await moveClock(2);
    scene.cluster.heal();
    await pass();
    expect(loads).toEqual([null, 'sale']);
  });

  test.each([
    ['has extended it', () => south.expire(key, 3 * hourMs).then(() => moveClock(2))],
    ['has the right time', () => moveClock(2, 'north')],
  ])('gets an expired value back from a region that %s', async (_name, expireInNorth) => {
    await start();
    await cutAndWrite();
    await expireInNorth();
    await failOver();
    expect(loads).toEqual(['sale', null, 'sale']);
  });

  test('does not get a deleted value back from a region that has extended it', async () => {
    await start();
    await cutAndWrite();
    await south.expire(key, 3 * hourMs);
    await scene.deliver([key, null]);
    await failOver();
    expect(loads).toEqual(['sale', null]);
  });

  test('keeps an extended value in a region where it has expired for lack of the extension', async () => {
    await start();
    await cutAndWrite();
    await scene.operator.expire(key, 3 * hourMs);
    await moveClock(2);
    await failOver();
    expect([loads, (await south.get(key)).value]).toEqual([['sale'], null]);
  });
});

test.each([
  ['expired', () => moveClock(2, 'south')],
  ['been deleted despite an extension', () => south.delete(key).then(() => scene.operator.expire(key, null))],
])('an agent drops a value after a failover to a region where it has %s', async (_, end) => {
  await startFollower();
  await cutAndWrite();
  await end();
  await failOver();
  expect(loads).toEqual(['sale', null]);
});

test('an agent gets no event for the delete of a hidden value, and follows its new region until that delete arrives', async () => {
  await startFollower();
  await cutAndWrite();
  await south.expire(key, 3 * hourMs);
  await moveClock(2);
  // Without `regions`, the delete would leave a new tombstone, because `south` does not respond.
  await scene.operator.delete(key, { regions: 1 });
  await failOver();
  await scene.cluster.restart('north');
  await pass();
  expect(loads).toEqual(['sale', null, 'sale', null]);
});

test.each(['its own region', 'a region that lacks data'])(
  'an agent that restarts with saved values follows an expiry and a return in %s',
  async (where) => {
    let stop = await startFollower();
    if (where !== 'its own region') await cutAndWrite().then(failOver);
    for (const [hours, value] of [
      [2, null],
      [-2, 'sale'],
    ] as const) {
      const saved = await stop();
      await moveClock(hours);
      stop = await startFollower(saved);
      await pass();
      expect(loads.at(-1)).toBe(value);
    }
  },
);
