import type { RegionStatus } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { evict } from '../../testing/evictions.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

function started(options: RegionsOptions): RegionsWorld {
  const world = new RegionsWorld(options);
  world.awaitLeaders();
  world.run(3_000);
  return world;
}

/** The status of r2, as a node of r1 reports it. */
const seenBy = (world: RegionsWorld, node = 'n1'): RegionStatus => world.world('r1').core(node).status.regions()[1]!;

describe('the writes that another region has not confirmed', () => {
  it.each([
    ['every node hosts every partition', { nodes: [3, 1], partitionCount: 2 }],
    ['partitions are placed', { nodes: [3, 1], partitionCount: 4, replication: 1 }],
  ])(
    'are counted exactly during a 30 s network partition, with an age that is right within 1 s, where %s',
    (_, options) => {
      const world = started(options);
      world.ask('r1', set('confirmed', '1'));
      world.run(3_000);
      expect(seenBy(world).unconfirmed).toEqual({ writes: 0, oldestMs: 0 });
      world.cut('r1', 'r2');
      world.run(2_000);
      const firstMs = world.nowMs;
      for (let written = 0; world.nowMs - firstMs < 30_000;) {
        for (let i = 0; i < 3; i++) world.ask('r1', set(`k${written++}`, '1'));
        world.run(1_500);
        for (const node of world.world('r1').names) {
          const { writes, oldestMs } = seenBy(world, node).unconfirmed!;
          expect(writes).toBe(written);
          expect(Math.abs(oldestMs! - (world.nowMs - firstMs))).toBeLessThan(1_000);
        }
      }
      world.heal();
      world.until(() => seenBy(world).unconfirmed?.writes === 0);
      expect(seenBy(world).unconfirmed?.oldestMs).toBe(0);
    },
  );

  it('keep their age across a restart', () => {
    const world = started({ nodes: [1, 1] });
    world.cut('r1', 'r2');
    const firstMs = world.nowMs;
    world.ask('r1', set('k', '1'));
    world.run(3_000);
    world.stopRegion('r1');
    world.startRegion('r1');
    world.run(2_000);
    expect(seenBy(world).unconfirmed?.writes).toBe(1);
    expect(Math.abs(seenBy(world).unconfirmed!.oldestMs! - (world.nowMs - firstMs))).toBeLessThan(1_000);
  });

  it('are reported as unknown by a node without a leader, and for an evicted region', () => {
    const world = started({ nodes: [3, 1] });
    world.cut('r1', 'r2');
    world.world('r1').isolate('n3');
    world.run(2_000);
    expect(seenBy(world, 'n3').unconfirmed).toEqual({ writes: null, oldestMs: null });
    evict(world, 'r1', 'r2');
    expect(seenBy(world).unconfirmed).toEqual({ writes: null, oldestMs: null });
  });
});

describe("another region's clock offset", () => {
  it("is not distorted by link delay or by a pause, and is updated when that region's clock is changed", () => {
    const world = started({ nodes: [2, 1], frameDelayMs: 200 });
    const errors = (offsetMs: number): number[] =>
      ['n1', 'n2'].map((node) => Math.abs((seenBy(world, node).clockOffsetMs ?? Number.NaN) - offsetMs));
    expect(Math.max(...errors(0))).toBeLessThan(20);
    world.world('r2').pause('n1');
    world.run(4_000);
    world.world('r2').resume('n1');
    for (let i = 0; i < 20; i++) {
      world.run(100);
      expect(Math.max(...errors(0))).toBeLessThan(20);
    }
    world.world('r2').setClock('n1', -5_000);
    world.run(2_500);
    expect(Math.max(...errors(-5_000))).toBeLessThan(20);
  });
});
