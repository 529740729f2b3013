import { expect, it } from 'vitest';
import { del, evict, hasRecord, header, healed, only, started } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const shown = (world: RegionsWorld, key: string): unknown[] =>
  world.regions.map((region) => valueOf(world.ask(region, get(key))));

/** Takes a backup of r1. The result puts it back, cut off from all others. */
function backUp(world: RegionsWorld): () => void {
  const records = world.world('r1').backup('n1');
  return () => {
    world.run(1_000);
    world.until(() => world.isConverged());
    world.stopRegion('r1');
    only(world);
    world.world('r1').restore('n1', records);
    world.startRegion('r1');
    world.awaitLeaders();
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
])('I12: what r2 has of r1 stays when r1 is put back, and writes %s entries alone than it lost', (_, writes) => {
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
  const ledger = world.ask('r1', { kind: 'conflicts', prefix: 'alone0', limit: 10 });
  expect(ledger).toMatchObject({ entries: [{ key: 'alone0' }] });
});

it('I9, I11: a region that wrote nothing since its backup drops what was deleted and forgotten since', () => {
  const world = started(2);
  const restore = backUp(world);
  forget(world, 'r2', 'by-r2');
  restore();
  world.heal();
  world.run(30_000);
  expect(shown(world, 'by-r2')).toEqual([null, null]);
});

it('a region that was put back gives its new log to a link that has logs', () => {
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
