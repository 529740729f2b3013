import { expect, it } from 'vitest';
import { k1 } from '../../testing/spanning.ts';
import { get, set, valueOf, World, type WorldOptions } from '../../testing/world.ts';

const partitionCount = 9;
const zones: Readonly<Record<string, string>> = { n1: 'a', n2: 'a', n3: 'b', n4: 'b', n5: 'c', n6: 'c' };

function started(options: WorldOptions): World {
  const world = new World({ nodeCount: 6, partitionCount, replication: 3, ...options });
  for (let partition = 0; partition < partitionCount; partition++) world.awaitLeader(partition);
  return world;
}

function copiesOf(world: World, name: string): number | undefined {
  return world.core(name).replicasForTests[0]!.state.placement.table()?.copies;
}

/** Waits until placement has settled, and returns the nodes that host each partition except partition 0. */
function holders(world: World, copies = copiesOf(world, 'n1')): string[][] {
  const found = (): string[][] =>
    Array.from({ length: partitionCount - 1 }, (_, i) =>
      world.names.filter((name) => world.core(name).replicasForTests[i + 1]!.hasState),
    );
  let before = '';
  let sinceMs = 0;
  world.until(
    () => {
      if (world.nowMs % 20 !== 0) return false;
      const now = JSON.stringify(found());
      sinceMs = now === before ? sinceMs + 20 : 0;
      before = now;
      return sinceMs > 2_000 && found().every((names) => names.length === copies);
    },
    120_000,
    'partitions that stay where they are',
  );
  return found();
}

it('placement puts the replicas of a partition in different zones', () => {
  const world = started({ traitsOf: (name) => ({ zone: zones[name] ?? '' }) });
  for (const names of holders(world)) expect(names.map((name) => zones[name]).sort()).toEqual(['a', 'b', 'c']);
  expect(world.settle(world.call('n1', set(k1, 'x')))).toMatchObject({ outcome: 'applied' });
});

it('placement gives more replicas to a member with a higher weight', () => {
  const world = started({ traitsOf: (name) => ({ weight: name === 'n6' ? 3 : 1 }) });
  const placed = holders(world);
  const counts = world.names.map((name) => placed.filter((names) => names.includes(name)).length);
  expect(counts.at(-1)).toBeGreaterThan(1.4 * Math.max(...counts.slice(0, -1)));
});

it('the replication factor changes, up or down, once all members are configured with the new value', () => {
  let replication = 3;
  const world = started({ traitsOf: () => ({ replication }) });
  world.settle(world.call('n1', set(k1, 'x')));
  let before = holders(world)[0]!.length;
  for (replication of [5, 2]) {
    for (const name of world.names) {
      // All members but the last one have the new value by now.
      if (name === world.names.at(-1)) expect(holders(world)[0]).toHaveLength(before);
      world.crash(name);
      world.start(name);
      world.run(100);
    }
    world.until(() => world.names.every((name) => copiesOf(world, name) === replication), 60_000);
    for (const names of holders(world, replication)) expect(names).toHaveLength(replication);
    expect(valueOf(world.settle(world.call('n1', get(k1))))).toBe('x');
    before = replication;
  }
});
