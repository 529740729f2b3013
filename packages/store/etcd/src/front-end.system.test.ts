import { once } from 'node:events';
import { request, type ClientRequest, type IncomingMessage } from 'node:http';
import { constants } from 'node:http2';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FrontEndLimits, RunningFrontEnd } from '@skerry/api';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { startEtcd } from './front-end.ts';
import { methods } from './generated/rpc.ts';
import { routes } from './services/routes.ts';
import { FakeNode, pageOf, rangeAnswer, stateOf } from './testing/fake-host.ts';
import { GrpcClient, type MethodName } from './testing/grpc-client.ts';
import { base64, encodePlain, framed } from './testing/reflection.ts';

const key = base64('k');
const mebibyte = 1_024 * 1_024;

let node: FakeNode;
let running: RunningFrontEnd;
let url: string;
let client: GrpcClient;

/** The test advances the front end's only timer by hand. */
async function start(limits: Partial<FrontEndLimits> = {}): Promise<void> {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  node = new FakeNode(limits);
  running = await startEtcd(node.host, { host: '127.0.0.1', port: 0, tls: null });
  url = `http://127.0.0.1:${running.port}`;
  client = new GrpcClient(url);
}

afterEach(() => {
  client.close();
  running.terminate();
  vi.useRealTimers();
  expect(node.defects).toEqual([]);
});

function post(path: string, headers: Record<string, string> = {}): ClientRequest {
  return request(url + path, { method: 'POST', headers, agent: false }).on('error', () => {});
}

async function resultOf(sent: ClientRequest): Promise<[number | undefined, string]> {
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return [response.statusCode, await text(response)];
}

describe('a gRPC call', () => {
  test('passes its token and deadline to the node, and gets the response', async () => {
    await start();
    const ended = client.call('Range', { key }, { token: 'secret', 'grpc-timeout': '1500000u' });
    const call = await node.call(0);
    expect(call).toMatchObject({ token: 'secret', timeoutMs: 1_500, operation: { key: 'k', consistent: true } });
    call.answer(rangeAnswer(stateOf('k', 4)));
    expect(await ended).toMatchObject({
      code: 0,
      responses: [{ header: { revision: '9', raft_term: '3' }, kvs: [{ key, mod_revision: '4' }], count: '1' }],
    });
  });

  test.each([
    ['notApplied', 'etcdserver: no leader'],
    ['undecided', 'etcdserver: request timed out'],
  ] as const)('reports a write that is %s as "%s"', async (outcome, message) => {
    await start();
    const ended = client.call('Put', { key });
    (await node.call(0)).answer({
      kind: 'program',
      timeout: true,
      outcome,
      revision: 0,
      term: 3,
      results: [],
      failures: [],
    });
    expect(await ended).toMatchObject({ code: 14, message, responses: [] });
  });

  test("that fails returns etcd's error message, and gives Skerry's own reason in a header", async () => {
    await start();
    const ended = client.call('Range', { key });
    (await node.call(0)).answer({ kind: 'error', code: 'FORBIDDEN', detail: 'no rule for "ü\n100%"' });
    expect(await ended).toMatchObject({
      code: 7,
      message: 'etcdserver: permission denied',
      detail: 'no rule for "ü\n100%"',
    });
  });

  test.each<[string, Buffer, number, RegExp]>([
    ['a length above the limit, before the message arrives', Buffer.of(0, 255, 255, 255, 255), 8, /larger than max/],
    ['a compressed message', Buffer.of(1, 0, 0, 0, 0), 12, /compress/],
    ['a truncated message', Buffer.of(0, 0, 0, 0, 9, 10), 3, /incomplete/],
    ['a malformed message', framed(Buffer.of(10, 99)), 3, /invalid PutRequest/],
    ['no message', Buffer.alloc(0), 3, /no request/],
    ['a key that is not UTF-8', framed(Buffer.of(10, 1, 255)), 3, /not valid UTF-8/],
    ['a key with U+0000', framed(Buffer.of(10, 2, 97, 0)), 3, /contains U\+0000/],
  ])('with %s is refused', async (_, bytes, code, reason) => {
    await start();
    const call = client.open('Put');
    call.stream.end(bytes);
    expect(await call.ended).toMatchObject({ code, message: expect.stringMatching(reason) });
    expect(node.calls).toEqual([]);
  });

  test('is canceled in the node when the client resets it or disconnects', async () => {
    await start();
    const reset = client.open('Range').send({ key });
    client.open('Watch').send({ create_request: { key } });
    await node.call(1);
    reset.stream.close(constants.NGHTTP2_CANCEL);
    await node.until(() => node.calls.filter(({ isCanceled }) => isCanceled).length === 1);
    client.close();
    await node.until(() => node.calls.every(({ isCanceled }) => isCanceled));
  });

  test.each(['NGHTTP2_NO_ERROR', 'NGHTTP2_INTERNAL_ERROR'] as const)(
    'is canceled by a reset with %s while its responses are unread, which frees its stream',
    async (code) => {
      await start({ requestsOpenMax: 1 });
      const watch = client.open('Watch').send({ create_request: { key } });
      watch.stream.pause();
      const changes = await node.call(0);
      changes.answer(pageOf(2, stateOf('k', 2, mebibyte)));
      await client.ping();
      await nextTurn();
      watch.stream.destroy(code === 'NGHTTP2_NO_ERROR' ? undefined : new Error('failed'));
      await node.until(() => changes.isCanceled);
      await client.ping();
      expect(await client.call('HealthCheck', {})).toMatchObject({ code: 0 });
    },
  );

  test('that is refused gets one block of headers, and frees its stream although the client has not ended it', async () => {
    await start({ requestsOpenMax: 1 });
    await client.ping();
    const { stream } = client.open('Hash');
    const [headers, flags] = (await once(stream, 'response')) as [object, number];
    expect([headers, flags & constants.NGHTTP2_FLAG_END_STREAM]).toMatchObject([{ 'grpc-status': '12' }, 1]);
    expect(await client.call('HealthCheck', {})).toMatchObject({ code: 0 });
  });

  test('is not reset if its request ends just after the response, which would make nginx fail its next call', async () => {
    await start();
    const call = client.open('HealthCheck').send({});
    await call.ended;
    await client.ping();
    expect(call.stream.closed).toBe(false);
    await once(call.stream.end(), 'close');
  });

  test('is reset if the node throws an exception while it opens or closes the call, and the connection continues', async () => {
    await start();
    const defect = new Error('a defect');
    const fail = (): never => {
      throw defect;
    };
    vi.spyOn(node.host, 'callerOf').mockImplementationOnce(fail);
    expect(await client.call('Range', { key })).toMatchObject({ code: -1 });
    const canceled = client.open('Range').send({ key });
    (await node.call(0)).cancel = fail;
    await nextTurn();
    canceled.stream.close(constants.NGHTTP2_CANCEL);
    await client.ping();
    expect(await client.call('HealthCheck', {})).toMatchObject({ code: 0 });
    expect(node.defects.splice(0)).toEqual([defect, defect]);
  });

  test('survives any number of keepalive pings', async () => {
    await start();
    const call = client.open('Range').send({ key });
    for (let round = 0; round < 100; round++) await client.ping();
    (await node.call(0)).answer(rangeAnswer());
    expect((await call.ended).code).toBe(0);
  });

  test('with hasleader fails immediately without a leader, and a stream ends after three seconds without one', async () => {
    await start();
    const [strict, patient] = [client.open('Watch', { hasleader: 'true' }), client.open('Watch')];
    await client.ping();
    node.leader = null;
    vi.advanceTimersByTime(2_500);
    expect(await client.call('Range', { key }, { hasleader: 'true' })).toMatchObject({
      message: 'etcdserver: no leader',
    });
    strict.send({ create_request: { key } });
    await node.call(0);
    vi.advanceTimersByTime(500);
    expect(await strict.ended).toMatchObject({ code: 14, message: 'etcdserver: no leader' });
    patient.send({ create_request: { key } });
    (await node.call(1)).answer(pageOf(1));
    expect(await patient.received(1)).toMatchObject([{ created: true }]);
  });

  test('with hasleader opens a watch and a lease stream during an election, and keeps them after it', async () => {
    await start();
    [node.leader, node.stalenessMs] = [null, 1_000];
    const streams = [client.open('Watch', { hasleader: 'true' }), client.open('LeaseKeepAlive', { hasleader: 'true' })];
    await client.ping();
    vi.advanceTimersByTime(1_500);
    node.leader = 'b';
    vi.advanceTimersByTime(5_000);
    const stopped = running.stop();
    for (const { ended, stream } of streams) {
      expect(await ended).toMatchObject({ message: 'etcdserver: server stopped' });
      stream.end();
    }
    await stopped;
  });

  test.each([
    { stalenessMs: 1_000, leftMs: 2_000 },
    { stalenessMs: 3_000, leftMs: 0 },
    { stalenessMs: undefined, leftMs: 0 },
  ])(
    'with hasleader ends a new stream after $leftMs ms if the staleness is $stalenessMs',
    async ({ stalenessMs, leftMs }) => {
      await start();
      [node.leader, node.stalenessMs] = [null, stalenessMs];
      const watch = client.open('Watch', { hasleader: 'true' });
      await client.ping();
      vi.advanceTimersByTime(leftMs);
      expect(await watch.ended).toMatchObject({ code: 14, message: 'etcdserver: no leader' });
    },
  );

  test('ends with "server stopped" when the front end stops', async () => {
    await start();
    const watch = client.open('Watch');
    await client.ping();
    const stopped = running.stop();
    expect(await watch.ended).toMatchObject({ code: 14, message: 'etcdserver: server stopped' });
    watch.stream.end();
    await stopped;
  });
});

describe('the health service', () => {
  test('reports a serving node even without a leader, and knows only the empty service name', async () => {
    await start();
    node.leader = null;
    expect(await client.call('HealthCheck', {})).toMatchObject({ code: 0, responses: [{ status: 1 }] });
    expect((await client.call('HealthList', {})).responses).toEqual([{ statuses: [{ value: { status: 1 } }] }]);
    expect(await client.call('HealthCheck', { service: 'other' })).toMatchObject({ code: 5 });
    expect(await client.open('HealthWatch').send({ service: 'other' }).received(1)).toEqual([{ status: 3 }]);
    expect(node.calls).toEqual([]);
  });

  test('sends each change of the status, from the start of the node to its shutdown', async () => {
    await start();
    node.absence = 'the node is starting';
    const watch = client.open('HealthWatch').send({});
    watch.stream.end();
    await watch.received(1);
    node.absence = null;
    vi.advanceTimersByTime(1_000);
    running.drain();
    expect(await watch.ended).toMatchObject({ code: 14, responses: [{ status: 2 }, { status: 1 }, { status: 2 }] });
  });
});

describe('a call that Skerry does not support', () => {
  const served = new Set<unknown>(routes.map(({ method }) => method));
  const refused = (Object.keys(methods) as MethodName[]).filter((name) => !served.has(methods[name]));
  const newer = [
    ['/etcdserverpb.KV/RangeStream', '/v3/kv/rangestream'],
    ['/v3electionpb.Election/Campaign', '/v3beta/election/campaign'],
    ['/v2/keys', '/v2/keys/a'],
  ];

  test('gets UNIMPLEMENTED with a reason, over gRPC and JSON', async () => {
    await start();
    for (const [path = '', httpPath = ''] of [
      ...refused.map((name) => [methods[name].path, ...methods[name].httpPaths]),
      ...newer,
    ]) {
      const { code, message } = await client.call('Hash', {}, { ':path': path });
      expect([path, code, message]).toEqual([path, 12, expect.stringMatching(/^skerry: .+[;,] /)]);
      expect(await resultOf(post(httpPath).end('{}'))).toEqual([
        501,
        JSON.stringify({ error: message, code, message }),
      ]);
    }
    expect(await client.call('Alarm', { action: 2 })).toMatchObject({ code: 12 });
    expect(node.calls).toEqual([]);
  });

  test('gets no 404 if it is a Consul call, because a Consul client would take that for a missing key', async () => {
    await start();
    expect(await resultOf(post('/v1/kv/a').end())).toEqual([400, expect.stringContaining('this is the etcd port')]);
  });
});

describe('a client that stops reading', () => {
  test('pauses its own watch, delays no other call, and misses nothing when it resumes', async () => {
    await start();
    const watch = client.open('Watch').send({ create_request: { key } });
    watch.stream.pause();
    const changes = await node.call(0);
    changes.answer(pageOf(1));
    changes.answer(pageOf(2, stateOf('k', 2, mebibyte)));
    const other = client.call('Range', { key });
    (await node.call(1)).answer(rangeAnswer());
    expect((await other).code).toBe(0);
    expect(changes.readyCount).toBe(0);
    watch.stream.resume();
    await node.until(() => changes.readyCount === 1);
    expect(await watch.received(2)).toMatchObject([{ created: true }, { events: [{ kv: { mod_revision: '2' } }] }]);
  });

  test("can open further calls while its watch holds more than Node's default memory limit of a session", async () => {
    await start();
    client.open('Watch').send({ create_request: { key } }).stream.pause();
    (await node.call(0)).answer(pageOf(2, stateOf('k', 2, 11 * mebibyte)));
    await client.ping();
    expect(await client.call('HealthCheck', {})).toMatchObject({ code: 0 });
  });

  test('starts no further unary call until it has read, while other connections continue', async () => {
    await start({ unreadBytesPause: 1_000 });
    const unread = client.open('Range').send({ key });
    unread.stream.end().pause();
    (await node.call(0)).answer(rangeAnswer(stateOf('k', 2, mebibyte)));
    void client.call('Range', { key: base64('held') });
    await client.ping();
    post('/v3/kv/range').end(JSON.stringify({ key: base64('other') }));
    expect((await node.call(1)).operation).toMatchObject({ key: 'other' });
    unread.stream.resume();
    expect((await node.call(2)).operation).toMatchObject({ key: 'held' });
  });

  test('gets UNAVAILABLE for further large responses once its unread bytes exceed the limit', async () => {
    await start({ unreadBytesMax: 10_000 });
    const calls = [1, 2, 3].map(() => client.open('Range').send({ key }));
    await node.call(2);
    for (const [index, call] of node.calls.entries())
      call.answer(rangeAnswer(stateOf('k', 2, index === 2 ? 1 : 100_000)));
    expect((await Promise.all(calls.map(({ ended }) => ended))).map(({ code }) => code)).toEqual([0, 14, 0]);
  });

  test('loses its stream after httpUnreadMs, as does a client that never finishes its request', async () => {
    await start({ httpUnreadMs: 10_000 });
    const [watch, idle] = [client.open('Watch').send({ create_request: { key } }), client.open('Watch')];
    const unfinished = client.open('Put');
    watch.stream.pause();
    const changes = await node.call(0);
    changes.answer(pageOf(2, stateOf('k', 2, mebibyte)));
    await client.ping();
    vi.advanceTimersByTime(10_000);
    expect(changes.isCanceled).toBe(false);
    vi.advanceTimersByTime(500);
    expect(changes.isCanceled).toBe(true);
    expect([(await watch.ended).code, (await unfinished.ended).code]).toEqual([-1, -1]);
    expect(idle.stream.closed).toBe(false);
  });
});

describe('one connection', () => {
  test('has at most 16 large requests in progress, and small requests overtake them', async () => {
    await start();
    const large = framed(encodePlain('PutRequest', { key, value: Buffer.alloc(300_000) }));
    for (let count = 0; count < 20; count++) client.open('Put').stream.end(large);
    await node.call(15);
    for (let round = 0; round < 20; round++) await client.ping();
    void client.call('Range', { key });
    expect((await node.call(16)).operation.kind).toBe('range');
    for (const call of node.calls.slice(0, 4)) call.answer({ kind: 'error', code: 'OVERLOADED', detail: '' });
    await node.call(20);
  });

  test('advertises its stream limit, and shares its limit of watches among its streams', async () => {
    await start({ requestsOpenMax: 7, watchesMax: 1 });
    const first = client.open('Watch').send({ create_request: { key } });
    (await node.call(0)).answer(pageOf(1));
    await first.received(1);
    expect(client.session.remoteSettings.maxConcurrentStreams).toBe(7);
    const second = client.open('Watch').send({ create_request: { key } });
    (await node.call(1)).answer(rangeAnswer());
    expect(await second.received(1)).toMatchObject([
      { canceled: true, cancel_reason: expect.stringMatching(/watchesMax/) },
    ]);
    first.stream.close(constants.NGHTTP2_CANCEL);
    await node.until(() => node.calls[0]?.isCanceled === true);
    second.send({ create_request: { key } });
    expect((await node.call(2)).operation.kind).toBe('changes');
  });

  test('serves a client that keeps as many calls open as the limit allows', async () => {
    await start({ requestsOpenMax: 50 });
    await client.ping();
    const endings = await Promise.all(Array.from({ length: 2_000 }, () => client.call('HealthCheck', {})));
    expect(endings.filter(({ code }) => code !== 0)).toEqual([]);
  });

  test('renews 256 leases at a time on a stream, and responds in the order of the requests', async () => {
    await start();
    const stream = client.open('LeaseKeepAlive');
    for (let id = 1; id <= 300; id++) stream.send({ ID: id });
    stream.stream.end();
    await node.call(255);
    await client.ping();
    expect(node.calls).toHaveLength(256);
    const renewed = { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: 5_000 } as const;
    for (const call of node.calls.toReversed()) call.answer(renewed);
    await node.call(299);
    for (const call of node.calls.slice(256)) call.answer(renewed);
    const { code, responses } = await stream.ended;
    expect([code, responses.map(({ ID }) => Number(ID))]).toEqual([0, Array.from({ length: 300 }, (_, at) => at + 1)]);
  });
});

test.each([
  { layout: 'as streams of one connection', connectionCount: 1 },
  { layout: 'with a connection each', connectionCount: 2_000 },
])('2,000 watchers $layout get every event, and are canceled when they disconnect', async ({ connectionCount }) => {
  await start({ connectionsMax: 2_001, requestsOpenMax: 2_000 });
  const clients = Array.from({ length: connectionCount }, () => new GrpcClient(url));
  onTestFinished(() => clients.forEach((each) => each.close()));
  const watches = clients.flatMap((each) =>
    Array.from({ length: 2_000 / connectionCount }, () => each.open('Watch').send({ create_request: { key } })),
  );
  await node.call(1_999);
  for (const page of [pageOf(1), pageOf(2, stateOf('k', 2)), pageOf(3, stateOf('k', 3))])
    for (const call of node.calls) call.answer(page);
  const expected = [
    { created: true },
    ...['2', '3'].map((revision) => ({ events: [{ kv: { mod_revision: revision } }] })),
  ];
  for (const watch of watches) expect(await watch.received(3)).toMatchObject(expected);
  for (const each of clients) each.close();
  await node.until(() => node.calls.every(({ isCanceled }) => isCanceled));
});

describe('the JSON gateway', () => {
  test('responds to HEAD over HTTP/2 without a body', async () => {
    await start();
    const stream = client.session.request({ ':method': 'HEAD', ':path': '/health' });
    expect([(await once(stream, 'response'))[0], await text(stream)]).toMatchObject([{ ':status': 200 }, '']);
  });

  test('does not take a reset for the end of an empty request', async () => {
    await start();
    const stream = client.session.request({ ':method': 'POST', ':path': '/v3/lease/grant' });
    await client.ping();
    await nextTurn();
    stream.destroy();
    await client.ping();
    expect(node.calls).toEqual([]);
  });

  test('serves HTTP/1.1 and HTTP/2, under /v3 and /v3beta', async () => {
    await start();
    const first = resultOf(post('/v3/kv/range', { authorization: 'secret' }).end(JSON.stringify({ key })));
    expect((await node.call(0)).token).toBe('secret');
    const second = text(
      client.session.request({ ':method': 'POST', ':path': '/v3beta/kv/range' }).end(JSON.stringify({ key })),
    );
    await node.call(1);
    for (const call of node.calls) call.answer(rangeAnswer(stateOf('k', 4)));
    expect(await first).toEqual([200, await second]);
    expect(JSON.parse(await second).kvs).toEqual([
      { key, create_revision: '2', mod_revision: '4', version: '1', value: 'AA==' },
    ]);
  });

  test('streams a watch as lines, takes further requests meanwhile, and ends with an error line', async () => {
    await start();
    const sent = post('/v3/watch');
    const result = resultOf(sent);
    sent.write(JSON.stringify({ create_request: { key } }));
    (await node.call(0)).answer(pageOf(1));
    sent.end(JSON.stringify({ createRequest: { key } }));
    (await node.call(1)).answer(pageOf(1));
    node.calls[0]?.answer(pageOf(2, { ...stateOf('k', 2), deleted: true }));
    node.calls[0]?.answer({ kind: 'error', code: 'STOPPING', detail: '' });
    const lines = (await result)[1].trimEnd().split('\n');
    expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
      { result: { created: true } },
      { result: { created: true, watch_id: '1' } },
      { result: { events: [{ type: 'DELETE' }] } },
      { error: { code: 14, grpc_code: 14, http_code: 503, message: 'etcdserver: server stopped' } },
    ]);
  });

  test('cancels a watch when its client disconnects', async () => {
    await start();
    const sent = post('/v3/watch').end(JSON.stringify({ create_request: { key } }));
    const changes = await node.call(0);
    changes.answer(pageOf(1));
    await once(sent, 'response');
    sent.destroy();
    await node.until(() => changes.isCanceled);
  });

  test.each([
    ['', /key is not provided/],
    ['{"key":', /incomplete/],
    ['{"key" 1}', /not valid JSON/],
    ['[]', /must be a JSON object/],
    [`{"a":${'['.repeat(200)}`, /nested/],
    [`{"key":"${'A'.repeat(2_000)}"}`, /request is too large/],
  ])('refuses the body %#', async (body, reason) => {
    await start({ frameBytesMax: 1_000 });
    expect(await resultOf(post('/v3/kv/put').end(body))).toEqual([400, expect.stringMatching(reason)]);
  });

  test('refuses a foreign web page, as gRPC does, and lets an allowed one read the response', async () => {
    await start();
    const origin = 'http://foreign.test';
    expect(await resultOf(post('/v3/kv/put', { origin }).end(JSON.stringify({ key })))).toEqual([
      403,
      expect.any(String),
    ]);
    expect(await client.call('Put', { key }, { origin })).toMatchObject({ code: 7 });
    expect(node.calls).toEqual([]);
    const allowed = await fetch(`${url}/version`, { headers: { origin: 'http://listed.test' } });
    expect(allowed.headers.get('access-control-allow-origin')).toBe('http://listed.test');
    expect(await allowed.json()).toEqual({ etcdserver: '3.5.21', etcdcluster: '3.5.0' });
  });

  test('reports a node without a leader as unhealthy, unless the check is serializable', async () => {
    await start();
    node.leader = null;
    const checks = await Promise.all(['', '?serializable=true'].map((query) => fetch(`${url}/health${query}`)));
    expect(await Promise.all(checks.map(async (check) => [check.status, await check.json()]))).toEqual([
      [503, { health: 'false', reason: 'RAFT NO LEADER' }],
      [200, { health: 'true', reason: '' }],
    ]);
  });
});
