import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { writeNow } from './write-now.ts';

async function pair(): Promise<{ near: Socket; far: Socket }> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const far = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [near] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => {
    for (const socket of [near, far]) socket.destroy();
    server.close();
  });
  return { near, far };
}

test('writeNow keeps bytes in order across partial writes and interleaved stream writes', async () => {
  const { near, far } = await pair();
  const pieces = Array.from({ length: 600 }, (_, index) => Buffer.alloc(50_001, index));
  for (const [index, piece] of pieces.entries()) {
    if (index % 7 === 3) near.write(piece);
    else writeNow(near, piece);
    if (index === 0) expect(near.bytesWritten).toBe(0);
  }
  expect(near.writableLength).toBeGreaterThan(0);
  near.end();
  expect((await buffer(far)).equals(Buffer.concat(pieces))).toBe(true);
});

test('a write to a connection that was reset fails through the stream', async () => {
  const { near, far } = await pair();
  if (far.connecting) await once(far, 'connect');
  const failure = once(near, 'error');
  far.resetAndDestroy();
  for (let count = 0; count < 3; count++) writeNow(near, Buffer.of(1));
  expect(await failure).toMatchObject([{ code: expect.stringMatching(/EPIPE|ECONNRESET/) }]);
});
