import { partitionOf, type Answer, type SeenMessage } from '@skerry/protocol';
import type { Client } from '../client.ts';
import type { ConnectOptions } from '../connect.ts';
import { FakeCluster, keyAnswer } from './fake-cluster.ts';

const layout = { 'region-1': ['a', 'b'], 'region-2': ['d'] };
/** The partition of the key `k`. */
export const partition: number = partitionOf('k', 4);
const replicas: Record<string, number> = { a: 0xa, b: 0xb, d: 0xd };
export const got: Answer = keyAnswer({ value: new TextEncoder().encode('v'), version: '1' });

/**
 * Makes `node` report its positions in the logs of origins 1 and 2, and how many of its quorum-less writes are
 * promoted.
 */
export function seen(cluster: FakeCluster, node: string, [one, two]: readonly [number, number], promoted = 0): void {
  const message: SeenMessage = {
    kind: 'seen',
    partitions: [
      {
        partition,
        positions: [
          { origin: 1 as never, sequence: one },
          { origin: 2 as never, sequence: two },
        ],
        promoted: { replica: replicas[node] as never, sequence: promoted },
      },
    ],
  };
  cluster.send(node, message);
}

export async function setUp(options: Partial<ConnectOptions> = {}): Promise<{ cluster: FakeCluster; db: Client }> {
  const cluster = new FakeCluster(layout);
  const db = await cluster.connect({ endpoints: ['ws://a'], ...options });
  cluster.onRequest = () => got;
  return { cluster, db };
}

/**
 * Creates a client that has read positions (10, 5) at node `a`, and has failed over to node `d`, whose positions are
 * `atD`.
 */
export async function moved(
  atD: readonly [number, number],
  options: Partial<ConnectOptions> = {},
): Promise<{ cluster: FakeCluster; db: Client }> {
  const { cluster, db } = await setUp(options);
  seen(cluster, 'a', [10, 5]);
  await cluster.host.settle();
  void db.get('k');
  await cluster.host.settle();
  await moveTo(cluster, 'd', atD);
  return { cluster, db };
}

export async function moveTo(cluster: FakeCluster, node: string, has: readonly [number, number]): Promise<void> {
  for (const region of Object.values(layout)) {
    for (const each of region) {
      if (each === node) continue;
      cluster.dead.add(each);
      cluster.cut(each);
    }
  }
  await cluster.host.advance(1_300);
  seen(cluster, node, has);
  await cluster.host.settle();
}

/** The position that `d` lacks after {@link moved}, if it has fewer than 10 entries of the first log. */
export const missing: readonly object[] = [{ origin: 1, sequence: 10 }];
