import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import { NodeContext } from '../../../../store/replica/src/node/node-context.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { bootstrapToken, SecureRegion, setOf } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

const allow = ['read', 'watch'];
const interval = { key: base64('app/'), range_end: base64('app0') };

let secure: SecureRegion;
let grpc: GrpcClient;
let tokens: { all: string; a: string; b: string };
let writeCount = 0;

beforeAll(async () => {
  secure = await SecureRegion.start(['a'], { etcdPort: 0, consulPort: 0 });
  grpc = new GrpcClient(secure.server.etcdUrl ?? '');
  tokens = {
    all: await secure.token('all', [{ prefix: 'app/', allow }]),
    a: await secure.token('a', [{ prefix: 'app/a', allow }]),
    b: await secure.token('b', [{ prefix: 'app/b', allow }]),
  };
  await new ConsulClient(secure.server, { token: bootstrapToken }).untilServing();
  await writeBoth();
});
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  grpc.close();
  await secure.region.stop();
});

async function writeBoth(): Promise<void> {
  const value = `${++writeCount}`;
  const then = ['app/a', 'app/b'].map((key) => setOf(key, value)).map((one) => ({ ...one, consistent: undefined }));
  const admin = await secure.connect(bootstrapToken);
  expect(await admin.ask({ kind: 'txn', compares: [], then, otherwise: [] } as never)).toMatchObject({ kind: 'txn' });
  admin.socket.socket.close();
}

/** The keys in a response of any API, or none if it is a refusal. */
function keysIn(response: unknown): string[] {
  const text = typeof response === 'string' ? response : JSON.stringify(response);
  return ['app/a', 'app/b'].filter((key) => text.includes(`"${key}"`) || text.includes(`"${base64(key)}"`));
}

/** Counts how often a field of `app/a` that only an encoder needs is read, in all results that the node makes from now on. */
function countEncodings(): () => number {
  // oxlint-disable-next-line typescript/unbound-method -- It is called on the turn below.
  const { answer } = NodeContext.prototype;
  const seen = new WeakSet<object>();
  let count = 0;
  vi.spyOn(NodeContext.prototype, 'answer').mockImplementation(function (this: NodeContext, handle, given) {
    const item = ('entries' in given ? given.entries : 'events' in given ? given.events : [])[0];
    if (item !== undefined && 'key' in item && item.key === 'app/a' && !seen.has(item)) {
      seen.add(item);
      const field = 'createRevision' in item ? 'createRevision' : 'version';
      const value = Reflect.get(item, field) as unknown;
      Object.defineProperty(item, field, { get: () => (count++, value) });
    }
    answer.call(this, handle, given);
  });
  return () => count;
}

async function nativeRead(token: string, operation: object): Promise<unknown> {
  const client = await secure.connect(token);
  const answer = await client.ask(operation as never);
  client.socket.socket.close();
  return answer;
}

/** Reads server-sent events until their text includes `part`. */
async function readUntil(reader: ReadableStreamDefaultReader<Uint8Array>, part: string): Promise<string> {
  let text = '';
  while (!text.includes(part)) text += Buffer.from((await reader.read()).value as Uint8Array).toString();
  return text;
}

const gateway = (path: string, token: string, body: object): Promise<Response> =>
  fetch(`${secure.server.etcdUrl}${path}`, {
    method: 'POST',
    headers: { authorization: token },
    body: JSON.stringify(body),
  });

/** etcd refuses a caller whose rules do not cover the interval. The other APIs leave keys out. */
const expected = (name: string) =>
  name.includes('etcd') ? [['app/a', 'app/b'], [], []] : [['app/a', 'app/b'], ['app/a'], ['app/b']];

describe.each<[string, (token: string) => Promise<unknown>]>([
  [
    'a native list',
    (token) =>
      nativeRead(token, { kind: 'list', prefix: 'app/', after: '', limit: 9, keysOnly: false, consistent: true }),
  ],
  ['a native watch', (token) => nativeRead(token, { kind: 'watch', key: 'app/', prefix: true, cursor: '' })],
  ['an HTTP list', async (token) => (await secure.fetch('GET /v1/kv?prefix=app/', { token })).text()],
  ['an etcd range', (token) => grpc.call('Range', interval, { token })],
  ["a range of etcd's gateway", async (token) => (await gateway('/v3/kv/range', token, interval)).text()],
  [
    'a Consul listing',
    async (token) => (await new ConsulClient(secure.server, { token }).call('GET /v1/kv/app/?recurse')).text,
  ],
])('the response to %s', (name, read) => {
  test('is encoded once for many callers', async () => {
    await writeBoth();
    const encodings = countEncodings();
    for (let round = 0; round < 2; round++)
      for (const response of await Promise.all([1, 2, 3].map(() => read(tokens.all))))
        expect(keysIn(response)).toEqual(['app/a', 'app/b']);
    expect(encodings()).toBe(1);
  });

  test('is never shared between tokens with different rules', async () => {
    const order = [tokens.all, tokens.a, tokens.b];
    await writeBoth();
    expect((await Promise.all(order.map(read))).map(keysIn)).toEqual(expected(name));
    for (const [at, token] of order.entries()) expect(keysIn(await read(token))).toEqual(expected(name)[at]);
  });
});

/** Resolves when the watch has begun, to a function that waits for its first events and ends it. */
type Watch = (token: string) => Promise<() => Promise<unknown>>;

const nativeWatch: Watch = async (token) => {
  const client = await secure.connect(token);
  await client.ask({ kind: 'watch', key: 'app/', prefix: true, cursor: null });
  return async () => {
    await until('events arrive', () => client.socket.of('answer').length === 2);
    client.socket.socket.close();
    return client.socket.of('answer')[1];
  };
};

const httpWatch: Watch = async (token) => {
  const reader = (await secure.fetch('GET /v1/watch?prefix=app/', { token })).body!.getReader();
  await readUntil(reader, '"events":[]');
  return async () => {
    const text = await readUntil(reader, '}]');
    await reader.cancel();
    return text;
  };
};

const etcdWatch: Watch = async (token) => {
  const call = grpc.open('Watch', { token }).send({ create_request: interval });
  const [created] = await call.received(1);
  return async () => {
    const response = created?.['canceled'] === true ? created : (await call.received(2))[1];
    setImmediate(() => call.stream.close());
    return response;
  };
};

describe.each([
  ['a native watch', nativeWatch],
  ['an HTTP watch', httpWatch],
  ['an etcd watch', etcdWatch],
])('the events of %s', (name, open) => {
  const deliver = async (watchers: readonly string[]): Promise<string[][]> => {
    const watches = await Promise.all(watchers.map(open));
    await writeBoth();
    return Promise.all(watches.map(async (next) => keysIn(await next())));
  };

  test('are encoded once for many watchers', async () => {
    const encodings = countEncodings();
    expect(await deliver([tokens.all, tokens.all, tokens.all])).toEqual([1, 2, 3].map(() => ['app/a', 'app/b']));
    expect(encodings()).toBe(1);
  });

  test('are never shared between tokens with different rules', async () => {
    const order = [tokens.all, tokens.a, tokens.b];
    expect(await deliver([...order, ...order])).toEqual([...expected(name), ...expected(name)]);
  });
});
