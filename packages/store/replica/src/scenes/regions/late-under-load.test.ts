import { expect, it } from 'vitest';
import { del, evict, hasRecord, header, syncPair, connectOnly, started } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/**
 * r3 writes `k`, and r1 then deletes it without having seen that. r1 has evicted r3 and collects the tombstone, while r2 keeps it.
 * With `isNew`, r1 creates the key only after the eviction, and so retains nothing of the delete.
 */
function forgottenByOne({ isNew }: { readonly isNew: boolean }): RegionsWorld {
  const world = started(3, { frameDelayMs: 20 });
  if (!isNew) world.ask('r1', set('k', 'first'));
  world.until(() => world.isConverged());
  connectOnly(world, 'r1r2', 'r2r3');
  world.passes = (from, to, { kind }) => kind === 'beat' || (from !== 'r3' && to !== 'r3');
  world.ask('r3', set('k', 'late'));
  world.run(100);
  evict(world, 'r1', 'r3');
  if (isNew) world.ask('r1', set('k', 'first'));
  world.ask('r1', del('k'));
  world.until(() => !hasRecord(world, 'r1', 'k'), 30_000, 'r1 has collected the tombstone');
  expect(hasRecord(world, 'r2', 'k')).toBe(true);
  world.passes = () => true;
  return world;
}

/** Every region overwrites a key of its own so often that no two regions ever have equal positions. */
function runUnderLoad(world: RegionsWorld, ms: number): void {
  for (let count = 0; count < ms / 20; count++) {
    for (const region of world.regions) world.call(region, set(`busy-${region}`, `${count}`));
    world.run(20);
  }
}

function shown(world: RegionsWorld): unknown[] {
  return world.regions.map((region) => {
    const page = world.ask(region, {
      kind: 'list',
      prefix: 'k',
      after: '',
      limit: 1,
      consistent: true,
      keysOnly: true,
    });
    return page.kind === 'list' ? page.entries.length : page;
  });
}

it.each([true, false])(
  'I9: regions agree about a deleted key after a rejoin, although writes never pause (new key: %s)',
  (isNew) => {
    const world = forgottenByOne({ isNew });
    world.heal();
    runUnderLoad(world, 6_000);
    expect(shown(world)).toEqual([0, 0, 0]);
  },
);

it('I11: a region that has collected a tombstone repeats the delete, without the region that still has it', () => {
  const world = forgottenByOne({ isNew: false });
  syncPair(world, 'r1', 'r3');
  expect(shown(world)).toEqual([0, 0, 0]);
});

it('I9: a key that reappeared in two regions is deleted there once they reach the third, also after a restart', () => {
  const world = forgottenByOne({ isNew: true });
  syncPair(world, 'r1', 'r3');
  world.run(3_000);
  expect(world.regions.map((region) => valueOf(world.ask(region, get('k'))))).toEqual(['late', null, 'late']);
  for (const region of world.regions) world.stopRegion(region);
  for (const region of world.regions) world.startRegion(region);
  runUnderLoad(world, 1_000);
  world.heal();
  runUnderLoad(world, 6_000);
  expect(shown(world)).toEqual([0, 0, 0]);

  // The comparisons have ended, and mistook no write in flight for a conflict.
  expect(world.regions.map((region) => header(world, region).uncompared)).toEqual([undefined, undefined, undefined]);
  for (const region of world.regions)
    expect(world.ask(region, { kind: 'conflicts', prefix: 'busy', limit: 10 })).toMatchObject({ entries: [] });
});
