import { expect, onTestFinished, test } from 'vitest';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { portsPerNode } from '../../support/harness/settings.ts';
import { freePorts } from '../../support/ports.ts';

const eventually = { timeout: 30_000, interval: 100 };

async function contentsAt({ clientUrl }: RegionNode): Promise<Record<string, string>> {
  const keys = ['database', 'only-in-production', 'only-in-test'];
  const read = await Promise.all(keys.map((key) => skerry(clientUrl, ['kv', 'get', key])));
  return Object.fromEntries(keys.flatMap((key, at) => (read[at]?.code === 0 ? [[key, read[at].out.trim()]] : [])));
}

/** Declares the test of two clusters with the same settings for one kind of link. */
export function testSeparateClusters(link: LinkKind): void {
  // NATS needs a real nats-server.
  test.skipIf(link === 'nats' && !hasNatsServer)(
    `I28: over the link ${link}, a test cluster's region at the address of production's exchanges nothing, and both say why (skipped without nats-server)`,
    async () => {
      const ports = [await freePorts(portsPerNode), await freePorts(portsPerNode)];
      const start = async (name: string): Promise<Cluster> => {
        const cluster = await Cluster.start({ link, sizes: [1, 1], ports });
        onTestFinished(async () => {
          await cluster.stop();
          cluster.remove();
        });
        // Each region stores a write of the other. Until it has stored something of its cluster, a region counts as new.
        const [first, second] = [await cluster.region(0).client(), await cluster.region(1).client()];
        await first.set(`only-in-${name}`, 'yes', { regions: 'all' });
        await second.set('database', name, { regions: 'all' });
        await Promise.all([first.close(), second.close()]);
        return cluster;
      };
      const other = await start('test');
      await other.stop();
      const production = await start('production');
      const [north, south] = production.nodes as [RegionNode, RegionNode];

      await south.stop();
      south.start({ env: { SKERRY_DATA_FOLDER: other.region(1).node(south.name).dataFolder } });
      await production.region(1).ready();
      expect(await skerry(south.clientUrl, ['kv', 'set', 'database', 'test, again'])).toMatchObject({ code: 0 });
      expect(await skerry(north.clientUrl, ['kv', 'set', 'only-in-production', 'still'])).toMatchObject({ code: 0 });
      for (const node of [north, south]) {
        // The status also shows the other region's warning, which can come first, so only the metric tells when this node has noticed.
        await expect.poll(() => node.metric('skerry_region_strangers'), eventually).toBe(1);
        expect((await skerry(node.clientUrl, ['status'])).err).toContain('belongs to a separate cluster');
        expect(node.log).toContain('separate cluster');
        expect((await node.status())?.regions.map(({ state }) => state).sort()).toEqual(['down', 'self']);
      }
      const expected = { database: 'production', 'only-in-production': 'still' };
      expect(await contentsAt(north)).toEqual(expected);
      expect(await contentsAt(south)).toEqual({ database: 'test, again', 'only-in-test': 'yes' });

      // Both regions return at other addresses, which only their corrected settings name.
      await Promise.all([north.stop(), south.stop()]);
      const moved = await Cluster.plan({ link, sizes: [1, 1] });
      onTestFinished(async () => {
        await moved.stop();
        moved.remove();
      });
      for (const [at, { dataFolder }] of [north, south].entries())
        moved.nodes[at]?.start({ env: { SKERRY_DATA_FOLDER: dataFolder } });
      await moved.joined(30_000);
      await moved.level();
      for (const node of moved.nodes) expect(await contentsAt(node)).toEqual(expected);
    },
  );
}
