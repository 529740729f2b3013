import { expect, it } from 'vitest';
import { del, evict, hasRecord, healed, connectOnly, started } from '../../testing/evictions.ts';
import { isSplit, manyKeys } from '../../testing/splits.ts';
import { get, set, valueOf } from '../../testing/world.ts';

it.each([
  ['r1', 'one', { linkHasLog: true }],
  ['r2', 'one', {}],
  ['r1', 'each', { limits: { regionLogBytesMax: 1 } }],
  ['r2', 'each', { linkHasLog: true, nodes: [3, 3], lossPerMille: 100 }],
])(
  'I9, I11, I12: regions converge if %s splits during a network partition, and %s evicts the other (%j)',
  (splits, who, options) => {
    const world = started(2, options);
    world.run(2_000);
    // The first split needs a report from r1, unless r2 has evicted it.
    const count = splits === 'r2' && who === 'one' ? 4 : 2;
    world.ask('r1', { kind: 'splitPartitions', count: count / 2 });
    for (const key of manyKeys) world.ask('r2', set(key, 'old'));
    world.until(() => world.isConverged());
    connectOnly(world);
    evict(world, 'r1', 'r2');
    if (who === 'each') evict(world, 'r2', 'r1');
    for (const key of manyKeys) world.ask('r2', set(`${key}/before`, '1'));
    expect(world.ask(splits, { kind: 'splitPartitions', count })).toEqual({ kind: 'done' });
    for (const key of manyKeys) {
      world.ask('r1', del(key));
      for (const region of world.regions) world.ask(region, set(`${key}/${region}`, '1'));
    }
    world.until(() => manyKeys.every((key) => !hasRecord(world, 'r1', key)));
    world.heal();
    world.until(() => world.regions.every((region) => isSplit(world.world(region), count)), 30_000, 'both are split');
    healed(world);
    for (const key of manyKeys) {
      const values = ['', '/before', '/r1', '/r2'].map((end) => valueOf(world.ask('r2', get(key + end))));
      expect(values).toEqual([null, '1', '1', '1']);
    }
  },
);
