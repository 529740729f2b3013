import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { NodeStatus } from '@skerry/protocol';
import { expect, it } from 'vitest';
import type { Database } from '../cluster/database.ts';
import { testTerminal } from '../testing/test-terminal.ts';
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

/** Returns the parts that a local backup requests from nodes that respond with `statuses` in order. */
async function askedOf(statuses: readonly number[], voters: readonly string[][][]): Promise<string[]> {
  const asked: string[] = [];
  const server = createServer(({ url = '', headers }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://n');
    const [, node, path] = /^\/(\w+)(.*)/.exec(pathname) ?? [];
    const adminUrl = `http://${headers.host}/${node}`;
    if (path === '/status') return void response.end(JSON.stringify({ cluster: 'c', region: 'r', node, adminUrl }));
    if (path !== '/admin/backup') return void response.writeHead(404).end();
    asked.push(searchParams.get('partitions') ?? 'all');
    response.statusCode = statuses[asked.length - 1] ?? 200;
    response.end(response.statusCode === 200 ? 'x' : '{"detail":"because"}');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  let looks = 0;
  const db = {
    cluster: () => 'c',
    region: () => 'r',
    endpoint: () => null,
    status: () => Promise.resolve(status(voters[Math.min(looks++, voters.length - 1)] ?? [])),
    members: () =>
      Promise.resolve(['n1', 'n2'].map((node) => ({ node, clientUrl: '', adminUrl: `${origin}/${node}` }))),
  } as unknown as Database;
  try {
    const session = { db, terminal: testTerminal({}), output: 'table', home: null } as const;
    for await (const piece of backupChunks(session, { prefix: '', local: true }, undefined))
      expect(Buffer.from(piece).toString()).toBe('x');
    return asked;
  } finally {
    server.close();
  }
}

it('a backup retries if a partition has just moved or a node has just started', async () => {
  const before = [['n1'], ['n1']];
  const after = [['n1'], ['n2']];
  expect(await askedOf([400, 507], [before, after])).toEqual(['all', '0', '0', '1']);
});

it('a backup does not retry after HTTP 403', async () => {
  await expect(askedOf([403], [[['n1']]])).rejects.toThrow('n1 returned HTTP 403: because');
});
