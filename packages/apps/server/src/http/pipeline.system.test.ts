import { once } from 'node:events';
import { connect, type AddressInfo, type Socket } from 'node:net';
import type { Answer } from '@skerry/replica';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';
import { until } from '../testing/until.ts';

const value = new Uint8Array(100_000).fill(120);
const large: Answer = { kind: 'key', valid: true, timeout: false, value, version: '1' };

let harness: HttpApiHarness;
const sockets: Socket[] = [];

beforeEach(() => {
  harness = new HttpApiHarness(() => large);
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await harness.api.terminate();
});

async function dial(): Promise<Socket> {
  const port = harness.api.app.server.listening
    ? (harness.api.app.server.address() as AddressInfo).port
    : Number(new URL(await harness.api.app.listen({ host: '127.0.0.1', port: 0 })).port);
  const socket = connect({ host: '127.0.0.1', port });
  sockets.push(socket);
  await once(socket, 'connect');
  return socket.pause();
}

function ask(socket: Socket, to: number): void {
  const requests = Array.from({ length: to }, (_, at) => `GET /v1/kv/k${at} HTTP/1.1\r\nHost: a\r\n\r\n`);
  socket.write(requests.join(''));
}

const keys = () => harness.requests.map(({ operation }) => ('key' in operation ? operation.key : ''));

test('pipelined requests are throttled while the client reads no responses, and all complete once it does', async () => {
  const socket = await dial();
  const count = 500;
  ask(socket, count);
  let before = -1;
  while (keys().length > before) {
    before = keys().length;
    // The kernel buffers some responses. No event shows that the server has then stopped handling requests, so the test
    // has to wait.
    await new Promise((resolve) => setTimeout(resolve, 300));
  }
  expect(before).toBeLessThan(400);

  let heads = 0;
  let left = '';
  socket.on('data', (data: Buffer) => {
    const text = left + data.toString('latin1');
    heads += text.split('HTTP/1.1 200').length - 1;
    left = text.slice(-11);
  });
  socket.resume();
  await until('every answer', () => heads === count, 50_000);
  expect(keys()).toEqual(Array.from({ length: count }, (_, at) => `k${at}`));
}, 60_000);

test('pipelined requests run concurrently', async () => {
  harness.reply = () => null;
  ask(await dial(), 8);
  await until('all of them', () => keys().length === 8);
});

test('the pipelined requests of a client that disconnects are all canceled', async () => {
  harness.reply = () => null;
  const socket = await dial();
  ask(socket, 30);
  await until('the first', () => keys().length > 1);
  const asked = keys().length;
  socket.destroy();
  await until('cancelled', () => harness.cancelled === asked);
  expect(keys().length).toBe(asked);
});

test('a client that does not read its responses is disconnected, but one that waits for a response is not', async () => {
  await harness.api.terminate();
  harness = new HttpApiHarness(() => large, { httpUnreadMs: 500 });
  harness.reply = ({ operation }) => ('key' in operation && operation.key === 'slow' ? null : large);
  const waiting = await dial();
  waiting.write('GET /v1/kv/slow HTTP/1.1\r\nHost: a\r\n\r\n');
  await until('it is asked', () => keys().includes('slow'));
  ask(await dial(), 200);
  await until('it is cut off', () => harness.codes.includes('SLOW_CONSUMER'));
  expect(waiting.closed).toBe(false);
});
