/* The advice of docs/bad-writes.md on rebuilding a node that has halted or stores a wrong value. */
import { nodeId, replicaId } from '@skerry/base';
import type { ClientRequest } from '@skerry/replica';
import { plantBug, type VirtualCluster } from '@skerry/testing/internal';
import { expect, test } from 'vitest';
import { connectTo, coreOf, machineOf, start } from './page.ts';

async function operate(cluster: VirtualCluster, node: string, operation: ClientRequest['operation']): Promise<void> {
  const { answer } = machineOf(cluster, node).node!.requests.ask({ operation, timeoutMs: 10_000 }, null);
  expect(await cluster.finish(answer)).toMatchObject({ kind: 'done' });
}

/** Does what `--rebuild --via` does, with eu-1 as the sound node. */
async function rebuild(cluster: VirtualCluster, node: string): Promise<void> {
  cluster.stop(node);
  const machine = machineOf(cluster, node);
  machine.wipe();
  cluster.regions[0]!.start(machine);
  await cluster.advance(3_000);
  const urls = { peerUrl: `ws://${node}/peer`, clientUrl: `ws://${node}/client`, adminUrl: `http://${node}/admin` };
  const member = { node: machine.name, ...urls, learner: false, replica: replicaId(machine.replicaNumber) };
  await operate(cluster, 'eu-1', { kind: 'changeMembers', add: [member], remove: [] });
  await cluster.advance(3_000);
}

async function storedOn(cluster: VirtualCluster, node: string): Promise<string | null> {
  return (await cluster.finish((await connectTo(cluster, node)).get('limit', { consistent: false }))).value;
}

// With only two wrong nodes, the second one stops by itself as soon as the first is rebuilt.
test.for([
  ['repairs it if each wrong leader was stopped first', true, '5000'],
  ['copies the wrong value if another of them leads', false, '4000'],
] as const)('rebuilding one of three wrong nodes %s', async ([, stopsLeader, value]) => {
  const { cluster, eu } = await start({ regions: { eu: 7, us: 1, ap: 1 } });
  const wrong = ['eu-5', 'eu-6', 'eu-7'];
  const bug = plantBug(cluster, { kind: 'wrongBytes', key: 'limit', value: '5000', stored: '4000', on: wrong });
  await operate(cluster, 'eu-1', { kind: 'transferLeadership', partition: 0, to: nodeId('eu-7') });
  await eu.set('limit', '5000');
  await cluster.advance(12_000);
  bug.correct();

  const leader = (): string => coreOf(cluster, 'eu-1').status.node().partitions[0]!.leader!;
  expect(leader()).toBe('eu-7');
  if (stopsLeader)
    while (wrong.includes(leader())) {
      cluster.stop(leader());
      await cluster.advance(3_000);
    }
  await rebuild(cluster, 'eu-5');
  expect(await storedOn(cluster, 'eu-5')).toBe(value);
});

test('a halted minority that is rebuilt serves the write, although it still has the bug', async () => {
  const { cluster, eu } = await start({ regions: { eu: 3, us: 1, ap: 1 } });
  plantBug(cluster, { kind: 'throw', key: 'limit', on: ['eu-3'] });
  await cluster.finish(eu.set('limit', 'poison'));
  await cluster.advance(1_000);
  expect(coreOf(cluster, 'eu-3').status.outOfService()).toMatchObject([{ kind: 'halted' }]);
  await rebuild(cluster, 'eu-3');
  expect(coreOf(cluster, 'eu-3').status.outOfService()).toEqual([]);
  expect(await storedOn(cluster, 'eu-3')).toBe('poison');
});
