import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DescriptorBudget, type DescriptorShare } from './descriptors.ts';
import { listen, makeServer } from './listen.ts';

const host = '127.0.0.1';

/** Starts a server that responds with the length of each request's body. `served` lists the paths in order. */
async function serve(descriptors: DescriptorShare = new DescriptorBudget(Infinity).clients) {
  const served: string[] = [];
  const server = makeServer((request, response) => {
    served.push(request.url!.slice(1));
    let length = 0;
    request.on('data', (chunk: Buffer) => (length += chunk.length)).on('end', () => response.end(`length ${length}`));
  });
  const port = await listen(server, { host, port: 0, descriptors });
  const sockets: Socket[] = [];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  /** The kernel completes all connections at once, but the server accepts only one in each turn. */
  const send = (path: string | number, body = ''): Socket => {
    const socket = connect(port, host).on('error', () => {});
    socket.write(`POST /${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
    sockets.push(socket);
    return socket;
  };
  return { served, send };
}

const responseOf = async (socket: Socket): Promise<string> => String((await once(socket, 'data'))[0]);

test('a backlog of abandoned connections is closed without parsing its requests', async () => {
  const { served, send } = await serve();
  for (let count = 0; count < 200; count++) send('abandoned').end();
  await responseOf(send('waiting'));
  // The first connection arrives alone, and nothing shows that a backlog follows.
  expect(served).toEqual(['abandoned', 'waiting']);
});

test('a backlog of waiting connections is served newest first, and completely', async () => {
  const { served, send } = await serve();
  const body = 'x'.repeat(100_000);
  const responses = await Promise.all(Array.from({ length: 100 }, (_, index) => responseOf(send(index, body))));
  expect(new Set(responses.map((response) => response.split('\r\n').at(-1)))).toEqual(new Set(['length 100000']));
  expect(served.indexOf('98')).toBeLessThan(50);
  expect(served.indexOf('2')).toBeGreaterThan(90);
});

test('a connection beyond the share of descriptors gets an explanation, and a closed one makes room', async () => {
  const budget = new DescriptorBudget(4);
  const { send } = await serve(budget.clients);
  const open = [send(1), send(2)];
  await Promise.all(open.map(responseOf));
  expect(await responseOf(send(3))).toMatch(/^HTTP\/1.1 503 .*limit on open files/s);
  expect(budget.refusedCount).toBe(1);
  open[0]!.destroy();
  await vi.waitFor(async () => expect(await responseOf(send(4))).toMatch(/^HTTP\/1.1 200/));
});

test.each([64, 1_024, 20_000])(
  'with a limit of %i, each port leaves the others and the node their descriptors',
  (limit) => {
    const { clients, admin, peers } = new DescriptorBudget(limit);
    const counts = [clients, admin, peers].map((share) => {
      let count = 0;
      while (share.take() !== null) count++;
      return count;
    });
    expect(counts[0]).toBeGreaterThanOrEqual(limit / 2);
    expect(Math.min(...counts)).toBeGreaterThanOrEqual(4);
    expect(limit - counts.reduce((sum, count) => sum + count)).toBeGreaterThanOrEqual(Math.min(limit / 4, 160));
  },
);
