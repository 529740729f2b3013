import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { NodeStatus } from '@skerry/protocol';
import { expect, it } from 'vitest';
import { startCli } from '../../testing/test-cli.ts';
import { backupChunks, nextPart } from './save.ts';

/** `voters` lists the voters of each partition. */
function status(voters: readonly string[][], peers = ['n2', 'n3', 'n4']): NodeStatus {
  const partitions = voters.map((names, partition) => ({
    partition,
    role: names.includes('n1') ? 'follower' : 'elsewhere',
    voters: names,
  }));
  return { node: 'n1', peers, partitions } as unknown as NodeStatus;
}

it('a backup reads all partitions that the connected node hosts, and the rest from as few other nodes as possible', () => {
  const all = status([
    ['n1', 'n2'],
    ['n1', 'n3'],
    ['n2', 'n4'],
    ['n3', 'n4'],
    ['n3', 'n2'],
  ]);
  expect(nextPart(all, new Set())).toEqual({ node: 'n1', partitions: [0, 1] });
  expect(nextPart(all, new Set([0, 1]))).toEqual({ node: 'n2', partitions: [2, 4] });
  expect(nextPart(all, new Set([0, 1, 2, 4]))).toEqual({ node: 'n3', partitions: [3] });
});

it('a backup skips unreachable nodes, and names a partition that has no reachable replica', () => {
  const all = [['n1'], ['n2', 'n4']];
  expect(nextPart(status(all, ['n4']), new Set([0]))).toEqual({ node: 'n4', partitions: [1] });
  expect(() => nextPart(status(all, ['n3']), new Set([0]))).toThrow('no replica of partition 1 is reachable');
});

/** Returns the parts that a backup requests from nodes that respond with `statuses` in order. */
async function askedOf(statuses: readonly number[]): Promise<string[]> {
  const asked: string[] = [];
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { url = '', headers } = request;
    const { pathname } = new URL(url, 'http://n');
    const [, node, path] = /^\/([\w-]+)(.*)/.exec(pathname) ?? [];
    const adminUrl = `http://${headers.host}/${node}`;
    if (path === '/status')
      return void response.end(JSON.stringify({ cluster: 'test', region: 'region-1', node, adminUrl }));
    if (path !== '/admin/backup/cut') return void response.writeHead(404).end();
    const { step, id = '', partitions } = (await json(request)) as { step: string; id?: string; partitions?: number[] };
    if (step !== 'read') return void response.end(JSON.stringify({ id: partitions?.join(), count: 2, histories: [] }));
    asked.push(id);
    response.statusCode = statuses[asked.length - 1] ?? 200;
    response.end(response.statusCode === 200 ? 'x' : '{"detail":"because"}');
  };
  const server = createServer((request, response) => void respond(request, response)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  let looks = 0;
  const cli = await startCli({ nodes: [2], partitions: 2 });
  for (const node of cli.cluster.nodes('region-1')) cli.adminUrls.set(node, `${origin}/${node}`);
  // From the second look on, the connected node reports that partition 1 has moved.
  cli.script = (db) => ({
    status: async (options) => {
      const real = await db.status(options);
      if (looks++ === 0) return real;
      const moved = { role: 'elsewhere', voters: real.peers } as const;
      return { ...real, partitions: real.partitions.map((one) => (one.partition === 1 ? { ...one, ...moved } : one)) };
    },
  });
  try {
    const invocation = await cli.invocation();
    for await (const piece of backupChunks(invocation, { prefix: '' }, undefined))
      expect(Buffer.from(piece).toString()).toBe('x');
    return asked;
  } finally {
    server.close();
  }
}

it('a backup retries if a partition has just moved or a node has just started', async () => {
  expect(await askedOf([400, 507])).toEqual(['0,1', '0', '0', '1']);
});

it('a backup does not retry after HTTP 403', async () => {
  await expect(askedOf([403])).rejects.toThrow(/^region-1-\d returned HTTP 403: because$/);
});
