import { describe, expect, it } from 'vitest';
import { nodeId } from '@skerry/base';
import { valueType } from '@skerry/crdt';
import { defaultTiming } from '../node/core-api.ts';
import { expiring } from '../testing/deadlines.ts';
import { connectOnly, del, evict, hasRecord } from '../testing/evictions.ts';
import {
  beginRead,
  beginWrite,
  finalValue,
  isolate,
  partitionOf,
  prefixes,
  readGlobally,
  readLocally,
  runToStep,
  startedWithHolder,
  writeGlobally,
} from '../testing/global.ts';
import { positionsOf, type RegionsWorld } from '../testing/regions-world.ts';
import { set, swap, valueOf } from '../testing/world.ts';

/** Every region has `a`, which only the clock of `fast` finds expired. */
function expiredOnlyIn(fast: string): RegionsWorld {
  const world = startedWithHolder(3);
  writeGlobally(world, 'r1', expiring(20_000, set('k', 'a')));
  world.until(() => world.isConverged());
  world.world(fast).setClock('n1', 30_000);
  world.run(200);
  expect(world.regions.filter((region) => readLocally(world, region) === null)).toEqual([fast]);
  return world;
}

/** r2 and r3 create the key at the same time. Returns the only winner. */
function race(world: RegionsWorld): string | null {
  const claims = ['r2', 'r3'].map((region) => beginWrite(world, region, swap('k', region, null)));
  const outcomes = claims.map((claim) => claim.settle());
  expect(outcomes.toSorted()).toEqual(['applied', 'refused']);
  return outcomes[0] === 'applied' ? 'r2' : 'r3';
}

describe('history 13: two creates race', () => {
  it.each(['r1', 'r2'])('one wins while only %s has collected the tombstone', (collector) => {
    const world = startedWithHolder(3);
    writeGlobally(world, 'r1', set('k', 'a'));
    // A region collects a tombstone once the heartbeats show that all others have it.
    world.passes = (_, to, { kind }) => to === collector || kind !== 'beat';
    writeGlobally(world, 'r1', del('k'));
    world.until(() => !hasRecord(world, collector, 'k'));
    expect(world.regions.filter((region) => !hasRecord(world, region, 'k'))).toEqual([collector]);
    const winner = race(world);
    expect(finalValue(world)).toBe(winner);
  });

  it.each(['r1', 'r2'])('one wins while only %s hides the expired value', (fast) => {
    const world = expiredOnlyIn(fast);
    const winner = race(world);
    expect(finalValue(world)).toBe(winner);
  });
});

describe('history 14: r2 finds a value expired, and the clocks of the others are slower', () => {
  const findings = {
    'a read': (world: RegionsWorld) => expect(readGlobally(world, 'r2')).toBeNull(),
    'a refused swap': (world: RegionsWorld) => {
      const write = beginWrite(world, 'r2', swap('k', 'b', 'a'));
      expect([write.settle(), valueOf(write.answer)]).toEqual(['refused', null]);
    },
  };

  it.each(Object.entries(findings))('after %s, they neither read nor replace the value', (_, find) => {
    const world = expiredOnlyIn('r2');
    expect(readGlobally(world, 'r3')).toBe('a');
    find(world);
    isolate(world, 'r2');
    expect([readGlobally(world, 'r3'), writeGlobally(world, 'r3', swap('k', 'c', 'a'))]).toEqual([null, 'refused']);
    expect(finalValue(world)).toBeNull();
  });

  it('a renewal that was decided first stays, although r2 lacked it', () => {
    const world = expiredOnlyIn('r2');
    isolate(world, 'r2');
    expect(writeGlobally(world, 'r3', expiring(60_000, swap('k', 'b', 'a')))).toBe('applied');
    const read = beginRead(world, 'r2');
    world.heal();
    expect([valueOf(world.settle(read)), finalValue(world)]).toEqual(['b', 'b']);
  });
});

describe('history 15: a swap is proposed just before the deadline, and the regions separate', () => {
  it.each([
    ['proposed', 'r2r3', 'c'],
    ['proposed', 'r1r3', 'b'],
    ['accepted', 'r2r3', 'b'],
    ['committed', 'r2r3', 'b'],
  ] as const)('at the step %s, no region deletes the value alone, and %s then agree on %s', (step, pair, value) => {
    const world = startedWithHolder(3);
    writeGlobally(world, 'r1', expiring(300, set('k', 'a')));
    const renewal = beginWrite(world, 'r1', swap('k', 'b', 'a'));
    runToStep(world, 'r1', step);
    connectOnly(world);
    // Only an eviction lets the sweep continue without the other regions.
    evict(world, 'r2', 'r1', 'r3');
    const logged = positionsOf(world.world('r2'), nodeId('n1'));
    world.run(4_000);
    expect(positionsOf(world.world('r2'), nodeId('n1'))).not.toBe(logged);
    const stored = partitionOf(world, 'r2').read('k')?.value ?? null;
    expect([readLocally(world, 'r2'), valueType(stored)]).toEqual([null, 'register']);

    connectOnly(world, pair);
    expect(writeGlobally(world, 'r3', swap('k', 'c', null))).toBe(value === 'c' ? 'applied' : 'refused');
    expect([finalValue(world), renewal.settle()]).toEqual([value, value === 'b' ? 'applied' : 'refused']);
  });
});

describe('history 16: after the retention', () => {
  it('no outcome or value is left, and nothing is committed', () => {
    const world = startedWithHolder(3, { timing: { sessionIdleMs: 2_400, tombstoneKeepMs: 100 } });
    writeGlobally(world, 'r2', expiring(300, swap('k', 'a', null)));
    writeGlobally(world, 'r3', { ...swap('k', 'b', null), with: { idempotencyKey: 'once' } });
    writeGlobally(world, 'r3', del('first'));
    world.run(8_000);
    // The sweep's deletion is the fifth call.
    expect(prefixes(world)).toEqual([5, 5, 5]);
    for (const region of world.regions) {
      // Only the record of the era and the horizon stay.
      const { store, keys } = partitionOf(world, region);
      const names = Array.from(store.scan(keys), ({ key }) => key.slice(keys.from.length));
      expect(names.filter((name) => name.startsWith('G'))).toEqual(['Ge/', 'Gh/']);
      expect([hasRecord(world, region, 'k'), hasRecord(world, region, 'first')]).toEqual([false, false]);
    }
    // The voters record once that their set, which is new with its era, has outlasted every global lock.
    world.run(defaultTiming.globalLockTtlMsMax - 5_000);
    const applied = () => world.regions.map((region) => partitionOf(world, region).applied);
    const before = applied();
    world.run(5_000);
    expect(applied()).toEqual(before);
  });
});
