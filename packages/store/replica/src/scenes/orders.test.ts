import { nodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import { World } from '../testing/world.ts';

function leadersAt(world: World, name: string): readonly (string | null)[] {
  return world
    .core(name)
    .status.node()
    .partitions.map(({ leader }) => leader);
}

it.each(['n1', 'n2', 'n3'])(
  'a leadership transfer moves all partitions to the named node when it is requested at %s',
  (asked) => {
    const world = new World({ partitionCount: 3 });
    world.until(() => leadersAt(world, asked).every((leader) => leader !== null));
    for (const to of ['n1', 'n2']) {
      const answer = world.settle(world.call(asked, { kind: 'transferLeadership', partition: null, to: nodeId(to) }));
      expect(answer).toEqual({ kind: 'done' });
      expect(leadersAt(world, asked)).toEqual([to, to, to]);
    }
  },
);

it('a follower also refuses to transfer leadership to an unknown member', () => {
  const world = new World({});
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader)!;
  const answer = world.settle(world.call(follower, { kind: 'transferLeadership', partition: null, to: nodeId('n9') }));
  expect(answer).toMatchObject({ kind: 'error', code: 'MEMBER_UNKNOWN' });
});

it('a lagging node does not report MEMBER_UNKNOWN for a member that it has not heard of yet', () => {
  const world = new World({});
  const leader = world.awaitLeader();
  const lagging = world.names.find((name) => name !== leader)!;
  world.run(500);
  world.passes = (_from, to) => to !== lagging;
  const n4 = { node: nodeId('n4'), replica: null, learner: true, peerUrl: '', clientUrl: '', adminUrl: '' };
  expect(world.settle(world.call(leader, { kind: 'changeMembers', add: [n4], remove: [] }))).toEqual({ kind: 'done' });
  // A client that retries a removal would interpret an "unknown member" error as success.
  const call = world.call(lagging, { kind: 'changeMembers', add: [], remove: [n4.node] });
  world.run(100);
  expect(call.answer).toBeUndefined();
  world.passes = () => true;
  expect(world.settle(call)).toEqual({ kind: 'done' });
  const again = world.call(lagging, { kind: 'changeMembers', add: [], remove: [n4.node] });
  expect(world.settle(again)).toMatchObject({ kind: 'error', code: 'MEMBER_UNKNOWN' });
});

it('a founder that crashed before it stored a member list learns that it was removed', () => {
  const world = new World({});
  const [removed] = world.names;
  world.isolate(removed!);
  world.run(100);
  world.crash(removed!);
  world.heal();
  const leader = world.awaitLeader();
  world.run(500);
  expect(world.settle(world.call(leader, { kind: 'changeMembers', add: [], remove: [removed!] }))).toEqual({
    kind: 'done',
  });
  world.start(removed!);
  expect(world.core(removed!).status.isRemoved).toBe(false);
  world.until(() => world.core(removed!).status.isRemoved);
});
