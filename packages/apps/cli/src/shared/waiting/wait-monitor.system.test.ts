import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runCli } from '../../program.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

test('a command names the HTTP request that gets no response, once', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => {
    vi.useRealTimers();
    server.close().closeAllConnections();
  });
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const terminal = testTerminal();
  const running = runCli(['schema', 'ls', '--endpoint', `ws://${host}`], terminal);
  await once(server, 'request');
  await vi.advanceTimersByTimeAsync(5_000);
  expect(terminal.errors()).toBe('');
  await vi.advanceTimersByTimeAsync(20_000);
  expect(terminal.errors()).toBe(`Waiting: ${host} has not responded to GET /v1/schemas\n`);
  terminal.interrupt();
  await running;
});
