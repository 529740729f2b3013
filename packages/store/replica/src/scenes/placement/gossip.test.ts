import { describe, expect, it } from 'vitest';
import { k1, region } from '../../testing/spanning.ts';
import { get, set, valueOf, type World } from '../../testing/world.ts';

const partition = 1;
const isHere = (world: World, name: string): boolean => world.core(name).replicasForTests[partition]!.hasState;

function placed(): World {
  const world = region({ nodeCount: 7, replication: 3, timing: { replaceAfterMs: 3_000 } });
  world.until(() => world.names.filter((name) => isHere(world, name)).length === 3, 60_000);
  // Wait until leadership has settled.
  world.run(12_000);
  return world;
}

describe('gossip', () => {
  it('informs every node within 2 s of an unresponsive node whose connections stay open, and then of its recovery', () => {
    const world = placed();
    const others = world.names.filter((name) => name !== 'n4');
    const told = (count: number) => (): boolean =>
      others.every((name) => world.core(name).status.metrics()['members_dead'] === count);
    world.passes = (from, to) => from !== 'n4' && to !== 'n4';
    world.until(told(1), 2_000, 'the news');
    for (const name of others) expect(world.core(name).status.node().peers).not.toContain('n4');
    world.passes = () => true;
    world.until(told(0), 2_000, 'that it is back');
  });

  it('lets a node keep its replicas if only the leader of partition 0 cannot reach it', () => {
    const world = placed();
    const first = world.awaitLeader(0);
    const holder = world.names.find((name) => name !== first && isHere(world, name))!;
    // Without these reports the leader stays, as it does if no node is better connected.
    world.passes = (_, __, { kind }) => kind !== 'unreached';
    world.cut(first, holder);
    world.run(8_000);
    expect(world.leader(0)).toBe(first);
    expect(
      world
        .core(first)
        .replicasForTests[0]!.state.placement.table()!
        .holders.get(partition as never),
    ).toContain(holder);
  });

  it("announces a partition's leader to a node that cannot reach that leader", () => {
    const world = placed();
    world.settle(world.call('n1', set(k1, 'there')));
    const asked = world.names.find((name) => !isHere(world, name))!;
    const leader = world.awaitLeader(partition);
    const next = world.names.find((name) => name !== leader && isHere(world, name))!;
    world.cut(asked, next);
    world.settle(world.call(leader, { kind: 'transferLeadership', partition, to: next }));
    world.until(() => world.core(asked).status.node().partitions[partition]!.leader === next, 2_000, 'the news');
    expect(valueOf(world.settle(world.call(asked, get(k1))))).toBe('there');
  });

  it('is not used if every node hosts every partition', () => {
    const world = region({ replication: 3 });
    const kinds = new Set<string>();
    world.passes = (_, __, { kind }) => kinds.add(kind).size > 0;
    world.run(5_000);
    expect([...kinds]).not.toContain('gossip');
  });
});
