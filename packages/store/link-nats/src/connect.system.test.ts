import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { connect, socketOf } from './connect.ts';

it('a write that fails while the connection closes raises no uncaught error', async () => {
  const server = createServer((peer) => {
    peer.write('INFO {"server_id":"test","version":"2.10.0","max_payload":1000000,"proto":1}\r\n');
    peer.on('data', (data) => data.includes('PING') && peer.write('PONG\r\n')).on('error', () => {});
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const connection = await connect({
    servers: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    reconnect: false,
  });
  const socket = socketOf(connection) as Socket;

  // The library ends the socket like this when the server has closed its side.
  socket.end();
  connection.publish('subject');
  await Promise.resolve();
  await connection.close();

  expect(socket.errored).toMatchObject({ code: 'ERR_STREAM_WRITE_AFTER_END' });
  expect(socket.listenerCount('error')).toBe(1);
});
