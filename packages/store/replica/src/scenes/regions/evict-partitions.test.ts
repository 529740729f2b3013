import type { RegionId } from '@skerry/base';
import { expect, it } from 'vitest';
import { evict } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';

it('a second eviction of a region takes effect in all partitions and regions, even if nothing was written since the region rejoined', () => {
  const world = new RegionsWorld({ nodes: [1, 1, 1], partitionCount: 2 });
  world.awaitLeaders();
  world.run(1_000);
  const isOut = (): boolean[] =>
    ['r2', 'r3'].flatMap((at) =>
      Array.from(
        world.world(at).core('n1').replicasForTests,
        ({ state }) => state.header.regions.get('r1' as RegionId)!.outSince !== null,
      ),
    );
  evict(world, 'r2', 'r1');
  world.run(500);
  world.until(() => isOut().every((one) => !one), 60_000, 'it is back');
  world.run(2_000);
  world.stopRegion('r1');
  evict(world, 'r2', 'r1');
  world.run(5_000);
  expect(isOut()).toEqual([true, true, true, true]);
});
