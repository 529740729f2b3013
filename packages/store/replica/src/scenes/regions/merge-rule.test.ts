import { describe, expect, it } from 'vitest';
import { usesLegacyMerge } from '../../state/legacy/merge-rule.ts';
import { del, evict, hasRecord, healed, connectOnly, started } from '../../testing/evictions.ts';
import { markAsLegacy } from '../../testing/older-data.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { filled, isSplit, split } from '../../testing/splits.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';

/** The rule of every replica on the running nodes. */
function rules(world: World): ('causal' | 'legacy')[] {
  return world.names
    .filter((name) => world.isUp(name))
    .flatMap((name) => world.core(name).replicasForTests)
    .map(({ state }) => (usesLegacyMerge(state.header) ? 'legacy' : 'causal'));
}

describe('a new cluster', () => {
  it('applies no write under the legacy merge rule, in any partition, although a node is down', () => {
    const world = new World({ partitionCount: 4 });
    world.crash('n3');
    const calls = Array.from({ length: 20 }, (_, i) => world.call('n1', set(`k${i}`, 'v'), { client: `c${i}` }));
    world.until(() => {
      for (const { state } of world.core('n1').replicasForTests)
        if (state.header.origin !== 0) expect(usesLegacyMerge(state.header)).toBe(false);
      return calls.every(({ answer }) => answer !== undefined);
    });
    world.run(500);
    expect(rules(world)).toEqual(Array.from({ length: 8 }, () => 'causal'));
  });

  it('uses causal-context merge in both halves of a split partition', () => {
    const world = filled();
    split(world, 2);
    world.until(() => isSplit(world, 2), 30_000);
    expect(rules(world)).toEqual(Array.from({ length: 6 }, () => 'causal'));
  });

  it('I11: evicts a region and lets it rejoin while a node of each region is down', () => {
    const world = new RegionsWorld({ nodes: [3, 3], timing: { tombstoneKeepMs: 100 } });
    for (const region of world.regions) world.world(region).crash('n3');
    world.awaitLeaders();
    world.ask('r2', set('deleted', 'x'));
    world.until(() => hasRecord(world, 'r1', 'deleted'));
    connectOnly(world);
    evict(world, 'r1', 'r2');
    world.ask('r2', set('kept', 'y'));
    world.ask('r1', del('deleted'));
    world.until(() => !hasRecord(world, 'r1', 'deleted'), 30_000, 'the tombstone is collected');
    healed(world);
    for (const region of world.regions)
      expect(['deleted', 'kept'].map((key) => valueOf(world.ask(region, get(key))))).toEqual([null, 'y']);
  });
});

describe('a cluster whose data was written under the legacy merge rule', () => {
  it.each([false, true])(
    'exchanges nothing with other regions before the switch (link with a log: %s)',
    (linkHasLog) => {
      const world = started(2, { linkHasLog });
      const release = markAsLegacy(world.world('r2'));
      const sentByR2: string[] = [];
      world.passes = (from, _to, { kind }) => {
        if (from === 'r2') sentByR2.push(kind);
        return true;
      };
      for (const region of world.regions) world.ask(region, set(`new-in-${region}`, '1'));
      const reads = world.regions.map((region) =>
        world.world(region).call('n1', get('by-r1'), { regions: 'all', timeoutMs: 1_000 }),
      );
      world.run(3_000);
      expect(reads.map(({ answer }) => answer)).toMatchObject([{ timeout: true }, { timeout: true }]);
      expect(sentByR2).toEqual([]);
      expect([hasRecord(world, 'r1', 'new-in-r2'), hasRecord(world, 'r2', 'new-in-r1')]).toEqual([false, false]);

      release();
      world.ask('r1', del('by-r2'));
      healed(world);
      expect([hasRecord(world, 'r1', 'new-in-r2'), hasRecord(world, 'r2', 'new-in-r1')]).toEqual([true, true]);
      world.until(() => !hasRecord(world, 'r2', 'by-r2'), 10_000, 'the tombstone is collected');
    },
  );
});
