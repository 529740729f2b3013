import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../faults/lib/cluster.ts';
import { formed } from '../../faults/lib/many-regions.ts';
import { hasNatsServer } from '../../faults/lib/nats-broker.ts';
import type { Region } from '../../faults/lib/region.ts';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import type { LinkKind } from '../../faults/lib/scenario.ts';
import { pause } from '../../faults/lib/until.ts';
import { freePorts } from '../../lib/ports.ts';
import { skerry } from '../cli/in-process.ts';

const majority = { regions: 'majority', blocking: false, timeoutMs: 10_000 } as const;
const writeIntervalMs = 50;
const hubName = 'region-1';

/** Plans regions of one node. The hub's settings name the first `founderCount` regions, and all others name the hub. */
async function plan(
  link: LinkKind,
  { count, founderCount }: { count: number; founderCount: number },
): Promise<Cluster> {
  const ports = await Promise.all(Array.from({ length: count }, () => freePorts(3)));
  const contacts = ports.map((own, index) => ({ region: `region-${index + 1}`, urls: [`ws://127.0.0.1:${own[1]}`] }));
  const cluster = await Cluster.plan({
    link,
    ports,
    sizes: ports.map(() => 1),
    // The short TTL lets the changes of the voters follow each other quickly.
    settings: { timing: { globalLockTtlMsMax: 1_000 } },
    ofRegion: (name) => ({
      settings: { regions: name === hubName ? contacts.slice(1, founderCount) : contacts.slice(0, 1) },
    }),
  });
  onTestFinished(async () => {
    await cluster.stop();
    cluster.remove();
  });
  return cluster;
}

const nodeOf = (region: Region): RegionNode => region.nodes[0] as RegionNode;

/** Starts the spokes, and cuts all their links except the one to the hub. Call it before the hub can introduce them. */
async function startSpokes(cluster: Cluster, spokes: readonly Region[]): Promise<void> {
  for (const spoke of spokes) nodeOf(spoke).start();
  for (const spoke of spokes) {
    await spoke.ready();
    const others = cluster.others(spoke).map(({ name }) => name);
    await nodeOf(spoke).cutRegions(others.filter((name) => name !== hubName));
  }
}

/** Returns the relays through which `from` reaches each region that it cannot reach directly. */
async function detoursOf(from: Region): Promise<Record<string, readonly string[]>> {
  const regions = await (await from.client()).regions();
  return Object.fromEntries(regions.flatMap(({ region, indirect }) => (indirect ? [[region, indirect.via]] : [])));
}

describe.for(['direct', 'nats'] as const)('over the link %s', (link) => {
  // NATS needs a real nats-server.
  describe.skipIf(link === 'nats' && !hasNatsServer)(
    'spokes that reach only the hub (skipped without nats-server)',
    () => {
      test('agree with the hub on the initial voting regions, and serve calls that need a majority of regions', async () => {
        const cluster = await plan(link, { count: 3, founderCount: 3 });
        const [hub, left, right] = [cluster.region(0), cluster.region(1), cluster.region(2)];
        await startSpokes(cluster, [left, right]);
        nodeOf(hub).start();
        await formed(cluster, 3);

        for (const writer of cluster.regions) {
          expect(await (await writer.client()).set('key', writer.name, majority)).toMatchObject({ valid: true });
          expect(await (await left.client()).get('key', majority)).toMatchObject({ valid: true, value: writer.name });
        }
        expect(await detoursOf(left)).toEqual({ [right.name]: [hubName] });
      });

      test('become voters after region add, and majority writes succeed throughout', async () => {
        const cluster = await plan(link, { count: 5, founderCount: 2 });
        const [founders, spokes] = [cluster.regions.slice(0, 2), cluster.regions.slice(2)];
        for (const founder of founders) nodeOf(founder).start();
        await formed({ regions: founders }, 2);
        await startSpokes(cluster, spokes);

        const db = await cluster.region(1).client();
        const growing = new AbortController();
        const writeThroughout = async (): Promise<Set<boolean>> => {
          const outcomes = new Set<boolean>();
          for (; !growing.signal.aborted; await pause(writeIntervalMs))
            outcomes.add((await db.set('key', 'value', majority)).valid);
          return outcomes;
        };
        const grow = async (): Promise<void> => {
          for (const spoke of spokes) {
            const peer = link === 'nats' ? [] : ['--peer', nodeOf(spoke).peerUrl];
            const added = await skerry(nodeOf(cluster.region(0)).clientUrl, ['region', 'add', spoke.name, ...peer]);
            expect(added).toMatchObject({ code: 0 });
          }
          await formed(cluster, 5);
        };
        const [outcomes] = await Promise.all([writeThroughout(), grow().finally(() => growing.abort())]);
        expect([...outcomes]).toEqual([true]);

        // Three of the five voters now reach this region only through the hub.
        expect(await db.set('key', 'after', majority)).toMatchObject({ valid: true });
        expect(await (await cluster.region(4).client()).get('key', majority)).toMatchObject({
          valid: true,
          value: 'after',
        });
        expect(await detoursOf(cluster.region(1))).toEqual(
          Object.fromEntries(spokes.map(({ name }) => [name, [hubName]])),
        );
      });
    },
  );
});
