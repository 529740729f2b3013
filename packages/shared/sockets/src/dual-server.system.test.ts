import { once } from 'node:events';
import { connect as connectHttp2, constants } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { DualServer, type DualServerOptions } from './dual-server.ts';
import type { Http2StreamListener } from './http2-session.ts';

let server: DualServer;

/** Responds with the request's body and its header `echo`. */
const echo: Http2StreamListener = (stream, headers) => {
  stream.respond({ echo: headers['echo'] });
  stream.pipe(stream);
};

function start(options: Partial<DualServerOptions> = {}): Promise<number> {
  server = new DualServer({
    tls: null,
    connectionsMax: 10,
    streamsMax: 10,
    handshakeMs: 600_000,
    onRequest: (request, response) => void request.pipe(response),
    onHttp2: () => echo,
    ...options,
  });
  return server.listen({ host: '127.0.0.1', port: 0 });
}

afterEach(() => {
  server.terminate();
  vi.useRealTimers();
});

async function open(port: number): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  await once(socket, 'connect');
  return socket;
}

/** Once this has been served, the server has also read what other connections sent before. */
async function echoOverHttp2(port: number, body: string): Promise<string> {
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  const echoed = await text(session.request({ ':method': 'POST' }).end(body));
  session.close();
  return echoed;
}

test('one port serves HTTP/1.1 and HTTP/2, even when the first byte arrives alone and could begin either protocol', async () => {
  const port = await start();
  const [http1, http2] = [await open(port), await open(port)];
  for (const socket of [http1, http2]) socket.write('P');
  expect(await echoOverHttp2(port, 'two')).toBe('two');
  http1.write('OST / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\nConnection: close\r\n\r\none');
  expect(await text(http1)).toMatch(/^HTTP\/1.1 200 OK.*one/s);
  http2.write('RI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  const [frame] = (await once(http2, 'data')) as [Buffer];
  const settingsType = 4;
  expect(frame[3]).toBe(settingsType);
});

test('a burst of HTTP/2 connections is spread over event-loop iterations, and their first bytes are kept while they wait', async () => {
  let servedCount = 0;
  const port = await start({
    connectionsMax: 1_000,
    onHttp2: () => {
      servedCount++;
      return echo;
    },
  });
  const sockets = await Promise.all(Array.from({ length: 300 }, () => open(port)));
  await echoOverHttp2(port, '');
  const emptySettings = '\0\0\0\x04\0\0\0\0\0';
  for (const socket of sockets) socket.write(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${emptySettings}`);
  servedCount = 0;
  const hasBegun = (): boolean => servedCount > 0;
  while (!hasBegun()) await setImmediate();
  expect(servedCount).toBeLessThanOrEqual(32);

  for (const socket of sockets.splice(100, 100)) socket.resetAndDestroy();
  const settingsAck = '\0\0\0\x04\x01\0\0\0\0';
  for (const response of await Promise.all(sockets.map((socket) => text(socket.end()))))
    expect(response).toContain(settingsAck);
  await server.close();
});

test('a connection that stays silent is closed', async () => {
  expect(await text(await open(await start({ handshakeMs: 1 })))).toBe('');
});

test('a connection beyond the limit is closed', async () => {
  const port = await start({ connectionsMax: 1 });
  await open(port);
  expect(await text(await open(port))).toBe('');
});

test('an HTTP/2 connection closes when its client ends it without a GOAWAY', async () => {
  const socket = await open(await start());
  socket.end('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n').resume();
  await once(socket, 'close');
  await server.close();
});

test('concurrent bodies larger than the flow-control windows are echoed', async () => {
  const session = connectHttp2(`http://127.0.0.1:${await start()}`);
  const bodies = [0, 1, 70_000, 9_000_000].map((length) => 'abcdefg'.repeat(length).slice(0, length));
  const streams = bodies.map((body) => session.request({ ':method': 'POST' }).end(body));
  expect((await Promise.all(streams.map(text))).map((body, index) => body === bodies[index])).not.toContain(false);
  expect(session.state.remoteWindowSize).toBeGreaterThan(1_000_000);
  session.close();
});

test('a request can have hundreds of headers, and the last value of a repeated header wins', async () => {
  const session = connectHttp2(`http://127.0.0.1:${await start()}`);
  const stream = session.request({ echo: Array.from({ length: 500 }, (_, index) => String(index)) }).resume();
  expect((await once(stream, 'response'))[0]).toMatchObject({ echo: '499' });
  session.close();
});

test('close waits for an open stream, and then closes its connection', async () => {
  const session = connectHttp2(`http://127.0.0.1:${await start()}`);
  const stream = session.request({ ':method': 'POST' });
  stream.write('before ');
  await once(stream, 'response');
  const closed = server.close();
  expect(await text(stream.end('and after'))).toBe('before and after');
  await closed;
});

test('a drain serves the next request of an HTTP/1.1 connection, and then closes the connection', async () => {
  const socket = await open(await start());
  const request = 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n';
  socket.write(request);
  expect(String(await once(socket, 'data'))).toContain('Connection: keep-alive');
  server.drain();
  socket.write(request);
  expect(await text(socket)).toMatch(/200 OK.*Connection: close/s);
});

describe('a client that sends raw frames', () => {
  const type = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, continuation: 9 };
  const endHeaders = 4;
  /** `POST http://a/` in HPACK. */
  const request = Buffer.of(0x83, 0x86, 0x84, 1, 1, 0x61);

  function frame(kind: number, streamId: number, payload = Buffer.alloc(0)): Buffer {
    const header = Buffer.of(0, 0, 0, kind, kind === type.headers ? endHeaders : 0, 0, 0, 0, 0);
    header.writeUIntBE(payload.length, 0, 3);
    header.writeUInt32BE(streamId, 5);
    return Buffer.concat([header, payload]);
  }

  const opening = (streamId: number): Buffer => frame(type.headers, streamId, request);
  const reset = (streamId: number, code: number): Buffer => frame(type.reset, streamId, Buffer.of(0, 0, 0, code));
  const ping = frame(type.ping, 0, Buffer.alloc(8));
  const times = (count: number, make: (index: number) => Buffer[]): Buffer[] =>
    Array.from({ length: count }, (_, index) => make(index)).flat();

  /** Sends the preface and `frames`. The client acknowledges nothing. */
  function send(socket: Socket, frames: readonly Buffer[]): Socket {
    socket.write(Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frame(type.settings, 0), ...frames]));
    return socket.on('error', () => {});
  }

  /** Resolves once the server has sent these bytes. */
  async function received(socket: Socket, expected: Buffer): Promise<void> {
    let bytes = Buffer.alloc(0);
    while (!bytes.includes(expected)) bytes = Buffer.concat([bytes, ...((await once(socket, 'data')) as [Buffer])]);
  }

  const goAway = (lastStreamId: number, code: number): Buffer =>
    frame(type.goAway, 0, Buffer.of(0, 0, 0, lastStreamId, 0, 0, 0, code));

  test('is refused a stream beyond the limit', async () => {
    const socket = send(await open(await start({ streamsMax: 1 })), [opening(1), opening(3)]);
    await received(socket, reset(3, constants.NGHTTP2_REFUSED_STREAM));
  });

  test('keeps its connection if it cancels all its streams and opens as many at once', async () => {
    const socket = send(await open(await start({ streamsMax: 200 })), []);
    await once(socket, 'data');
    const settingsAck = frame(type.settings, 0).fill(1, 4, 5);
    const cancels = times(200, (index) => [reset(2 * index + 1, constants.NGHTTP2_CANCEL)]);
    const openings = times(400, (index) => [opening(2 * index + 1)]);
    socket.write(Buffer.concat([settingsAck, ...openings.slice(0, 200), ...cancels, ...openings.slice(200), ping]));
    await received(socket, Buffer.from(ping).fill(1, 4, 5));
  });

  test('is refused headers beyond the limit, although it has not acknowledged that limit', async () => {
    const onStream = vi.fn<Http2StreamListener>();
    // A header of 3,967 bytes enters the dynamic table, and one byte then repeats it.
    const large = Buffer.concat([Buffer.of(0x40, 1, 0x61, 0x7f, 0x80, 30), Buffer.alloc(3_967, 'b')]);
    const block = Buffer.concat([request, large, Buffer.alloc(20, 0x80 + 62)]);
    const socket = send(await open(await start({ onHttp2: () => onStream })), [frame(type.headers, 1, block)]);
    await received(socket, reset(1, constants.NGHTTP2_ENHANCE_YOUR_CALM));
    expect(onStream).not.toHaveBeenCalled();
  });

  test.each<[string, Buffer[]]>([
    [
      'resets',
      times(20_000, (index) => [opening(2 * index + 3), reset(2 * index + 3, constants.NGHTTP2_INTERNAL_ERROR)]),
    ],
    ['PING frames', times(20_000, () => [ping])],
    ['SETTINGS frames', times(20_000, () => [frame(type.settings, 0)])],
    ['CONTINUATION frames', [opening(3).fill(0, 4, 5), ...times(100, () => [frame(type.continuation, 3)])]],
    ['header blocks', [frame(type.headers, 3, Buffer.of(0x80))]],
    ['frame sizes', [frame(type.ping, 0)]],
  ])('loses its connection and its streams after excessive or invalid %s', async (_, frames) => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const closings: Promise<unknown>[] = [];
    const onHttp2 = (socket: Socket): Http2StreamListener => {
      closings.push(new Promise((resolve) => socket.once('close', resolve)));
      return (stream) => void closings.push(new Promise((resolve) => stream.once('close', resolve)));
    };
    const socket = send(await open(await start({ onHttp2 })), [opening(1)]);
    await once(socket, 'data');
    socket.write(Buffer.concat(frames));
    await Promise.any([
      received(socket, goAway(0, 0).subarray(3, 9)),
      new Promise((resolve) => socket.once('close', resolve)),
    ]);
    vi.advanceTimersByTime(180_000);
    await Promise.all(closings);
  });

  test('learns from GOAWAY which of its streams a draining server serves, even if it starts during the drain', async () => {
    const port = await start();
    const [early, late] = [send(await open(port), [opening(1)]), await open(port)];
    await echoOverHttp2(port, '');
    server.drain();
    await received(early, goAway(1, constants.NGHTTP2_NO_ERROR));
    await received(send(late, []), goAway(0, constants.NGHTTP2_NO_ERROR));
    expect(server.isDrained).toBe(true);
  });
});

test('an idle HTTP/2 connection stays open while its client acknowledges PING frames', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const session = connectHttp2(`http://127.0.0.1:${await start()}`);
  const roundTrip = (): Promise<string> => text(session.request({ ':method': 'POST' }).end('open'));
  await roundTrip();
  let pingCount = 0;
  session.on('ping', () => pingCount++);
  for (let minute = 0; minute < 10; minute++) {
    vi.advanceTimersByTime(60_000);
    // Each direction takes an iteration of the event loop to write and one to read.
    for (let turn = 0; turn < 10; turn++) await setImmediate();
  }
  expect([await roundTrip(), pingCount > 0]).toEqual(['open', true]);
  session.close();
});
