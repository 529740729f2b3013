import { utf8Decode, utf8Encode } from '@skerry/base';
import { proxyOf } from '@skerry/testing/internal';
import { expect, onTestFinished, test } from 'vitest';
import { followPrefix } from './follow-prefix.ts';
import type { FollowPrefixOptions, InstanceClient, PrefixFollower, PrefixVersion } from '../instance-types.ts';
import { setRules, type Rules } from '../testing/access.ts';
import { keys } from '../testing/rollout-scene.ts';
import { Scene } from '../testing/scene.ts';

const rules: Rules = [{ prefix: 'shop/', allow: ['read', 'watch', 'report'] }];
const because = 'running the old cache, because';

/** A follower with a command, whose earlier process has saved the value `old`. */
class Restarted {
  readonly starts: string[] = [];
  readonly problems: string[] = [];
  readonly follower: PrefixFollower;
  readonly #scene: Scene;

  constructor(
    scene: Scene,
    connect: () => Promise<InstanceClient> = () => Promise.resolve(scene.client),
    overrides: Partial<FollowPrefixOptions> = {},
  ) {
    const valueOf = ({ values }: PrefixVersion): string => utf8Decode(values.get('a') ?? new Uint8Array()) ?? '';
    const options: FollowPrefixOptions = {
      prefix: 'shop/',
      instance: 'web-1',
      runtime: scene.client.runtime,
      initial: new Map([['a', utf8Encode('old')]]),
      initialName: 'the old cache',
      command: { waitMs: 1_000, stopTimeoutMs: 1_000, onEnd: () => {} },
      minHealthyMs: 100,
      check: (version) => {
        if (valueOf(version) === 'invalid') throw new Error('a typo');
      },
      activate: (version) => {
        this.starts.push(valueOf(version));
        if (valueOf(version) === 'crash') throw new Error('a crash');
      },
      onProblem: ({ message }) => this.problems.push(message),
      ...overrides,
    };
    this.#scene = scene;
    this.follower = followPrefix(connect, options);
    onTestFinished(async () => void (await Promise.all([this.follower.close(), scene.cluster.advance(5_000)])));
  }

  /** The state, the reason and the note after three seconds. */
  async status(): Promise<(string | null)[]> {
    await this.#scene.cluster.advance(3_000);
    const { state, reason, note } = this.follower.status;
    return [state, reason, note];
  }

  async report(): Promise<string> {
    const [entry] = (await this.#scene.operator.list(keys.report(''))).entries;
    return (JSON.parse(String(entry?.value)) as { readonly reason: string }).reason;
  }
}

async function sceneWith(value: string): Promise<Scene> {
  const scene = await Scene.start({ rules });
  await scene.set('shop/a', value);
  return scene;
}

test('an instance that starts during an outage names its saved version, until Skerry has confirmed it', async () => {
  const scene = await sceneWith('old');
  let connect = (_: InstanceClient): void => {};
  const instance = new Restarted(scene, () => new Promise((resolve) => (connect = resolve)));
  expect(await instance.status()).toEqual(['healthy', null, `${because} Skerry has not responded`]);
  connect(scene.client);
  expect([await instance.status(), instance.starts]).toEqual([['healthy', null, null], ['old']]);
});

test('an instance that cannot connect gives the error as the cause', async () => {
  const instance = new Restarted(await sceneWith('new'), () => Promise.reject(new Error('no token file')));
  expect(await instance.status()).toEqual(['healthy', null, `${because} reading from Skerry failed: no token file`]);
});

test('an instance that runs its saved version because its token is unknown is unhealthy', async () => {
  const scene = await sceneWith('new');
  const instance = new Restarted(scene, () => scene.cluster.connect('north', { accessToken: 'revoked' }));
  expect(await instance.status()).toEqual([
    'unhealthy',
    expect.stringContaining('UNAUTHENTICATED'),
    `${because} Skerry does not accept the credentials`,
  ]);
});

test('an instance that runs its saved version for lack of a right is unhealthy, until it has the right again', async () => {
  const scene = await sceneWith('new');
  await setRules(scene.cluster, []);
  const instance = new Restarted(scene, () => Promise.resolve(proxyOf(scene.client, { close: async () => {} })));
  expect(await instance.status()).toEqual([
    'unhealthy',
    expect.stringContaining('FORBIDDEN'),
    `${because} the token lacks a right on the prefix`,
  ]);
  await setRules(scene.cluster, rules);
  await scene.cluster.advance(10_000);
  expect([await instance.status(), instance.starts]).toEqual([
    ['healthy', null, null],
    ['old', 'new'],
  ]);
});

test('an instance whose keys were deleted says so, and does not claim that its command is not started', async () => {
  const scene = await Scene.start({ rules });
  const instance = new Restarted(scene);
  expect(await instance.status()).toEqual([
    'healthy',
    null,
    `${because} north has no keys under shop/; keeping the earlier values`,
  ]);
  await scene.deliver(['shop/a', 'invalid'], ['shop/a', null]);
  const reason = 'there are no keys under shop/, and a command never gets an empty version';
  const note = `${because} Skerry has no keys for it any more`;
  expect([await instance.status(), await instance.report()]).toEqual([
    ['unhealthy', reason, note],
    `${reason}; ${note}`,
  ]);
  expect([instance.starts, instance.problems.at(-1)]).toEqual([['old'], reason]);
});

test.each([
  ['invalid', `a typo; ${because} the stored version failed its check`],
  [
    'crash',
    `${because} the stored version did not start; waiting to try the stored version, which did not start here: a crash`,
  ],
])(
  'the report of an instance whose stored value is "%s" names the saved version and the cause',
  async (value, reason) => {
    const instance = new Restarted(await sceneWith(value));
    await instance.status();
    expect([await instance.report(), instance.starts.at(-1)]).toEqual([reason, 'old']);
  },
);

const withoutCommand = { command: undefined, minHealthyMs: undefined, initialWaitMs: 2_000 };

test.each([
  ['new', ['new'], null],
  ['old', ['old'], null],
  ['invalid', ['old'], `${because} the stored version failed its check`],
])('without a command, a cache and the stored value "%s" lead to the activations %j', async (value, starts, note) => {
  const instance = new Restarted(await sceneWith(value), undefined, withoutCommand);
  expect([(await instance.status())[2], instance.starts]).toEqual([note, starts]);
});

test('without a command, a cache is used once the wait for Skerry has ended, or at once after an error', async () => {
  const scene = await sceneWith('new');
  let connect = (_: InstanceClient): void => {};
  const silent = new Restarted(scene, () => new Promise((resolve) => (connect = resolve)), withoutCommand);
  const failing = new Restarted(scene, () => Promise.reject(new Error('no token file')), withoutCommand);
  await scene.cluster.advance(1_000);
  expect([silent.starts, failing.starts]).toEqual([[], ['old']]);
  expect([(await silent.status())[2], silent.starts]).toEqual([`${because} Skerry has not responded`, ['old']]);
  connect(scene.client);
  await silent.status();
  expect(silent.starts).toEqual(['old', 'new']);
});

test('a command starts from its saved version, between whichever two clock readings its wait for Skerry ends', async () => {
  const scene = await sceneWith('old');
  const { runtime } = scene.client;
  for (let earlyReadings = 0; earlyReadings < 20; earlyReadings++) {
    const endMs = runtime.nowMs() + 1_000;
    let left = earlyReadings;
    // A real timer can fire slightly before its time.
    const nowMs = (): number => (runtime.nowMs() >= endMs && left-- > 0 ? endMs - 0.1 : runtime.nowMs());
    const instance = new Restarted(scene, () => new Promise(() => {}), { runtime: { ...runtime, nowMs } });
    const [state] = await instance.status();
    expect([earlyReadings, state, instance.starts]).toEqual([earlyReadings, 'healthy', ['old']]);
  }
});
