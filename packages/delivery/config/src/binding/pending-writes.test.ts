/* Bindings and followers with `consistent: false`, in a region without a quorum. */
import { assertPresent, nodeId, utf8Decode } from '@skerry/base';
import { connectWith, type Client } from '@skerry/client';
import { startVirtualCluster } from '@skerry/testing/internal';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import type { FollowPrefixOptions, PrefixFollower, PrefixVersion } from '../instance-types.ts';
import { createToken } from '../testing/access.ts';
import { keys, RolloutScene } from '../testing/rollout-scene.ts';
import { CacheFile } from './cache-file.ts';
import type { ConfigOptions } from './config-types.ts';
import { bindConfig, type Config } from './config.ts';
import { followPrefix } from './follow-prefix.ts';

const local = { consistent: false } as const;
const bootstrapToken = 'the-bootstrap-token-of-the-operator';
const schema = z.object({ kill: z.enum(['on', 'off', 'newer']), mode: z.string().optional() });
type Shop = z.infer<typeof schema>;

/** Its operator and its application both use `north-1`. */
let scene: RolloutScene;
/** A client of the other two nodes. */
let majority: Client;
const pass = (ms = 100): Promise<void> => scene.cluster.advance(ms);
const write = (key: string, value: string): Promise<void> =>
  scene.cluster.finish(scene.operator.set(key, value, local), 1_000).then(() => pass());

beforeEach(async () => {
  const timing = { tickMs: 100, heartbeatTicks: 1, electionTicksMin: 4, electionTicksMax: 8 };
  const cluster = await startVirtualCluster({ regions: { north: 3 }, history: false, timing, bootstrapToken });
  onTestFinished(() => cluster.close());
  const connect = (node: string, accessToken = bootstrapToken): Promise<Client> =>
    cluster.finish(
      connectWith(cluster.host('north', { accessToken }), { endpoints: [`ws://${node}/client`], discover: false }),
    );
  const token = await createToken(cluster, [{ prefix: 'shop/', allow: ['read', 'watch', 'report'] }]);
  scene = new RolloutScene({ cluster, operator: await connect('north-1'), db: await connect('north-1', token) });
  majority = await connect('north-2');
  scene.replaceSystemTimers();
  await scene.set('shop/kill', 'off');
});

/** Cuts `north-1` off from its peers, and returns the function that heals the cut. */
function loseQuorum(): () => Promise<void> {
  const { network } = assertPresent(scene.cluster.regions[0], 'a region');
  for (const other of ['north-2', 'north-3']) {
    network.cut(nodeId('north-1'), nodeId(other));
    network.cut(nodeId(other), nodeId('north-1'));
  }
  return async () => {
    network.healAll();
    await scene.cluster.converged();
    await pass(1_000);
  };
}

function textOf(values: ReadonlyMap<string, Uint8Array>): string {
  return Array.from(values, ([name, bytes]) => `${name}=${utf8Decode(bytes)}`)
    .toSorted()
    .join(' ');
}

describe.for([
  ['a binding', {}],
  ['a binding that takes part in rollouts', { rollout: { prefix: 'shop/', instance: 'web-1' } }],
] as const)('%s', ([, own]) => {
  /** The values of `kill` that were written to the cache. */
  let cached: Set<string | null>;

  beforeEach(() => {
    cached = new Set();
    const spies = [
      vi.spyOn(CacheFile.prototype, 'read').mockResolvedValue(null),
      vi.spyOn(CacheFile.prototype, 'save').mockImplementation(async ({ entries }) => {
        const raw = entries.get('kill');
        cached.add(raw?.kind === 'register' ? utf8Decode(raw.bytes) : null);
      }),
    ];
    return () => spies.forEach((spy) => spy.mockRestore());
  });

  async function bind(more: Partial<ConfigOptions<Shop>> = local): Promise<Config<Shop>> {
    const options = { prefix: 'shop/', format: 'text', schema, cache: 'unused', ...own, ...more } as const;
    const config = await scene.cluster.finish(bindConfig<Shop>(scene.client, options));
    onTestFinished(() => scene.cluster.finish(config.close()));
    return config;
  }

  test('runs a kill switch that was written without a quorum, also if it starts later, and caches it once it is committed', async () => {
    const [running, ordinary] = [await bind(), await bind({})];
    const changes: string[] = [];
    running.onChange(({ kill }) => changes.push(kill));
    const heal = loseQuorum();
    await write('shop/kill', 'on');
    expect([running.value.kill, running.version.pending, ordinary.value.kill]).toEqual(['on', true, 'off']);
    await pass(3_000);
    const late = await bind();
    expect([late.value.kill, [...cached]]).toEqual(['on', ['off']]);
    await heal();
    expect([changes, late.value.kill, [...cached]]).toEqual([['on'], 'on', ['off', 'on']]);
    for (const { version } of [running, late]) expect(version).toEqual(ordinary.version);
  });

  test('keeps a kill switch despite an invalid pending write, and leaves it when it loses to an invalid value', async () => {
    const config = await bind();
    const heal = loseQuorum();
    await write('shop/kill', 'on');
    await write('shop/kill', 'invalid');
    expect([config.value.kill, config.problem?.kind]).toEqual(['on', 'invalid']);
    await majority.set('shop/kill', 'wrong');
    await heal();
    expect([config.value.kill, config.problem?.kind, [...cached]]).toEqual(['off', 'invalid', ['off']]);
  });
});

test('a watch shows no pending write of a key that its token may not watch, and no pending record', async () => {
  const seen: string[] = [];
  const watches = [scene.client.watch('', { prefix: true, ...local }), scene.client.watch(keys.abort('r1'), local)];
  for (const watch of watches)
    void (async () => {
      for await (const { events } of watch) seen.push(events.map(({ key }) => key).join());
    })().catch((error: unknown) => expect(error).toMatchObject({ code: 'CLOSED' }));
  await pass();
  loseQuorum();
  seen.length = 0;
  for (const key of ['secret/key', keys.abort('r1'), 'shop/kill']) await write(key, '{}');
  expect(seen).toEqual(['shop/kill']);
});

describe('a follower', () => {
  let loads: string[];
  let kept: Set<string>;

  async function follow(options: Partial<FollowPrefixOptions> = {}): Promise<PrefixFollower> {
    [loads, kept] = [[], new Set()];
    const follower = followPrefix(scene.client, {
      prefix: 'shop/',
      instance: 'web-1',
      activate: ({ values, pending }: PrefixVersion) => void loads.push(textOf(values) + (pending ? '?' : '')),
      keep: ({ values }) => void kept.add(textOf(values)),
      ...local,
      ...options,
    });
    onTestFinished(() => scene.cluster.finish(follower.close()));
    await pass(500);
    return follower;
  }

  test('follows a pending delete below its layers, and returns to the stored values when the writes lose', async () => {
    await scene.deliver(['shop/base/kill', 'off'], ['shop/own/kill', 'own']);
    await follow({ layers: ['base', 'own'] });
    const heal = loseQuorum();
    await write('shop/base/kill', 'on');
    await scene.operator.delete('shop/own/kill', local);
    await pass();
    await majority.set('shop/own/kill', 'newer');
    await heal();
    expect([loads, [...kept]]).toEqual([
      ['kill=own', 'kill=on?', 'kill=newer'],
      ['kill=own', 'kill=newer'],
    ]);
  });

  test('runs no candidate whose selection is pending', async () => {
    await follow();
    const [start, current, [key, selection]] = await scene.starting({ 'shop/kill': 'newer' });
    await scene.deliver(start, current);
    const heal = loseQuorum();
    await write(key, selection ?? '');
    expect(loads).toEqual(['kill=off']);
    await heal();
    expect(loads).toEqual(['kill=off', 'kill=newer']);
  });

  test('runs a pending write beside a candidate, and drops the candidate if the write changes one of its keys', async () => {
    const follower = await follow();
    await scene.startRollout({ 'shop/mode': 'fast' });
    await pass();
    loseQuorum();
    await write('shop/kill', 'on');
    expect(follower.status).toMatchObject({ rollout: 'r1', pending: true });
    await write('shop/mode', 'safe');
    expect(follower.status.rollout).toBeNull();
    expect(loads).toEqual(['kill=off', 'kill=off mode=fast', 'kill=on mode=fast?', 'kill=on mode=safe?']);
    expect([...kept]).toEqual(['kill=off']);
  });

  test('with a budget does not keep a pending version that has started, until it is committed', async () => {
    const follower = await follow({ maxUnavailable: 1, minHealthyMs: 0, patienceMs: 100, health: () => true });
    await pass(1_500);
    const heal = loseQuorum();
    await write('shop/kill', 'on');
    // The instance first has to find that it cannot claim a slot.
    await pass(15_000);
    expect(follower.status).toMatchObject({ state: 'healthy', pending: true, withoutSlot: true });
    expect([...kept]).toEqual(['kill=off']);
    await heal();
    expect([loads, [...kept]]).toEqual([
      ['kill=off', 'kill=on?'],
      ['kill=off', 'kill=on'],
    ]);
  });
});
