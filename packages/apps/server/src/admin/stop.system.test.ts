import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { startTestServer } from '../testing/test-server.ts';
import { observeEveryMs } from './console/events.ts';

test('a stopping node reads no state once its storage is closed, while an admin request is still open', async () => {
  const close = vi.fn<() => Promise<void>>(async () => {});
  const server = await startTestServer({}, { close });
  const reads = vi.spyOn(server.core.status, 'votingRegions');
  const { hostname, port } = new URL(server.adminUrl);
  const socket = connect(Number(port), hostname);
  const head = ['Host: 127.0.0.1', 'Content-Type: application/json', 'Content-Length: 9', 'Expect: 100-continue'];
  socket.write(`POST /admin/revisions HTTP/1.1\r\n${head.join('\r\n')}\r\n\r\n`);
  await once(socket, 'data');
  await vi.waitFor(() => expect(reads).toHaveBeenCalled(), 10_000);

  const stopped = server.stop();
  await vi.waitFor(() => expect(close).toHaveBeenCalled(), 10_000);
  reads.mockClear();
  // No event shows that a timer has stopped, so this waits for longer than its period.
  await delay(1.5 * observeEveryMs);
  socket.destroy();
  await stopped;

  expect(reads).not.toHaveBeenCalled();
});
