import { utf8Decode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { expiring, watched } from '../../testing/deadlines.ts';
import { connectOnly, del, evict, hasRecord, header, healed, started } from '../../testing/evictions.ts';
import { answerOf } from '../../testing/history.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { isSplit, manyKeys } from '../../testing/splits.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const shown = (world: RegionsWorld, key: string) => world.regions.map((region) => valueOf(world.ask(region, get(key))));

function losers(world: RegionsWorld, region: string, prefix: string): (string | null)[] {
  const { entries } = answerOf(world.ask(region, { kind: 'conflicts', prefix, limit: 100 }), 'conflicts');
  return entries.map(({ loser }) => (loser?.type === 'register' ? utf8Decode(loser.value) : null));
}

function retainedCount(world: RegionsWorld): number {
  const states = world
    .world('r1')
    .core('n1')
    .replicasForTests.map(({ state }) => state);
  return states.flatMap(({ store, keys }) => [...store.scan(keys.range('T'))]).length;
}

/** All regions have the keys. r3 is then cut off, and overwrites each of them twice. */
function overwrittenInR3(keys: readonly string[], options: RegionsOptions = {}): RegionsWorld {
  const world = started(3, options);
  for (const key of keys) world.ask('r1', key === 'session' ? expiring(1_000, set(key, 'old')) : set(key, 'old'));
  world.until(() => world.isConverged());
  connectOnly(world, 'r1r2');
  for (const key of keys) for (const value of ['late', 'later']) world.ask('r3', set(key, value));
  world.run(100);
  return world;
}

function awaitCollection(world: RegionsWorld, keys: readonly string[]): void {
  const isCollected = (): boolean => keys.every((key) => !hasRecord(world, 'r1', key) && !hasRecord(world, 'r2', key));
  world.until(isCollected, 30_000, 'collection');
}

describe.each([
  ['the log', {}],
  ['anti-entropy', { limits: { regionLogBytesMax: 1 } }],
])('the overwrites of an evicted region that arrive by %s after the tombstones were collected', (_, options) => {
  it('I11, I12: lose to a later delete, and go to the conflict ledger', () => {
    const keys = ['deleted before', 'deleted after', 'changed', 'recreated'];
    const world = overwrittenInR3(keys, options);
    world.ask('r3', del('recreated'));
    world.ask('r3', set('recreated', 'later'));
    world.run(100);
    world.ask('r1', del('deleted before'));
    evict(world, 'r1', 'r3');
    world.ask('r2', set('changed', 'new'));
    world.run(100);
    for (const key of keys.slice(1)) world.ask('r1', del(key));
    awaitCollection(world, keys);
    world.stopRegion('r1');
    world.startRegion('r1');
    world.awaitLeaders();
    const watches = ['r1', 'r2'].map((region) =>
      world.call(region, { kind: 'watch', key: '', prefix: true, cursor: null }),
    );
    healed(world);
    for (const key of keys) {
      expect([key, ...shown(world, key)]).toEqual([key, null, null, null]);
      expect(world.regions.flatMap((region) => losers(world, region, key))).toContain('later');
    }
    expect(losers(world, 'r1', 'deleted')).not.toContain(null);
    expect(watches.flatMap(watched)).toEqual([]);
  });

  it('I34: win over an expiry and over an earlier delete', () => {
    const world = overwrittenInR3(['session', 'k'], options);
    evict(world, 'r1', 'r3');
    world.ask('r1', del('k'));
    world.run(100);
    world.ask('r3', set('k', 'latest'));
    world.run(100);
    world.ask('r1', del('by-r1'));
    awaitCollection(world, ['session', 'k', 'by-r1']);
    healed(world);
    expect(shown(world, 'session')).toEqual(['later', 'later', 'later']);
    expect(shown(world, 'k')).toEqual(['latest', 'latest', 'latest']);
  });
});

it('I11: the late overwrites lose in both halves of a split partition', () => {
  const keys = manyKeys.slice(0, 8);
  const world = overwrittenInR3(keys);
  evict(world, 'r1', 'r3');
  for (const key of keys) world.ask('r1', del(key));
  awaitCollection(world, keys);
  world.ask('r1', { kind: 'splitPartitions', count: 2 });
  world.until(() => ['r1', 'r2'].every((region) => isSplit(world.world(region), 2)), 30_000, 'the split');
  healed(world);
  expect(keys.flatMap((key) => shown(world, key)).filter((value) => value !== null)).toEqual([]);
});

it('I26: only the deletes of keys from before the eviction are retained, until the region has caught up', () => {
  const world = overwrittenInR3(['k']);
  evict(world, 'r1', 'r3');
  world.ask('r1', set('new', '1'));
  for (const key of ['k', 'new']) world.ask('r1', del(key));
  awaitCollection(world, ['k', 'new']);
  expect(retainedCount(world)).toBe(1);

  world.passes = (from, _to, { kind }) => from !== 'r3' || (kind !== 'entries' && kind !== 'digests');
  world.heal();
  world.until(() => header(world, 'r1').retainedDeletes?.until != null, 10_000, 'the readmission');
  world.run(5_000);
  expect(retainedCount(world)).toBe(1);

  healed(world);
  expect(shown(world, 'k')).toEqual([null, null, null]);
  world.until(() => header(world, 'r1').retainedDeletes === undefined, 10_000, 'the end of the retention');
  expect(retainedCount(world)).toBe(0);
});
