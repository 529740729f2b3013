import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, expect, test } from 'vitest';
import { DualServer, type DualServerOptions } from './dual-server.ts';

let server: DualServer;

function start(options: Partial<DualServerOptions> = {}): Promise<number> {
  server = new DualServer({
    tls: null,
    connectionsMax: 10,
    streamsMax: 10,
    handshakeMs: 600_000,
    onRequest: (request, response) => void request.pipe(response),
    onSession: () => (stream) => void stream.pipe(stream),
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
  const echo = await text(session.request({ ':method': 'POST' }).end(body));
  session.close();
  return echo;
}

test('one port serves both protocols, even when the first byte arrives alone and could begin either', async () => {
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

test('a connection that stays silent is closed', async () => {
  expect(await text(await open(await start({ handshakeMs: 1 })))).toBe('');
});

test('a connection beyond the limit is closed', async () => {
  const port = await start({ connectionsMax: 1 });
  await open(port);
  expect(await text(await open(port))).toBe('');
});

test('an HTTP/2 session closes when its client ends the connection without a GOAWAY', async () => {
  const closings: Promise<unknown>[] = [];
  const port = await start({
    onSession: (session) => {
      closings.push(once(session, 'close'));
      return () => {};
    },
  });
  const socket = await open(port);
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  await once(socket, 'data');
  socket.end();
  expect(await Promise.all(closings)).toHaveLength(1);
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
