import { SkerryError, type Client, type WholeBatch, type WholeWatch } from '@skerry/client';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { proxyOf } from '@skerry/testing/internal';
import { afterEach, beforeEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { z } from 'zod';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import type { ConfigOptions, ConfigProblem, ConfigSource } from './config-types.ts';
import { bindConfig, type Config } from './config.ts';
import type { StandardSchema } from '../values/schema.ts';
import { withBatches } from '../testing/client-spy.ts';
import { Scene } from '../testing/scene.ts';

const schema = z.object({ port: z.number().int(), host: z.string().default('localhost') });
type Settings = z.infer<typeof schema>;

let scene: Scene;
let folder: string;
let file: string;
const open: { close(): Promise<void> }[] = [];

beforeEach(async () => {
  scene = await Scene.start();
  folder = createTestDirectory('config');
  file = join(folder, 'cache', 'settings');
});

afterEach(async () => {
  for (const config of open.splice(0)) await config.close();
  removeTestDirectory(folder);
});

async function bind<T>(source: ConfigSource, options: ConfigOptions<T>): Promise<Config<T>> {
  const config = await bindConfig(source, options);
  open.push(config);
  return config;
}

/** A source that can never connect. */
const unreachable = (): Promise<never> => Promise.reject(new SkerryError({ code: 'NO_ENDPOINT' }));

/** Stores the entries, and returns the application's client. */
async function storeWith(entries: Record<string, string>): Promise<Client> {
  await scene.deliver(...Object.entries(entries));
  return scene.client;
}

async function cached(): Promise<void> {
  const config = await bindConfig(await storeWith({ app: '{"port": 1}' }), { key: 'app', schema, cache: file });
  await config.close();
}

describe('a key that is bound to a schema', () => {
  it("has the schema's type, with the schema's defaults applied", async () => {
    const config = await bind(await storeWith({ app: '{"port": 7}' }), { key: 'app', schema });
    expectTypeOf(config.value).toEqualTypeOf<Settings>();
    expect(config.value).toEqual({ port: 7, host: 'localhost' });
    expect(config.origin).toBe('store');
    expect(config.problem).toBeNull();
  });

  it('can be missing only if the schema has a default', async () => {
    const config = await bind(scene.client, { key: 'app', schema: schema.default({ port: 1, host: 'h' }) });
    expect(config.value).toEqual({ port: 1, host: 'h' });
    await expect(bindConfig(scene.client, { key: 'app', schema })).rejects.toMatchObject({
      name: 'ConfigError',
      kind: 'invalid',
    });
  });

  it('notifies listeners of each new value exactly once', async () => {
    scene = await Scene.start({ hasSouth: true });
    await storeWith({ app: '{"port": 1}', apple: '{"port": 5}' });
    const config = await bind(scene.client, { key: 'app', schema });
    const told: number[] = [];
    const watched: number[] = [];
    const stop = config.onChange(({ port }) => told.push(port));
    const done = (async () => {
      for await (const { port } of config.watch()) {
        expectTypeOf(port).toBeNumber();
        watched.push(port);
      }
    })();
    await vi.waitFor(() => expect(watched).toEqual([1]));
    await scene.set('app', '{"port": 2}');
    await vi.waitFor(() => expect(watched).toEqual([1, 2]));
    await scene.set('app', '{"port": 2}');
    await scene.cluster.converged();
    await scene.failOver();
    await scene.set('app', '{"port": 3}');
    await vi.waitFor(() => expect(watched).toEqual([1, 2, 3]));
    expect(told).toEqual([2, 3]);
    stop();
    await scene.set('app', '{"port": 4}');
    await vi.waitFor(() => expect(watched).toEqual([1, 2, 3, 4]));
    expect(told).toEqual([2, 3]);
    await config.close();
    await done;
    expect(config.value.port).toBe(4);
  });

  it('keeps the last good value while the stored one is invalid, reports why, and recovers', async () => {
    await storeWith({ app: '{"port": 1}' });
    const problems: ConfigProblem[] = [];
    const config = await bind(scene.client, { key: 'app', schema, onProblem: (problem) => problems.push(problem) });
    for (const bad of ['{"port": "x"}', '{"port": ', null]) {
      const before = problems.length;
      await scene.set('app', bad);
      await vi.waitFor(() => expect(problems.length).toBe(before + 1));
      expect(config.value.port).toBe(1);
      expect(config.problem).toBe(problems.at(-1));
    }
    expect(problems.map(({ kind }) => kind)).toEqual(['invalid', 'invalid', 'invalid']);
    expect(problems[0]).toMatchObject({
      issues: [{ path: ['port'], message: expect.any(String) }],
      message: expect.stringContaining('port: '),
    });
    await scene.set('app', '{"port": 2}');
    await vi.waitFor(() => expect(config.value.port).toBe(2));
    expect(config.problem).toBeNull();
  });

  it('accepts an imported file with a trailing newline or a byte-order mark', async () => {
    const entries = { 'app/mode': 'on\n', 'app/level': '\uFEFFhigh \r\n\r\n', 'app/note': 'two\nlines\n' };
    const shape = z.object({ mode: z.enum(['on', 'off']), level: z.literal('high'), note: z.string() });
    const all = await bind(await storeWith(entries), { prefix: 'app/', schema: shape, format: 'text' });
    expect(all.value).toEqual({ mode: 'on', level: 'high', note: 'two\nlines\n' });
    const one = await bind(await storeWith(entries), { key: 'app/mode', schema: shape.shape.mode, format: 'text' });
    expect(one.value).toBe('on');
    const json = await bind(await storeWith({ app: '\uFEFF{"port": 7}\r\n' }), { key: 'app', schema });
    expect(json.value.port).toBe(7);
  });

  it('names the invisible characters of a rejected value, without quoting the value', async () => {
    const refused = async (value: string): Promise<string> => {
      const options = { key: 'app', schema: z.enum(['on', 'off']), format: 'text' } as const;
      return bindConfig(await storeWith({ app: value }), options).then(String, (error: Error) => error.message);
    };
    expect(await refused('one\n\n')).toMatch(/\(the value has \\n\\n at its end\)$/);
    expect(await refused('o\u200bn')).toMatch(/\(the value has \\u200b at character 2\)$/);
    expect(await refused(' secret')).toMatch(/\(the value has a space at its beginning\)$/);
    expect(await refused('secret')).not.toMatch(/the value has|secret/);
  });

  it('can be a document with numbers that JSON cannot carry, also in the cache', async () => {
    await scene.operator
      .document('app')
      .change((draft) => void Object.assign(draft, { port: 2n ** 53n, id: 2n ** 60n + 1n }));
    const options = { key: 'app', schema: z.object({ port: z.number(), id: z.string() }), cache: file };
    const config = await bind(scene.client, options);
    expect(config.value).toEqual({ port: 2 ** 53, id: '1152921504606846977' });
    await config.close();
    const later = await bind(unreachable, { ...options, startTimeoutMs: 10 });
    expect([later.origin, later.value]).toEqual(['cache', config.value]);
  });

  it('can be text, bytes with a custom parser, or a CRDT value', async () => {
    const text = await bind(await storeWith({ app: 'a: 1' }), { key: 'app', schema: z.string(), format: 'text' });
    expect(text.value).toBe('a: 1');
    const sized = await bind(await storeWith({ app: 'abc' }), {
      key: 'app',
      schema: z.number(),
      format: (bytes) => bytes.length,
    });
    expect(sized.value).toBe(3);
    await scene.operator.flag('app/flag').enable();
    await scene.operator.counter('app/count').add(12n);
    for (let count = 0; count < 4; count++) await scene.operator.counter('app/many').add(2n ** 52n);
    await scene.operator.setOf('app/tags').add('a');
    await scene.operator.multi('app/hosts').set('h');
    await scene.operator.document('app/doc').change((draft) => void (draft['deep'] = [1]));
    const all = await bind(scene.client, { prefix: 'app/', schema: z.record(z.string(), z.unknown()) });
    expect(all.value).toEqual({
      flag: true,
      count: 12,
      many: String(2n ** 54n),
      tags: ['a'],
      hosts: ['h'],
      doc: { deep: [1] },
    });
  });

  it('is reported as invalid if its value cannot be decoded', async () => {
    await scene.operator.setOf('app').add(new Uint8Array([0xff]));
    await expect(bindConfig(scene.client, { key: 'app', schema: z.unknown() })).rejects.toMatchObject({
      kind: 'invalid',
      issues: [{ path: [], message: 'the value is not UTF-8' }],
    });
    await scene.operator.document('doc').change((draft) => void (draft['port'] = 1));
    async function* unreadable(watch: WholeWatch): AsyncGenerator<WholeBatch, void, undefined> {
      for await (const batch of watch) {
        for (const { view } of batch.events)
          if (view?.type === 'document') vi.spyOn(view, 'read').mockRejectedValue(new Error('too long a history'));
        yield batch;
      }
    }
    const client = proxyOf(scene.client, {
      watchWhole: (...args) => {
        const watch = scene.client.watchWhole(...args);
        return withBatches(watch, unreadable(watch));
      },
    });
    await expect(bindConfig(client, { key: 'doc', schema: z.unknown() })).rejects.toMatchObject({
      issues: [{ message: 'too long a history' }],
    });
  });

  it('accepts any Standard Schema, including one that is asynchronous or throws', async () => {
    const even: StandardSchema<number> = {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: async (value) => {
          await Promise.resolve();
          if (value === 13) throw new Error('unlucky');
          return typeof value === 'number' && value % 2 === 0
            ? { value }
            : { issues: [{ message: 'odd', path: [{ key: 'a' }, 0] }] };
        },
      },
    };
    await storeWith({ app: '2' });
    const config = await bind(scene.client, { key: 'app', schema: even });
    await scene.set('app', '3');
    await vi.waitFor(() =>
      expect(config.problem).toMatchObject({ kind: 'invalid', issues: [{ path: ['a', '0'], message: 'odd' }] }),
    );
    await scene.set('app', '13');
    await vi.waitFor(() => expect(config.problem).toMatchObject({ kind: 'invalid', issues: [{ message: 'unlucky' }] }));
    expect(config.value).toBe(2);
  });
});

describe('a prefix that is bound to a schema', () => {
  const both = z.object({ port: z.number(), 'db/host': z.string() });

  it('is read as one object with a property per key, and is accepted or rejected as a whole', async () => {
    scene = await Scene.start({ hasSouth: true });
    await storeWith({ 'app/port': '1', 'app/db/host': '"h"', other: '5' });
    const config = await bind(scene.client, { prefix: 'app/', schema: both });
    expect(config.value).toEqual({ port: 1, 'db/host': 'h' });
    await scene.set('app/port', '{');
    await scene.set('app/db/host', '"i"');
    await vi.waitFor(() => expect(config.problem).toMatchObject({ issues: [{ path: ['port'] }] }));
    expect(config.value).toEqual({ port: 1, 'db/host': 'h' });
    await scene.set('app/port', '2');
    await vi.waitFor(() => expect(config.value).toEqual({ port: 2, 'db/host': 'i' }));
    await scene.failOverAfter(['app/db/host', null]);
    await vi.waitFor(() => expect(config.problem).toMatchObject({ issues: [{ path: ['db/host'] }] }));
  });

  it('must be given if no key is given, and cannot be combined with a key', async () => {
    await expect(bindConfig(scene.client, { schema })).rejects.toThrow(TypeError);
    await expect(bindConfig(scene.client, { schema, key: 'a', prefix: 'b' })).rejects.toThrow(TypeError);
  });
});

describe('a binding at startup', () => {
  it('uses the cached value while the store is unreachable, and switches to the store when it is back', async () => {
    await cached();
    await storeWith({ app: '{"port": 2}' });
    let reachable = false;
    const problems: ConfigProblem[] = [];
    const config = await bind(() => (reachable ? Promise.resolve(scene.client) : unreachable()), {
      key: 'app',
      schema,
      cache: file,
      startTimeoutMs: 50,
      onProblem: (problem) => problems.push(problem),
    });
    expect(config.value).toEqual({ port: 1, host: 'localhost' });
    expect(config.origin).toBe('cache');
    expect(config.problem).toMatchObject({ kind: 'unreachable' });
    expect(Math.abs(config.savedMs - Date.now())).toBeLessThan(60_000);
    reachable = true;
    await vi.waitFor(() => expect(config.value.port).toBe(2), { timeout: 5_000 });
    expect(config.origin).toBe('store');
    expect(config.problem).toBeNull();
    expect(problems.every(({ kind }) => kind === 'unreachable')).toBe(true);
  });

  it('waits at most startTimeoutMs for an unresponsive store', async () => {
    await cached();
    await storeWith({ app: '{"port": 2}' });
    const reconnect = scene.disconnect();
    const config = await bind(scene.client, { key: 'app', schema, cache: file, startTimeoutMs: 50 });
    expect(config.origin).toBe('cache');
    expect(config.problem).toMatchObject({ kind: 'unreachable' });
    reconnect();
    await scene.cluster.advance(2_000);
    await scene.set('app', '{"port": 3}');
    await vi.waitFor(() => expect(config.value.port).toBe(3));
  });

  it('uses the cached value if the stored one is invalid', async () => {
    await cached();
    const config = await bind(await storeWith({ app: '{}' }), { key: 'app', schema, cache: file });
    expect(config.value.port).toBe(1);
    expect(config.problem).toMatchObject({ kind: 'invalid' });
  });

  it('fails if the store is unreachable and there is no cached value', async () => {
    await expect(
      bindConfig(unreachable, { key: 'app', schema, cache: file, startTimeoutMs: 50 }),
    ).rejects.toMatchObject({ name: 'ConfigError', kind: 'unreachable' });
    await expect(bindConfig(unreachable, { key: 'app', schema, startTimeoutMs: 50 })).rejects.toMatchObject({
      kind: 'unreachable',
    });
  });

  it.each([
    ['damaged', async () => writeFile(file, (await readFile(file, 'utf8')).replace('app', 'apq'))],
    ['truncated', async () => writeFile(file, (await readFile(file)).subarray(0, 90))],
    ['empty', async () => writeFile(file, '')],
  ])('does not use a cache that is %s', async (_, spoil) => {
    await cached();
    await spoil();
    const problems: ConfigProblem[] = [];
    await expect(
      bindConfig(unreachable, {
        key: 'app',
        schema,
        cache: file,
        startTimeoutMs: 50,
        onProblem: (problem) => problems.push(problem),
      }),
    ).rejects.toMatchObject({ kind: 'unreachable' });
    expect(problems.map(({ kind, message }) => (kind === 'cache' ? message : ''))).toContainEqual(
      expect.stringContaining('is corrupt'),
    );
  });

  it('does not use the cache of another key, or one that violates the current schema', async () => {
    await cached();
    await expect(
      bindConfig(unreachable, { key: 'other', schema: z.unknown(), cache: file, startTimeoutMs: 50 }),
    ).rejects.toMatchObject({ kind: 'unreachable' });
    await expect(
      bindConfig(unreachable, { prefix: 'app', schema: z.unknown(), cache: file, startTimeoutMs: 50 }),
    ).rejects.toMatchObject({ kind: 'unreachable' });
    const stricter = schema.extend({ token: z.string() });
    await expect(
      bindConfig(unreachable, { key: 'app', schema: stricter, cache: file, startTimeoutMs: 50 }),
    ).rejects.toMatchObject({ kind: 'unreachable' });
  });

  it('can be aborted with a signal', async () => {
    scene.disconnect();
    const abort = new AbortController();
    const never = bindConfig(() => new Promise<never>(() => {}), { key: 'app', schema, signal: abort.signal });
    const silent = bindConfig(scene.client, { key: 'app', schema, signal: abort.signal });
    abort.abort(new Error('enough'));
    await expect(never).rejects.toThrow('enough');
    await expect(silent).rejects.toThrow('enough');
  });
});

describe('the cache', () => {
  it('is not rewritten if the value is unchanged', async () => {
    scene = await Scene.start({ hasSouth: true });
    let looks = 0;
    const counting = schema.refine(() => ++looks > 0);
    await storeWith({ app: '{"port": 1}' });
    const config = await bind(scene.client, { key: 'app', schema: counting, cache: file });
    await vi.waitFor(() => stat(file));
    const { ino } = await stat(file);
    await scene.cluster.converged();
    await scene.failOver();
    await vi.waitFor(() => expect(looks).toBe(2));
    await config.close();
    expect((await stat(file)).ino).toBe(ino);
  });

  it('is replaced atomically, is readable only by its owner, and leaves no temporary file', async () => {
    await storeWith({ app: '{"port": 0}' });
    const config = await bind(scene.client, { key: 'app', schema, cache: file });
    for (let port = 1; port <= 20; port++) await scene.set('app', `{"port": ${port}}`);
    await vi.waitFor(() => expect(config.value.port).toBe(20));
    await config.close();
    expect(await readdir(join(folder, 'cache'))).toEqual(['settings']);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    const again = await bind(unreachable, { key: 'app', schema, cache: file, startTimeoutMs: 50 });
    expect(again.value.port).toBe(20);
  });

  it('stores CRDT values and binary values', async () => {
    await scene.operator.flag('app/flag').enable();
    await scene.operator.set('app/raw', new Uint8Array([0xff, 0]));
    const options = {
      prefix: 'app/',
      schema: z.object({ flag: z.boolean(), raw: z.array(z.number()) }),
      format: (bytes: Uint8Array) => [...bytes],
      cache: file,
    };
    await (await bindConfig(scene.client, options)).close();
    const config = await bind(unreachable, { ...options, startTimeoutMs: 50 });
    expect(config.value).toEqual({ flag: true, raw: [255, 0] });
  });

  it('reports a problem if it cannot be written, and the binding keeps working', async () => {
    const problems: ConfigProblem[] = [];
    await writeFile(join(folder, 'cache'), 'a file where the folder should be');
    const config = await bind(await storeWith({ app: '{"port": 1}' }), {
      key: 'app',
      schema,
      cache: file,
      onProblem: (problem) => problems.push(problem),
    });
    await vi.waitFor(() => expect(problems.map(({ kind }) => kind)).toEqual(['cache']));
    expect(config.value.port).toBe(1);
    expect(config.problem).toBeNull();
  });

  it('is not overwritten with an invalid value', async () => {
    await storeWith({ app: '{"port": 1}' });
    const config = await bind(scene.client, { key: 'app', schema, cache: file });
    await scene.set('app', '{"port": "x"}');
    await vi.waitFor(() => expect(config.problem).not.toBeNull());
    await config.close();
    expect((await bind(unreachable, { key: 'app', schema, cache: file, startTimeoutMs: 50 })).value.port).toBe(1);
  });
});

describe('the client of a binding', () => {
  it('is closed with the binding only if the binding created it, even if the connection completes after close()', async () => {
    await cached();
    const [own, late] = [await scene.cluster.connect('north'), await scene.cluster.connect('north')];
    await (await bindConfig(own, { key: 'app', schema })).close();
    expect(await own.get('app')).toMatchObject({ valid: true });
    await (await bindConfig(() => Promise.resolve(own), { key: 'app', schema })).close();
    await expect(own.get('app')).rejects.toMatchObject({ code: 'CLOSED' });
    let connected: (client: Client) => void = () => {};
    const connecting = new Promise<Client>((resolve) => void (connected = resolve));
    const config = await bindConfig(() => connecting, { key: 'app', schema, cache: file, startTimeoutMs: 20 });
    await config.close();
    connected(late);
    await connecting;
    await expect(late.get('app')).rejects.toMatchObject({ code: 'CLOSED' });
  });

  it('is closed and reconnected when its watch fails', async () => {
    scene.replaceSystemTimers();
    const [first, second] = [await storeWith({ app: '{"port": 1}' }), await scene.cluster.connect('north')];
    const connect = vi.fn<() => Promise<Client>>().mockResolvedValueOnce(first).mockResolvedValue(second);
    const config = await bind(connect, { key: 'app', schema });
    scene.spy.failNextBatch(new SkerryError({ code: 'SLOW_CONSUMER' }));
    await scene.deliver(['app', '{"port": 2}']);
    expect(config.problem).toMatchObject({ kind: 'unreachable', message: expect.stringContaining('SLOW_CONSUMER') });
    await scene.cluster.advance(1_000);
    expect([config.value.port, config.problem, connect.mock.calls.length]).toEqual([2, null, 2]);
    await expect(first.get('app')).rejects.toMatchObject({ code: 'CLOSED' });
  });

  it('is not used again after the caller has closed it', async () => {
    scene.replaceSystemTimers();
    await storeWith({ app: '{"port": 1}' });
    const client = await scene.cluster.connect('north');
    const watch = vi.spyOn(client, 'watchWhole');
    const config = await bind(client, { key: 'app', schema });
    await client.close();
    await scene.cluster.advance(60_000);
    expect(config.problem).toMatchObject({ kind: 'unreachable', code: 'CLOSED' });
    expect(watch).toHaveBeenCalledOnce();
    expect(config.value.port).toBe(1);
  });
});

describe('a region that has not caught up with the other regions', () => {
  const withDefault = schema.default({ port: 0, host: 'h' });

  beforeEach(async () => {
    scene = await Scene.start({ hasSouth: true });
    scene.cluster.cut('north', 'south');
  });

  /** Connects to `south` with a session that has seen the writes in `north`. */
  const connectBehind = (): Promise<Client> =>
    scene.cluster.connect('south', { token: scene.operator.token(), timing: { catchUpMs: 0 } });

  it('does not replace the cached configuration, in memory or on disk, until it has caught up', async () => {
    await cached();
    const before = await readFile(file);
    const config = await bind(await connectBehind(), { key: 'app', schema: withDefault, cache: file });
    expect([config.value.port, config.origin, config.problem?.kind]).toEqual([1, 'cache', 'behind']);
    expect(await readFile(file)).toEqual(before);
    await scene.set('app', '{"port": 2}');
    scene.cluster.heal();
    await scene.cluster.converged();
    await expect.poll(() => [config.value.port, config.origin, config.problem]).toEqual([2, 'store', null]);
  });

  it('is read if there is no cache, but its empty result is not written to the cache', async () => {
    await storeWith({ app: '{"port": 1}' });
    const config = await bind(await connectBehind(), { key: 'app', schema: withDefault, cache: file });
    expect([config.value.port, config.problem?.kind]).toEqual([0, 'behind']);
    await config.close();
    await expect(stat(file)).rejects.toMatchObject({ code: 'ENOENT' });
  });
});
