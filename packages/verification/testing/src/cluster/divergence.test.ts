import { assertPresent, nodeId } from '@skerry/base';
import { connectWith, type Client } from '@skerry/client';
import type { NodeCore } from '@skerry/replica';
import { describe, expect, it } from 'vitest';
import { plantBug } from '../machines/planted-bug.ts';
import { urlsOf } from '../machines/settings.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const wrongLimit = { kind: 'wrongBytes', key: 'limit', value: '5000', stored: '4000' } as const;

function coreOf(cluster: VirtualCluster, node: string): NodeCore {
  const machine = cluster.regions.flatMap(({ machines }) => machines.get(nodeId(node)) ?? [])[0];
  return assertPresent(machine?.core, 'a running node');
}

function stoppedIn(cluster: VirtualCluster, region: string): string[] {
  return cluster.nodes(region).filter((node) => coreOf(cluster, node).status.outOfService()[0]?.kind === 'diverged');
}

function leaderOf(cluster: VirtualCluster): string {
  return assertPresent(coreOf(cluster, 'eu-1').status.node().partitions[0]?.leader, 'a leader');
}

function connectTo(cluster: VirtualCluster, node: string): Promise<Client> {
  return cluster.finish(connectWith(cluster.host('eu'), { endpoints: [urlsOf(nodeId(node)).clientUrl] }));
}

describe('I36: a replica that stores other bytes', () => {
  it.each(['follower', 'leader'])(
    'stops as the %s of an idle region, and stays stopped after a restart',
    async (role) => {
      const cluster = await startVirtualCluster({ regions: { eu: 3 } });
      const leader = leaderOf(cluster);
      const wrong = cluster.nodes('eu').find((node) => (node === leader) === (role === 'leader')) as string;
      const bug = plantBug(cluster, { ...wrongLimit, on: [wrong] });
      const client = await connectTo(cluster, wrong);
      const read = async (): Promise<unknown[]> => [
        (await cluster.finish(client.get('limit'))).value,
        (await cluster.finish(client.get('limit', { consistent: false }))).value,
      ];
      await cluster.finish(client.set('limit', '5000'));
      expect(await read()).toEqual(['4000', '4000']);

      await cluster.advance(12_000);
      expect(stoppedIn(cluster, 'eu')).toEqual([wrong]);
      expect(leaderOf(cluster)).not.toBe(wrong);
      expect(await read()).toEqual(['5000', '5000']);
      expect(coreOf(cluster, leaderOf(cluster)).status.mismatches()).toMatchObject([
        { kind: 'replicas', peers: [wrong], diverged: [wrong] },
      ]);

      bug.correct();
      await cluster.restart(wrong);
      expect(stoppedIn(cluster, 'eu')).toEqual([wrong]);
      expect(await read()).toEqual(['5000', '5000']);

      // The stopped replica keeps its vote.
      cluster.stop(leaderOf(cluster));
      await cluster.finish(client.set('next', '1'));
      expect((await cluster.finish(client.get('next'))).value).toBe('1');
    },
  );

  it('is found by the scrub if all nodes have restarted since the write', async () => {
    const cluster = await startVirtualCluster({ regions: { eu: 3 } });
    const bug = plantBug(cluster, { ...wrongLimit, on: ['eu-2'] });
    await cluster.finish((await cluster.connect()).set('limit', '5000'));
    await cluster.advance(500);
    expect(coreOf(cluster, 'eu-2').status.mismatchCount).toBe(0);
    bug.correct();
    await cluster.restart('eu');
    await cluster.advance(12_000);
    expect(stoppedIn(cluster, 'eu')).toEqual(['eu-2']);
  });

  it('is found under a steady load, although the value is overwritten at once', async () => {
    const cluster = await startVirtualCluster({ regions: { eu: 3 }, history: false });
    plantBug(cluster, { ...wrongLimit, on: ['eu-2'] });
    const client = await cluster.connect();
    await cluster.finish(client.set('limit', '5000'));
    for (let step = 0; step < 60; step++) {
      await cluster.finish(client.set('limit', `later ${step}`));
      await cluster.advance(250);
    }
    expect(stoppedIn(cluster, 'eu')).toEqual(['eu-2']);
  });

  it.each([
    { name: 'there is no majority against it', count: 2, wrong: ['eu-2'] },
    { name: 'a second replica differs too', count: 5, wrong: ['eu-2', 'eu-4'] },
  ])('only raises an alert if $name', async ({ count, wrong }) => {
    const cluster = await startVirtualCluster({ regions: { eu: count } });
    plantBug(cluster, { ...wrongLimit, on: wrong });
    await cluster.finish((await cluster.connect()).set('limit', '5000'));
    await cluster.advance(32_000);
    expect(stoppedIn(cluster, 'eu')).toEqual([]);
    const [mismatch] = coreOf(cluster, 'eu-1').status.mismatches();
    expect(mismatch?.kind === 'replicas' && mismatch.peers.toSorted()).toEqual(wrong);
  });

  it('does not stop while another replica has stopped', async () => {
    const cluster = await startVirtualCluster({ regions: { eu: 3 } });
    plantBug(cluster, { ...wrongLimit, on: ['eu-2'] });
    plantBug(cluster, { ...wrongLimit, key: 'other', on: ['eu-3'] });
    const client = await cluster.connect();
    await cluster.finish(client.set('limit', '5000'));
    await cluster.advance(12_000);
    await cluster.finish(client.set('other', '5000'));
    await cluster.advance(32_000);
    expect(stoppedIn(cluster, 'eu')).toEqual(['eu-2']);
    expect(coreOf(cluster, 'eu-1').status.mismatches()).toMatchObject([{ peers: expect.arrayContaining(['eu-3']) }]);
  });

  it('stays diverged, and serves no local read, if it then cannot apply an entry', async () => {
    const cluster = await startVirtualCluster({ regions: { eu: 3 } });
    plantBug(cluster, { ...wrongLimit, on: ['eu-2'] });
    plantBug(cluster, { kind: 'throw', key: 'poison', on: ['eu-2'] });
    const client = await connectTo(cluster, 'eu-1');
    await cluster.finish(client.set('limit', '5000'));
    await cluster.advance(12_000);
    await cluster.finish(client.set('poison', '1'));
    await cluster.advance(1_000);
    expect(stoppedIn(cluster, 'eu')).toEqual(['eu-2']);
    const local = await connectTo(cluster, 'eu-2');
    expect((await cluster.finish(local.get('limit', { consistent: false }))).value).toBe('5000');
  });
});

it('I36: a write with other bytes in another region raises an alert in both, until the key is written again', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 } });
  plantBug(cluster, { ...wrongLimit, on: ['us'] });
  const client = await cluster.connect('eu');
  const alerts = (): unknown[] => ['eu-1', 'us-1'].flatMap((node) => coreOf(cluster, node).status.mismatches());
  await cluster.finish(client.set('limit', '5000'));
  await cluster.advance(5_000);
  expect(alerts()).toEqual([
    { kind: 'regions', partition: 0, regions: ['us'] },
    { kind: 'regions', partition: 0, regions: ['eu'] },
  ]);
  expect(stoppedIn(cluster, 'us')).toEqual([]);

  await cluster.finish(client.set('limit', '6000'));
  await cluster.advance(5_000);
  expect(alerts()).toEqual([]);
});
