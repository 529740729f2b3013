import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { download } from './download.ts';

test.each(['headers', 'body'])('a download times out while it waits for the %s', async (awaited) => {
  const server = createServer((_, response) => awaited === 'body' && response.write('{')).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const options = { bytesMax: 100, timeoutMs: 200, signal: new AbortController().signal };
  await expect(download(url, options)).rejects.toThrow('no complete response within 200 ms');
});
