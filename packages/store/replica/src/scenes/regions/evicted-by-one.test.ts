import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { defaultLimits } from '../../node/core-api.ts';
import { hasRecord, connectOnly } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const timing = { tombstoneKeepMs: 100 };
const del = (key: string): Operation => ({ kind: 'delete', key, consistent: true });

describe('a region that one region evicted while others still replicated from it', () => {
  it('does not restore a deleted and collected key through those regions (I11)', () => {
    const world = regionsWithKey();
    connectOnly(world);
    world.ask('r3', set('k', 'older'));
    world.run(50);
    world.ask('r1', del('k'));
    world.heal();
    world.cut('r3', 'r1');
    world.cut('r3', 'r2');
    world.until(() => valueOf(world.ask('r2', get('k'))) === null, 10_000, 'the delete arrives');
    world.run(5_000);
    // r1 is isolated and evicts r3, which has reconnected to r2.
    world.heal();
    world.cut('r1', 'r2');
    world.cut('r1', 'r3');
    world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! });
    world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'collection at r1');
    world.run(5_000);
    world.heal();
    world.until(() => world.isConverged(), 60_000, 'convergence');
    world.run(5_000);
    for (const region of world.regions) expect(valueOf(world.ask(region, get('k')))).toBeNull();
    expect(world.isConverged()).toBe(true);
  });

  it('keeps the writes that they replicated, even if those are older than a collected tombstone (I12)', () => {
    const world = regionsWithKey();
    connectOnly(world);
    world.ask('r3', set('theirs', 'kept'));
    world.run(50);
    world.ask('r1', del('k'));
    world.heal();
    world.cut('r3', 'r1');
    world.cut('r3', 'r2');
    world.run(5_000);
    world.heal();
    world.cut('r1', 'r2');
    world.cut('r1', 'r3');
    world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! });
    world.until(
      () => !hasRecord(world, 'r1', 'k') && valueOf(world.ask('r2', get('theirs'))) === 'kept',
      30_000,
      'collection at r1, and the way to r2',
    );
    world.heal();
    world.until(() => world.isConverged(), 60_000, 'convergence');
    for (const region of world.regions) expect(valueOf(world.ask(region, get('theirs')))).toBe('kept');
  });
});

describe('an evicted region that first rejoins only one other region', () => {
  it('keeps the tombstones it was given until every region has applied them (I11)', () => {
    const world = regionsWithKey();
    connectOnly(world);
    world.ask('r2', set('k', 'older'));
    world.run(50);
    world.ask('r1', del('k'));
    backToFirst(world);
    world.until(() => valueOf(world.ask('r3', get('k'))) === null, 10_000, 'the delete arrives');
    world.run(10_000);
    expect(hasRecord(world, 'r3', 'k')).toBe(true);
    world.heal();
    world.until(() => world.regions.every((region) => !hasRecord(world, region, 'k')), 30_000, 'collection');
    world.run(5_000);
    for (const region of world.regions) expect(valueOf(world.ask(region, get('k')))).toBeNull();
  });

  it('delays tombstone collection during its state exchange, so that it misses no delete (I11, seed 85400608)', () => {
    const world = new RegionsWorld({ nodes: [1, 1], timing, limits: { ...defaultLimits, regionLogBytesMax: 400 } });
    world.awaitLeaders();
    world.run(1_000);
    world.ask('r1', set('k', '1'));
    world.until(() => world.isConverged());
    world.cut('r1', 'r2');
    world.ask('r1', { kind: 'evictRegion', region: world.regions[1]! });
    world.ask('r1', set('other', 'x'));
    world.run(1_000);
    // r2 receives the digests, in which `k` does not differ. Its anti-entropy run then stalls for a while.
    let isTold = false;
    world.passes = (_, __, { kind }) => {
      isTold ||= kind === 'digests';
      return kind !== 'keysAsk';
    };
    world.heal();
    world.until(() => isTold, 10_000, 'the sums are told');
    world.ask('r1', set('k', '2'));
    world.ask('r1', del('k'));
    // Write enough to trim the delete from r1's log, so that r2 cannot learn of it there either.
    for (let i = 0; i < 20; i++) world.ask('r1', set('other', 'x'.repeat(100)));
    world.run(3_000);
    expect(hasRecord(world, 'r1', 'k')).toBe(true);
    world.passes = () => true;
    world.until(() => world.isConverged() && !hasRecord(world, 'r1', 'k'), 60_000, 'convergence and collection');
    world.run(5_000);
    for (const region of world.regions) expect(valueOf(world.ask(region, get('k')))).toBeNull();
  });
});

describe('two regions that evicted each other', () => {
  it('resume replicating with each other', () => {
    const world = regionsWithKey();
    connectOnly(world);
    world.ask('r1', set('a', '1'));
    world.ask('r2', set('b', '1'));
    world.ask('r1', { kind: 'evictRegion', region: world.regions[1]! });
    world.ask('r2', { kind: 'evictRegion', region: world.regions[0]! });
    world.heal();
    world.until(() => world.isConverged(), 60_000, 'convergence');
    world.run(3_000);
    for (const region of world.regions) {
      expect(valueOf(world.ask(region, get('a')))).toBe('1');
      expect(valueOf(world.ask(region, get('b')))).toBe('1');
    }
    world.cut('r1', 'r3');
    world.cut('r2', 'r3');
    world.ask('r1', set('c', '1'));
    world.until(() => valueOf(world.ask('r2', get('c'))) === '1', 20_000, 'what r1 writes arrives');
  });
});

function regionsWithKey(): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing });
  world.awaitLeaders();
  world.run(1_000);
  world.ask('r1', set('k', '1'));
  world.until(() => world.isConverged());
  return world;
}

/** r1 evicts r3 and readmits it, without any other region noticing. */
function backToFirst(world: RegionsWorld): void {
  connectOnly(world);
  world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! });
  world.run(1_000);
  world.heal();
  world.cut('r1', 'r2');
  world.cut('r2', 'r3');
}
