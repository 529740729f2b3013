import { describe, expect, it } from 'vitest';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { k1, k2, partitionCount, put, txn } from '../../testing/spanning.ts';
import { get, valueOf } from '../../testing/world.ts';

describe('a full region that holds back a part of a transaction', () => {
  it('drops the log entries that all regions have, and applies the transaction once it has space', () => {
    const world = new RegionsWorld({ partitionCount, nodes: [1, 1, 1] });
    world.awaitLeaders();
    world.run(2_500);
    const { state } = world.world('r2').core('n1').replicasForTests[1]!;
    const logBytes = (): number => [...state.header.origins.values()].reduce((sum, { bytes }) => sum + bytes, 0);

    // The part of k2 does not reach r2, and r3 receives nothing.
    world.passes = (_, to, { kind }, partition) => kind !== 'entries' || (to === 'r2' && partition !== 2);
    world.settle(world.call('r1', txn([put(k1, 'new'), put(k2, 'new')])));
    world.run(300);
    world.world('r2').setStorageFull('n1', true, { isStalled: false });
    world.run(1_500);
    expect(logBytes()).toBeGreaterThan(0);

    world.passes = (_, to, { kind }) => kind !== 'entries' || to !== 'r2';
    world.run(3_000);
    expect(state.regions.arrivals.isEmpty).toBe(false);
    expect(logBytes()).toBe(0);

    world.passes = () => true;
    world.world('r2').setStorageFull('n1', false);
    world.run(3_000);
    expect([k1, k2].map((key) => valueOf(world.settle(world.call('r2', get(key)))))).toEqual(['new', 'new']);
  });
});
