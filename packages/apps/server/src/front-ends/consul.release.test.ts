import { once } from 'node:events';
import type { Socket } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { RunningServer } from '../server.ts';
import { ConsulClient } from '../testing/consul-client.ts';
import { rawConnection } from '../testing/consul-socket.ts';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

test('a Consul delete of more than 10,000 keys deletes none', async () => {
  const region = await TestRegion.start(['a'], { consulPort: 0 });
  onTestFinished(() => region.stop());
  const consul = new ConsulClient(region.node('a').server as RunningServer);
  await consul.untilServing();
  const batch = (first: number): object[] =>
    Array.from({ length: 64 }, (_, at) => ({ KV: { Verb: 'set', Key: `many/${first + at}` } }));
  for (let first = 0; first <= 10_000; first += 64) await consul.json('PUT /v1/txn', batch(first));
  expect(await consul.outcome('DELETE /v1/kv/many/?recurse')).toMatch(/^413 .*10,?000/);
  expect(await consul.json('GET /v1/kv/many/?keys')).toHaveLength(10_048);
});

describe('a client that stops reading', () => {
  async function nodeWithLargeValues(clientLimits: object): Promise<[RunningServer, ConsulClient]> {
    const own = await TestRegion.start(['b'], { consulPort: 0, clientLimits });
    onTestFinished(() => own.stop());
    const node = own.node('b').server as RunningServer;
    const client = new ConsulClient(node);
    await client.untilServing();
    for (let at = 0; at < 40; at++) await client.json(`PUT /v1/kv/big/${at}`, 'x'.repeat(500_000));
    return [node, client];
  }

  /** Requests 20 MB, which no socket buffer holds, and stops after the first bytes. */
  async function stall(node: RunningServer): Promise<Socket> {
    const socket = await rawConnection(node);
    socket.write('GET /v1/kv/big/?recurse HTTP/1.1\r\nHost: b\r\n\r\n');
    await once(socket, 'readable');
    return socket;
  }

  /** A write is the only way to notice that the node has closed a connection without reading from it. */
  function isDisconnected(socket: Socket): boolean {
    if (!socket.destroyed) socket.write('\r\n');
    return socket.destroyed;
  }

  test('delays nobody, and is disconnected when such clients hold too much memory', async () => {
    const [node, client] = await nodeWithLargeValues({ unreadBytesMax: 4 << 20, unreadBytesPause: 1 << 20 });
    const sockets = [await stall(node), await stall(node)];
    const readAll = async (): Promise<boolean> => {
      expect(await client.json('GET /v1/kv/big/?recurse')).toHaveLength(40);
      return isDisconnected(sockets[0] as Socket);
    };
    await until('the node disconnects the first client', readAll, 50_000);
  });
});
