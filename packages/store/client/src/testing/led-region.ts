import { partitionOf } from '@skerry/protocol';
import type { Client } from '../client.ts';
import { FakeCluster, keyAnswer, track } from './fake-cluster.ts';

const nodes = { 'region-1': ['a', 'b', 'c'] };

/** Creates a region of four partitions with the given leaders. It responds to every call immediately. */
export function ledRegion(leaders: readonly string[]): FakeCluster {
  const made = new FakeCluster(nodes);
  const members = nodes['region-1'].map((node) => ({
    node: node as never,
    role: 'voter' as const,
    clientUrl: `ws://${node}`,
    adminUrl: '',
  }));
  made.welcome = (node) => made.welcomeOf(node, { members, leaders: leaders as never });
  made.onRequest = () => keyAnswer({ outcome: 'applied', version: '1' });
  return made;
}

/** Returns a key that belongs to the partition. */
export function keyOf(partition: number, start = 0): string {
  for (let i = start; ; i++) if (partitionOf(`k${i}`, 4) === partition) return `k${i}`;
}

/** Writes `count` keys sequentially. The keys are spread over all partitions. */
export async function sets(on: FakeCluster, db: Client, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const call = track(db.set(`k${i}`, 'v'));
    await on.host.settle();
    if (call.value?.valid !== true) throw new Error(`k${i} was not set`);
  }
}
