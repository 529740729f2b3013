import type { Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import {
  addElement,
  del,
  elements,
  evict,
  hasRecord,
  header,
  healed,
  connectOnly,
  started,
} from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const shown = (world: RegionsWorld, key: string): unknown[] =>
  world.regions.map((region) => valueOf(world.ask(region, get(key))));

/** Takes a backup of r1. The returned function restores it, with r1 partitioned from all other regions. */
function backUp(world: RegionsWorld, restoredAs?: number): () => void {
  const records = world.world('r1').backup('n1');
  return () => {
    world.run(1_000);
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    connectOnly(world);
    world.world('r1').restore('n1', records);
    world.world('r1').start('n1', restoredAs === undefined ? {} : { restoredAs });
    world.awaitLeaders();
    world.run(100);
  };
}

function forget(world: RegionsWorld, region: string, key: string): void {
  world.ask(region, del(key));
  world.until(() => !hasRecord(world, region, key), 30_000, 'the delete is forgotten');
  world.run(1_000);
}

it.each([
  ['fewer', 1],
  ['more', 5],
])(
  "I12: r2 keeps r1's writes when r1 is restored from a backup and, while isolated, writes %s entries than it lost",
  (_, writes) => {
    const world = started(2);
    const restore = backUp(world);
    const keys = ['a', 'b', 'c'];
    for (const key of keys) world.ask('r1', set(key, 'shared'));
    restore();
    evict(world, 'r2', 'r1');
    for (let i = 0; i < writes; i++) world.ask('r1', set(`alone${i}`, '1'));
    world.run(100);
    forget(world, 'r2', 'by-r2');
    healed(world);
    expect(keys.map((key) => shown(world, key))).toEqual(keys.map(() => ['shared', 'shared']));
    // The new term has skipped the dots that r2 has.
    expect(shown(world, 'alone0')).toEqual(['1', '1']);
  },
);

it('I9, I11: a restored region that wrote nothing since its backup drops keys that were deleted and collected since', () => {
  const world = started(2);
  const restore = backUp(world);
  forget(world, 'r2', 'by-r2');
  restore();
  world.heal();
  world.run(30_000);
  expect(shown(world, 'by-r2')).toEqual([null, null]);
});

it("a region that was restored from a backup publishes its new log to the link's log", () => {
  const world = started(2, { linkHasLog: true });
  for (let i = 0; i < 20; i++) world.ask('r1', set('k', `${i}`));
  world.run(2_000);
  const restore = backUp(world);
  const { origin } = header(world, 'r1');
  world.ask('r1', set('lost', '1'));
  restore();
  healed(world);
  expect(header(world, 'r1').origin).not.toBe(origin);
  world.ask('r1', set('new', '1'));
  world.run(10_000);
  expect([...world.logs.keys()]).toContain(`0/${header(world, 'r1').origin}`);
});

it('I5, I12: a node that was restored from a backup does not reuse the dot of a quorum-less write that it had replicated', () => {
  const world = started(2);
  const restore = backUp(world);
  world.ask('r1', set('before', '1', false));
  restore();
  healed(world);
  world.ask('r1', set('after', '1', false));
  healed(world);
  expect([...shown(world, 'before'), ...shown(world, 'after')]).toEqual(['1', '1', '1', '1']);
});

describe('a region that is started with --restored', () => {
  it.each([true, false])(
    'I12: keeps both its new isolated writes (consistent: %s) and the writes that it replicated before the restore',
    (consistent) => {
      const world = started(2);
      const add = (element: string): unknown =>
        world.ask('r1', { ...addElement('k', element), consistent } as Operation);
      const restore = backUp(world, 77);
      add('before');
      restore();
      add('after');
      healed(world);
      expect(world.regions.map((region) => elements(world, region))).toEqual([
        ['after', 'before'],
        ['after', 'before'],
      ]);
    },
  );

  it('I11: does not get back a key that it deleted and collected before the backup', () => {
    const world = started(2);
    world.ask('r1', set('k', 'x'));
    world.until(() => world.isConverged());
    connectOnly(world);
    evict(world, 'r1', 'r2');
    forget(world, 'r1', 'k');
    const records = world.world('r1').backup('n1');
    world.stopRegion('r1');
    world.world('r1').restore('n1', records);
    world.world('r1').start('n1', { restoredAs: 77 });
    healed(world);
    expect(shown(world, 'k')).toEqual([null, null]);
  });

  it('keeps its new replica ID and log ID across a restart', () => {
    const world = started(2);
    backUp(world, 77)();
    const { origin } = header(world, 'r1');
    healed(world);
    world.stopRegion('r1');
    world.startRegion('r1');
    // Until r2 has confirmed the restart, a write would take a further ID.
    world.run(2_000);
    expect(world.ask('r1', set('k', 'x', false))).toMatchObject({ receipt: 'r1:0:00000000004d-1' });
    expect(header(world, 'r1').origin).toBe(origin);
  });
});
