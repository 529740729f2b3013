import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { usesCausalMerge, causalMergeFeature } from '../../state/features.ts';
import { del, evict, hasRecord, header, healed, connectOnly, started } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { filled, goes, isSplit, split, stays } from '../../testing/splits.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';
import { handshakeFeatures } from '../../messages/announcement.ts';

/** A region stays on the legacy rule while its nodes announce only these features. */
const withoutCausalMerge = handshakeFeatures.filter((feature) => feature !== causalMergeFeature);

/** The rule of every replica on the running nodes. */
function rules(world: World): ('causal' | 'legacy')[] {
  return world.names
    .filter((name) => world.isUp(name))
    .flatMap((name) => world.replica(name).partitionsForTests)
    .map(({ state }) => (usesCausalMerge(state.header) ? 'causal' : 'legacy'));
}

const distinctRules = (world: World): string[] => [...new Set(rules(world))];

describe('a new cluster', () => {
  it('applies no write under the legacy merge rule, in any partition, although a node is down', () => {
    const world = new World({ partitionCount: 4 });
    world.crash('n3');
    const calls = Array.from({ length: 20 }, (_, i) => world.call('n1', set(`k${i}`, 'v'), { client: `c${i}` }));
    world.until(() => {
      for (const { state } of world.replica('n1').partitionsForTests)
        if (state.header.origin !== 0) expect(usesCausalMerge(state.header)).toBe(true);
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
  function legacyRegion(): { world: World; upgrade: (name: string) => void } {
    const upgraded = new Set<string>();
    const world = new World({
      partitionCount: 2,
      featuresOf: (name) => (upgraded.has(name) ? handshakeFeatures : withoutCausalMerge),
    });
    world.awaitLeader();
    for (const key of [stays, goes]) world.settle(world.call('n1', set(key, 'x')));
    const upgrade = (name: string): void => {
      world.crash(name);
      upgraded.add(name);
      world.start(name);
      world.run(3_000);
    };
    return { world, upgrade };
  }

  it('switches to causal-context merge without an eviction once its last node is upgraded', () => {
    const { world, upgrade } = legacyRegion();
    upgrade('n1');
    expect(distinctRules(world)).toEqual(['legacy']);
    for (const name of ['n2', 'n3']) upgrade(name);
    expect([distinctRules(world), valueOf(world.settle(world.call('n1', get(stays))))]).toEqual([['causal'], 'x']);
  });

  it('switches in one region without waiting for another region, and the two still converge', () => {
    const world = started(2, {
      nodes: [2, 2],
      featuresOf: (region) => (region === regionId('r2') ? withoutCausalMerge : handshakeFeatures),
    });
    expect(world.regions.map((region) => usesCausalMerge(header(world, region)))).toEqual([true, false]);
    world.ask('r1', del('by-r2'));
    world.ask('r2', del('by-r1'));
    const isCollected = (region: string): boolean => ['by-r1', 'by-r2'].every((key) => !hasRecord(world, region, key));
    world.until(() => world.regions.every(isCollected), 10_000, 'the tombstones are collected');
  });
});
