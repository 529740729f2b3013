import { nodeId, replicaId } from '@skerry/base';
import { expect, it } from 'vitest';
import { World } from '../testing/world.ts';

/**
 * Found by the simulator, seeds 3, 11, 27 and 34: the empty replacement node got the old node's heartbeats, and could
 * have voted in its place.
 */
it('the new incarnation of a replaced member is published only after the old one has left the Raft group', () => {
  const world = new World({ partitionCount: 2 });
  world.awaitLeader();
  world.run(1_000);
  world.crash('n3');
  world.wipe('n3');
  world.awaitLeader();
  const leader = world.awaitLeader(1);
  const core = world.core(leader);
  const seen: { readonly told: number | null; readonly isMember: boolean }[] = [];
  const flush = core.flush.bind(core);
  core.flush = (now) => {
    const effects = flush(now);
    const entry = effects?.directory?.find(({ node }) => node === 'n3');
    if (entry !== undefined)
      seen.push({
        told: entry.replica,
        isMember: core.status.node().partitions.some(({ voters }) => voters.includes(nodeId('n3'))),
      });
    return effects;
  };
  const spec = {
    node: nodeId('n3'),
    peerUrl: '',
    clientUrl: '',
    adminUrl: '',
    learner: false,
    replica: replicaId(103),
  };
  expect(world.settle(world.call(leader, { kind: 'changeMembers', add: [spec], remove: [] }))).toMatchObject({
    kind: 'done',
  });
  world.until(() => seen.some(({ told }) => told === 103), 10_000, 'the new incarnation in the directory');
  const first = seen.findIndex(({ told }) => told === 103);
  expect(seen.slice(0, first).some(({ told, isMember }) => told === 3 && isMember)).toBe(true);
  expect(seen[first]).toMatchObject({ isMember: false });
});
