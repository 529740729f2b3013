import { nodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { World } from '../testing/world.ts';

/** A region of four nodes in which the disk of the follower `behind` is stalled. `gone` is another follower. */
function worldWithoutOneDisk(): { world: World; behind: string; gone: string } {
  const world = new World({ nodeCount: 4 });
  const leader = world.awaitLeader();
  world.run(1_000);
  const [behind = '', gone = ''] = world.names.filter((name) => name !== leader);
  world.hangDisk(behind, true);
  return { world, behind, gone };
}

describe('a membership change', () => {
  it('is reported as in progress, and not acknowledged, until the node has stored its final entry', () => {
    const { world, behind, gone } = worldWithoutOneDisk();
    const call = world.call(behind, { kind: 'changeMembers', add: [], remove: [nodeId(gone)] });
    const voters = (): readonly string[] => world.core(behind).status.node().partitions[0]?.voters ?? [];
    world.until(() => !voters().includes(gone), 10_000, 'the node is gone');
    world.run(500);
    expect(world.core(behind).replicasForTests[0]?.config.votersOutgoing).toEqual([]);
    expect(world.core(behind).status.metrics()).toMatchObject({ joint_configurations: 1 });
    expect(call.answer).toBeUndefined();
    world.hangDisk(behind, false);
    expect(world.settle(call)).toEqual({ kind: 'done' });
    expect(world.core(behind).status.metrics()).toMatchObject({ joint_configurations: 0 });
  });

  it('is durable without a later write, so that restarted nodes elect a leader without the removed members', () => {
    const world = new World({ nodeCount: 4 });
    const leader = world.awaitLeader();
    world.run(1_000);
    const gone = world.names.filter((name) => name !== leader).slice(0, 2);
    const left = world.names.filter((name) => !gone.includes(name));
    expect(
      world.settle(world.call(leader, { kind: 'changeMembers', add: [], remove: gone.map((name) => nodeId(name)) })),
    ).toEqual({ kind: 'done' });
    world.until(
      () => left.every((name) => world.core(name).status.metrics()['joint_configurations'] === 0),
      1_000,
      'nothing is under way',
    );
    for (const name of world.names) world.crash(name);
    for (const name of left) world.start(name);
    expect(left).toContain(world.awaitLeader());
  });
});
