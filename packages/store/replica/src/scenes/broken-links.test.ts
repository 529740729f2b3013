import { nodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { k0, k1, put, read, region, txn, valuesOf } from '../testing/spanning.ts';
import { get, valueOf, type World, type WorldOptions } from '../testing/world.ts';

/** n1 leads partition 0, n2 leads partition 1, and the link between them is cut. */
function cutBetweenLeaders(options: WorldOptions = {}): World {
  const world = region(options);
  for (const [partition, to] of ['n1', 'n2', 'n3'].entries())
    world.settle(world.call('n3', { kind: 'transferLeadership', partition, to: nodeId(to) }));
  world.run(500);
  world.cut('n1', 'n2');
  return world;
}

const both = txn([put(k0, 'x'), put(k1, 'x')]);

describe('with a broken link between two leaders (I15)', () => {
  it.each(['n1', 'n2', 'n3'])('a transaction over their partitions completes through %s', (name) => {
    const world = cutBetweenLeaders();
    expect(world.settle(world.call(name, both))).toMatchObject({ outcome: 'applied' });
    for (const reader of world.names) expect(valueOf(world.settle(world.call(reader, get(k1))))).toBe('x');
  });

  it('a transaction is relayed if no node reaches all others', () => {
    const world = cutBetweenLeaders({ nodeCount: 6 });
    world.cut('n3', 'n4');
    world.cut('n5', 'n6');
    expect(world.settle(world.call('n3', both), 500)).toMatchObject({ outcome: 'applied' });
    expect(valuesOf(world.settle(world.call('n3', read(k0, k1)), 500))).toEqual(['x', 'x']);
    world.run(4_000);
    expect([world.leader(0), world.leader(1)]).toEqual(['n1', 'n2']);
  });

  it('leadership moves once, and balancing does not move it back', () => {
    const world = cutBetweenLeaders({ replication: 3 });
    const terms = (): number[] =>
      world
        .core('n3')
        .status.node()
        .partitions.map(({ term }) => term);
    world.until(() => world.leader(0) === 'n3' && world.leader(1) === 'n3');
    const before = terms();
    world.run(7_000);
    expect(terms()).toEqual(before);
  });
});
