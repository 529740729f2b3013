import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { dial, dialFailure, isPortFree, listen, makeServer, request } from './index.ts';

const host = '127.0.0.1';

test('a server accepts HTTP requests and WebSockets on the port that listen returns', async () => {
  const server = makeServer((_request, response) => response.end('here'));
  const sockets = new WebSocketServer({ server });
  sockets.on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
  const port = await listen(server, { host, port: 0 });
  expect(await isPortFree(port)).toBe(false);
  expect(await (await request(`http://${host}:${port}`)).text()).toBe('here');
  const socket = dial(`ws://${host}:${port}`);
  await once(socket, 'open');
  socket.send('echo');
  const [echo] = (await once(socket, 'message')) as [Buffer];
  expect(echo.toString()).toBe('echo');
  socket.terminate();
  server.closeAllConnections();
  server.close();
  await once(server, 'close');
  expect(await isPortFree(port)).toBe(true);
});

/**
 * Whether the kernel's table of connections shows the keepalive timer, which has the number 2, for the dialing end of an accepted socket.
 * Both ports must match, because a connection of another process to another server can have the same local port.
 */
function isProbing({ remotePort = 0, localPort = 0 }: Socket): boolean {
  const [from, to] = [remotePort, localPort].map(
    (port) => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`,
  );
  const rows = readFileSync('/proc/net/tcp', 'utf8').split('\n');
  const columns = rows.map((row) => row.trim().split(/ +/));
  return columns.some(([, local, remote, , , timer]) => local === from && remote === to && timer?.startsWith('02:'));
}

test('the kernel probes an accepted dial until the node responds, and not afterwards', async ({ skip }) => {
  if (!existsSync('/proc/net/tcp')) skip('only Linux lists the timers of connections');
  const server = makeServer(() => {});
  const socket = dial(`ws://${host}:${await listen(server, { host, port: 0 })}`);
  onTestFinished(() => {
    socket.terminate();
    server.close();
  });
  const [upgrade, tcp, head] = await once(server, 'upgrade');
  await expect.poll(() => isProbing(tcp)).toBe(true);
  new WebSocketServer({ noServer: true }).handleUpgrade(upgrade, tcp, head, () => {});
  await once(socket, 'open');
  expect(isProbing(tcp)).toBe(false);
});

test('listening on a port that is in use fails with EADDRINUSE', async () => {
  const first = makeServer(() => {});
  const port = await listen(first, { host, port: 0 });
  await expect(
    listen(
      makeServer(() => {}),
      { host, port },
    ),
  ).rejects.toMatchObject({ code: 'EADDRINUSE' });
  first.close();
});

test.each([
  ['127.0.0.1:1', {}, 'Invalid URL: 127.0.0.1:1'],
  ['localhost:1', {}, 'protocol must be one of'],
  ['ws://127.0.0.1:1/#part', {}, 'fragment'],
  ['ws://127.0.0.1:1', { headers: { authorization: 'a\nb' } }, 'Invalid character in header'],
  ['wss://127.0.0.1:1', { tls: { cert: 'not PEM' } }, 'PEM'],
])('dialing %s with %j fails with an error event and a close event', async (url, options, reason) => {
  const socket = dial(url, options);
  const reasons: string[] = [];
  socket.on('error', (error) => reasons.push(dialFailure(error, url)));
  await new Promise((resolve) => socket.once('close', resolve));
  expect(reasons).toEqual([expect.stringContaining(reason)]);
});
