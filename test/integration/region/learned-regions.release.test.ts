import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../faults/lib/cluster.ts';
import { hasNatsServer } from '../../faults/lib/nats-broker.ts';
import type { LinkKind } from '../../faults/lib/scenario.ts';
import { freePorts } from '../../lib/ports.ts';

/** Plans regions of one node. Entry `i` of `named` has the indexes of the regions in the settings of region `i`. */
async function plan(link: LinkKind, named: readonly (readonly number[])[]): Promise<Cluster> {
  const ports = await Promise.all(named.map(() => freePorts(3)));
  const contactOf = (index: number): object => ({
    region: `region-${index + 1}`,
    urls: [`ws://127.0.0.1:${ports[index]?.[1]}`],
  });
  const cluster = await Cluster.plan({
    link,
    ports,
    sizes: named.map(() => 1),
    ofRegion: (name) => ({ settings: { regions: named[Number(name.slice('region-'.length)) - 1]?.map(contactOf) } }),
  });
  onTestFinished(async () => {
    await cluster.stop();
    cluster.remove();
  });
  return cluster;
}

/** Every region sees all others, and a write in the last region reaches a majority read in the second. */
async function expectOneCluster(cluster: Cluster): Promise<void> {
  await cluster.joined(30_000);
  const [reader, writer] = await Promise.all([1, cluster.regions.length - 1].map((at) => cluster.region(at).client()));
  const options = { regions: 'majority', blocking: false, timeoutMs: 40_000 } as const;
  expect(await writer?.set('key', 'value', options)).toMatchObject({ valid: true });
  expect(await reader?.get('key', options)).toMatchObject({ valid: true, value: 'value' });
}

describe.for(['direct', 'nats'] as const)('over the link %s', (link) => {
  // NATS needs a real nats-server.
  describe.skipIf(link === 'nats' && !hasNatsServer)(
    'regions discover each other (skipped without nats-server)',
    () => {
      test('if a new region lists only one existing region as a peer, and is added only in that region', async () => {
        const cluster = await plan(link, [[1], [0], [0]]);
        const [first, second, added] = [cluster.region(0), cluster.region(1), cluster.region(2)];
        for (const node of [...first.nodes, ...second.nodes]) node.start();
        await first.ready();
        const db = await first.client();
        await db.set('before', 'added', { regions: 'majority' });
        for (const node of added.nodes) node.start();
        await db.addRegion(added.name, link === 'nats' ? [] : added.nodes.map(({ peerUrl }) => peerUrl));
        await expectOneCluster(cluster);
      });

      test('if they start together, and each lists only its neighbors in a chain', async () => {
        const cluster = await plan(link, [[1], [0, 2], [1, 3], [2]]);
        for (const node of cluster.nodes) node.start();
        await expectOneCluster(cluster);
      });
    },
  );
});
