import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { dialFailure, dialNode, listen, makeServer } from '../index.ts';

/**
 * Replaces the resolver inside each lookup process, so that no query leaves the machine. `silent-*` never responds, `once` responds
 * one time, `slow` takes longer than a handshake may, and `crash` ends the process.
 */
const fakeResolver = vi.hoisted(
  () => `
    const seen = new Set();
    require('node:dns').lookup = (host, options, callback) => {
      const respond = () => callback(null, [{ address: '127.0.0.1', family: 4 }]);
      if (host === 'crash.test') process.exit(3);
      if (host === 'unknown.test') return callback(new Error('ENOTFOUND'));
      if (host.startsWith('silent-') || (host === 'once.test' && seen.has(host))) return;
      seen.add(host);
      setTimeout(respond, host === 'slow.test' ? 500 : 0);
    };
  `,
);

vi.mock(import('node:child_process'), async (original) => {
  const real = await original();
  const withFakeResolver = (command: string, args: string[], options: object): unknown =>
    real.spawn(command, [...args.slice(0, -1), fakeResolver + String(args.at(-1))], options);
  return { ...real, spawn: vi.fn<typeof withFakeResolver>(withFakeResolver) as unknown as typeof real.spawn };
});

const server = makeServer(() => {});
let port = 0;

beforeAll(async () => {
  new WebSocketServer({ server }).on('connection', (socket) => socket.close());
  port = await listen(server, { host: '127.0.0.1', port: 0 });
});

afterAll(() => void server.close());

/** 'open', or why the dial failed. */
async function outcomeOf(host: string): Promise<string> {
  const url = `ws://${host}:${port}`;
  const socket = dialNode(url, null, { handshakeTimeout: 400 });
  return once(socket, 'open').then(
    () => 'open',
    (error: Error) => dialFailure(error, url),
  );
}

function eventually(host: string): ReturnType<typeof expect.poll<string>> {
  return expect.poll(() => outcomeOf(host), { timeout: 20_000 });
}

test('a failed lookup and a crashed lookup process are reported, and later lookups work', async () => {
  await eventually('unknown.test').toBe('the DNS lookup of unknown.test failed: ENOTFOUND');
  await eventually('crash.test').toContain('the lookup process is unavailable: it exited with 3');
  await eventually('after.test').toBe('open');
});

test('a node connects even if every DNS lookup exceeds the handshake timeout', async () => {
  await eventually('slow.test').toBe('open');
});

test('a node reconnects after DNS has stopped responding', async () => {
  await eventually('once.test').toBe('open');
  await eventually('once.test').toBe('open');
});

test('lookups that hang never occupy all threads, so other names still resolve', async () => {
  const before = vi.mocked(spawn).mock.calls.length;
  await Promise.all(Array.from({ length: 20 }, (_, i) => outcomeOf(`silent-${i}.test`)));
  expect(vi.mocked(spawn).mock.calls.length).toBeGreaterThan(before);
  await eventually('other.test').toBe('open');
});
