import { inspect } from 'node:util';
import { utf8Decode, utf8Encode } from '@skerry/base';
import { effectiveChanges } from '@skerry/delivery-records';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { z } from 'zod';
import type { ConfigError, ConfigOptions, ConfigProblem } from '../binding/config-types.ts';
import { bindConfig, type Config } from '../binding/config.ts';
import { followPrefix } from '../binding/follow-prefix.ts';
import type { FollowPrefixOptions, PrefixVersion } from '../instance-types.ts';
import type { Decrypt } from './secrets.ts';
import { RolloutScene, keys } from '../testing/rollout-scene.ts';
import { entriesOf, versionOf } from './version.ts';

const pass = (ms: number): Promise<unknown> => scene.cluster.advance(ms);
const reversed = (text: string): string => text.split('').toReversed().join('');
/** The ciphertext is a nonce, a colon, and the plaintext backwards. */
const sealed = (plaintext: string, nonce = 1): string => `${nonce}:${reversed(plaintext)}`;
const rollout = { prefix: 'shop/', instance: 'web-1' };

let scene: RolloutScene;
let calls: string[];
let service: 'up' | 'down' | 'slow' | 'hanging';
let problems: ConfigProblem[];
let changes: unknown[];
let closables: { close(): Promise<void> }[];

const decrypt: Decrypt = async (ciphertext, { name }) => {
  calls.push(name);
  if (service === 'hanging') await new Promise(() => {});
  if (service === 'slow') await new Promise<void>((resolve) => void scene.client.runtime.setTimer(5_000, resolve));
  if (service === 'down') throw new Error('the key hunter9 was refused');
  return reversed((utf8Decode(ciphertext) ?? '').replace(/^\d+:/, ''));
};

async function bind(options: Partial<ConfigOptions<unknown>> = {}): Promise<Config<unknown>> {
  const config = await scene.cluster.finish(
    bindConfig(scene.client, {
      ...(options.key === undefined && { prefix: ['shop/default/', 'shop/{region}/'] }),
      schema: z.unknown(),
      decrypt,
      onProblem: (problem) => problems.push(problem),
      ...options,
    }),
  );
  config.onChange((value) => changes.push(value));
  closables.push(config);
  await pass(1);
  return config;
}

beforeEach(async () => {
  [calls, problems, changes, closables, service] = [[], [], [], [], 'up'];
  scene = await RolloutScene.start();
  scene.replaceSystemTimers();
  await scene.set('shop/default/db.json.age', sealed('"hunter1"'));
});

afterEach(async () => {
  await Promise.all(closables.map((one) => one.close()));
  expect([scene.spy.timers.size, scene.spy.watches.size]).toEqual([0, 0]);
});

describe.each([
  ['a binding', {}],
  ['a binding that is an instance', { rollout }],
])('%s with a decrypt function', (_, options) => {
  test('a binding merges layers by file name without the encryption extension, and never decrypts an overridden value', async () => {
    await scene.set('shop/north/db.sops.json', sealed('"hunter2"'));
    await scene.set('shop/default/port.age', sealed('1'));
    await scene.set('shop/north/port', '2');
    expect((await bind(options)).value).toEqual({ 'db.json': 'hunter2', port: 2 });
    expect(calls).toEqual(['db.sops.json']);
  });

  test('a binding decrypts only changed values, and reports no change if the plaintext is the same', async () => {
    await bind(options);
    await scene.deliver(['shop/default/port', '1']);
    expect([calls.length, changes.length]).toEqual([1, 1]);
    await scene.deliver(['shop/default/db.json.age', sealed('"hunter1"', 2)]);
    expect([calls.length, changes.length]).toEqual([2, 1]);
  });

  test('a binding refuses two keys that have the same name after decryption, even in a layer that is overridden', async () => {
    await scene.set('shop/north/db.json', '"own"');
    const config = await bind(options);
    await scene.deliver(['shop/default/db.json', '"twin"']);
    expect(config.problem?.message).toContain('both "shop/default/db.json" and "shop/default/db.json.age"');
    expect(config.value).toEqual({ 'db.json': 'own' });
  });

  test('a binding keeps the whole old version while decryption fails, and retries the decryption', async () => {
    const config = await bind(options);
    service = 'down';
    await scene.deliver(['shop/default/db.json.age', sealed('"hunter2"')], ['shop/default/port', '1']);
    await pass(20_000);
    expect(changes).toEqual([]);
    expect(problems.map(({ message }) => message)).toEqual([
      'the configuration is invalid: cannot decrypt "db.json.age"; revealIssues() returns the details',
    ]);
    expect(config.problem?.revealIssues?.()[0]?.message).toContain('hunter9');
    service = 'up';
    await pass(10_000);
    expect([changes, config.problem]).toEqual([[{ 'db.json': 'hunter2', port: 1 }], null]);
  });

  test('a binding times out a decrypt call that hangs, and closes without waiting for such a call', async () => {
    const config = await bind({ ...options, decryptTimeoutMs: 2_000 });
    service = 'hanging';
    await scene.deliver(['shop/default/db.json.age', sealed('"hunter2"')]);
    await pass(3_000);
    expect(config.problem?.message).toContain('cannot decrypt "db.json.age": it took longer than 2000 ms');
    expect(calls).toHaveLength(3);
    await config.close();
  });

  test('a binding starts even if decryption takes longer than the start timeout', async () => {
    service = 'slow';
    const config = await bind(options);
    expect([config.value, problems]).toEqual([{ 'db.json': 'hunter1' }, []]);
  });
});

test('a binding of one key decrypts it if its name has the extension of an encrypted file', async () => {
  expect((await bind({ key: 'shop/default/db.json.age' })).value).toBe('hunter1');
  expect(calls).toEqual(['shop/default/db.json.age']);
});

test('without a decrypt function, an encrypted key is an ordinary one', async () => {
  const config = await bindConfig(scene.client, { prefix: 'shop/default/', schema: z.unknown(), format: 'text' });
  closables.push(config);
  expect(config.value).toEqual({ 'db.json.age': sealed('"hunter1"') });
});

describe('no plaintext leaves a binding', () => {
  const schema = z.object({ 'db.json': z.union([z.literal('hunter1'), z.record(z.string(), z.string())]) });
  const quoting = z.object({ 'db.json': z.string() }).superRefine((value, context) => {
    const path = ['db.json', value['db.json']];
    if (value['db.json'] !== 'hunter1') context.addIssue({ code: 'custom', message: value['db.json'], path });
  });
  const everythingShown = async (): Promise<string> =>
    inspect([problems, scene.reports, await scene.failure()], { depth: null, maxArrayLength: null });

  test.each([
    ['a parser', 'hunter2', schema],
    ['a schema', '"hunter2"', quoting],
  ])('through the text of %s', async (_, plaintext, given) => {
    await bind({ rollout, schema: given });
    await scene.startRollout({ 'shop/default/db.json.age': sealed(plaintext) });
    expect((await scene.failure())?.reason).toBe('the configuration is invalid: db.json: failed validation');
    expect(JSON.stringify(problems.at(-1)?.revealIssues?.())).toContain('hunter2');
    await scene.deliver(['shop/default/db.json.age', sealed(plaintext)]);
    expect((await scene.report())?.state).toBe('unhealthy');
    expect(await everythingShown()).not.toContain('hunter');
    const error = (await bind({ schema: given }).catch((thrown: unknown) => thrown)) as ConfigError;
    expect(inspect(error, { depth: null })).not.toContain('hunter');
    expect(JSON.stringify(error.revealIssues?.())).toContain('hunter2');
  });

  test('through the error of a health check', async () => {
    await bind({ rollout: { ...rollout, health: () => Promise.reject(new Error('postgres://shop:hunter1@db')) } });
    await pass(5_000);
    expect(await scene.report()).toMatchObject({ state: 'unhealthy', reason: 'health check failed' });
  });

  test('through the digest in its report', async () => {
    await bind({ rollout });
    const entries = new Map([['db.json.age', { kind: 'register', bytes: utf8Encode(sealed('"hunter1"')) } as const]]);
    expect((await scene.report())?.version).toBe(versionOf(entries).digest);
  });
});

test('an instance reverts from a candidate without decrypting again', async () => {
  const config = await bind({ rollout });
  await scene.startRollout({ 'shop/north/db.sops.json': sealed('"hunter2"') });
  expect(config.value).toEqual({ 'db.json': 'hunter2' });
  service = 'down';
  await scene.deliver([keys.abort('r1'), '{}']);
  expect([config.value, calls]).toEqual([{ 'db.json': 'hunter1' }, ['db.json.age', 'db.sops.json']]);
});

test('a rollout of an encrypted default does not affect an instance whose regional layer overrides that key', async () => {
  await scene.set('shop/north/db.json', '"own"');
  await bind({ rollout });
  await scene.startRollout({ 'shop/default/db.json.age': sealed('"hunter2"') });
  expect([(await scene.report())?.runs, calls]).toEqual(['', []]);
});

test('the predicted effect of a candidate agrees with the version that a decrypting instance runs', () => {
  type Values = Readonly<Record<string, string | null>>;
  const [targets, decrypts] = [
    ['default/', 'north/'],
    ['age', 'sops'],
  ];
  const names = ['a.env', 'a.env.age', 'a.sops.env'];
  const key = fc.constantFrom(...targets.flatMap((target) => names.map((name) => target + name)));
  const values = fc.dictionary(key, fc.constantFrom('1', '2', null), { maxKeys: 3 });
  const bytesOf = (all: Values, name: string) => (all[name] == null ? undefined : utf8Encode(all[name]));
  const merged = (all: Values) => {
    const heldUnder = (target: string) =>
      names.flatMap((name) => {
        const bytes = bytesOf(all, target + name);
        return bytes === undefined ? [] : [[target + name, { raw: { kind: 'register', bytes } }] as const];
      });
    return entriesOf(
      targets.map((target) => [target, { held: new Map(heldUnder(target)) }]),
      decrypts,
    );
  };
  const property = fc.property(values, values, (stored, candidate) => {
    fc.pre([...merged(stored).values()].every(({ kind }) => kind === 'register'));
    const effect = effectiveChanges(
      targets.map((target) => ({ key: target, prefix: true, decrypts })),
      Object.keys(candidate).map((name) => ({ key: name, bytes: bytesOf(candidate, name) ?? null })),
      (name) => bytesOf(stored, name),
    );
    const [before, after] = [stored, { ...stored, ...candidate }].map((all) => versionOf(merged(all)).digest);
    expect(effect.length > 0).toBe(before !== after);
  });
  fc.assert(property, { seed: 68, numRuns: 1_000 });
});

describe('followPrefix', () => {
  async function follow(options: Partial<FollowPrefixOptions> = {}): Promise<PrefixVersion[]> {
    const active: PrefixVersion[] = [];
    const activate = (version: PrefixVersion): void => void active.push(version);
    const layers = ['default', '{region}'];
    closables.push(followPrefix(scene.client, { ...rollout, layers, decrypt, activate, ...options }));
    await pass(1);
    return active;
  }
  const texts = (files: PrefixVersion['decrypted']) =>
    Object.fromEntries([...(files ?? [])].map(([name, bytes]) => [name, utf8Decode(bytes)]));

  test('decrypts only the given formats, and keeps the ciphertext apart from the plaintext', async () => {
    await scene.set('shop/default/a.sops.env', 'as it is');
    const [version] = await follow({ decryptFormats: ['age'] });
    expect(texts(version?.values)).toEqual({ 'db.json.age': sealed('"hunter1"'), 'a.sops.env': 'as it is' });
    expect(texts(version?.decrypted)).toEqual({ 'db.json': '"hunter1"', 'a.sops.env': 'as it is' });
  });

  test('restarts from its saved values, and decrypts only the values whose plaintext it lacks', async () => {
    await scene.set('shop/north/db.sops.json', sealed('north'));
    await scene.set('shop/north/lost.age', sealed('lost'));
    const [first] = await follow();
    await closables[0]?.close();
    calls = [];
    const initialPlaintext = new Map([['db.sops.json', utf8Encode('north')]]);
    const active = await follow({ initial: first?.values, memory: first?.memory, initialPlaintext });
    expect(active.map(({ decrypted }) => texts(decrypted))).toEqual([{ 'db.json': 'north', lost: 'lost' }]);
    expect([calls, (await scene.report())?.version]).toEqual([['lost.age'], first?.digest]);
  });
});
