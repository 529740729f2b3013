import { createServer, type AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
// Load the module up front, so that its load time does not count as connection time.
import './connect.ts';
import { expectTimeBelow } from '../../../../../../test/support/timing.ts';
import { runCli } from '../../program.ts';
import { testTerminal } from '../../testing/test-terminal.ts';

/** Returns the address of a server that never responds or, if `listens` is false, of a closed port. */
async function address(listens: boolean): Promise<{ readonly url: string; [Symbol.asyncDispose](): Promise<void> }> {
  const server = createServer((socket) => socket.resume());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const close = (): Promise<void> => new Promise((resolve) => server.close(() => resolve()));
  if (!listens) await close();
  return { url, [Symbol.asyncDispose]: () => (listens ? close() : Promise.resolve()) };
}

test.each([
  ['never responds', true, 3, 'skerry: timeout: no node responded within 200 ms; nothing was sent\n'],
  [
    'refuses the connection',
    false,
    1,
    'skerry: NO_ENDPOINT: No node could be reached, so the request was not sent. (ws:',
  ],
] as const)('--timeout limits the attempt to connect to a node that %s', async (_, listens, code, message) => {
  await using node = await address(listens);
  const terminal = testTerminal();
  const startedMs = performance.now();
  expect(await runCli(['kv', 'get', 'k', '--endpoint', node.url, '--timeout', '200'], terminal)).toBe(code);
  // Without `--timeout`, connecting would take five seconds.
  expectTimeBelow(performance.now() - startedMs, 4_000);
  expect(terminal.errors()).toContain(message);
});
