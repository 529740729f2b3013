import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { DualServer, type DualServerOptions } from './dual-server.ts';
import { echo } from './testing/http2-echo.ts';

let server: DualServer;

function start(options: Partial<DualServerOptions> = {}): Promise<number> {
  server = new DualServer({
    tls: null,
    connectionsMax: 10,
    streamsMax: 10,
    handshakeMs: 600_000,
    onRequest: (request, response) => void request.pipe(response),
    onHttp2: () => echo,
    onDefect: (error) => expect.unreachable(String(error)),
    ...options,
  });
  return server.listen({ host: '127.0.0.1', port: 0 });
}

afterEach(() => server.terminate());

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

test("concurrent bodies larger than the flow-control windows are echoed to Node's HTTP/2 client, with large headers and no header table", async () => {
  const session = connectHttp2(`http://127.0.0.1:${await start()}`, { settings: { headerTableSize: 0 } });
  const bodies = [0, 1, 70_000, 9_000_000].map((length) => 'abcdefg'.repeat(length).slice(0, length));
  const every = String.fromCharCode(...Array.from({ length: 223 }, (_, index) => (index === 94 ? 65 : 33 + index)));
  const headers = { ':method': 'POST', echo: every + 'e'.repeat(12_000) };
  const streams = bodies.map((body) => session.request(headers).end(body));
  const responses = Promise.all(streams.map((stream) => once(stream, 'response')));
  expect((await Promise.all(streams.map(text))).map((body, index) => body === bodies[index])).not.toContain(false);
  expect(await responses).toMatchObject(
    bodies.map(() => [{ echo: headers.echo, again: headers.echo }, expect.anything(), expect.anything()]),
  );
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
