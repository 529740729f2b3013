import type { WatchAnswer } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { synchronizedKey } from '../../store/keys.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { get, set, valueOf, type Call } from '../../testing/world.ts';

function synchronized(world: RegionsWorld, region: string): (boolean | undefined)[] {
  const nodes = world.world(region);
  return nodes.names.map((name) => nodes.core(name).status.regions()[0]?.synchronized);
}

/** r2 wrote `k`, and was then rebuilt empty while its link was down. */
function rebuilt(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 3], ...options });
  world.awaitLeaders();
  world.ask('r2', set('k', 'before'));
  world.run(3_000);
  expect(synchronized(world, 'r2')).toEqual([true, true, true]);
  world.cut('r1', 'r2');
  world.stopRegion('r2');
  for (const name of world.world('r2').names) world.world('r2').wipe(name);
  world.startRegion('r2');
  world.run(3_000);
  return world;
}

describe('a region that starts empty', () => {
  it.each([{}, { partitionCount: 4, replication: 1 }])('is synchronized only once it has the data (%j)', (options) => {
    const world = rebuilt(options);
    expect(synchronized(world, 'r2')).toEqual([false, false, false]);
    world.passes = (_, __, { kind }) => kind !== 'entries' && kind !== 'values';
    world.heal();
    world.run(3_000);
    expect(synchronized(world, 'r2')).toEqual([false, false, false]);
    world.passes = () => true;
    world.until(() => synchronized(world, 'r2').every(Boolean));
    expect(valueOf(world.ask('r2', get('k', false)))).toBe('before');
  });

  it("stays unsynchronized across a restart, and stays synchronized once an operator has declared it the cluster's first region", () => {
    const world = rebuilt();
    const restart = (): void => {
      world.stopRegion('r2');
      world.startRegion('r2');
    };
    restart();
    world.run(2_000);
    expect(synchronized(world, 'r2')).toEqual([false, false, false]);
    world.world('r2').linkEvent('n2', (core, now) => core.declareFirstRegion(now));
    world.run(500);
    restart();
    expect(synchronized(world, 'r2')).toEqual([true, true, true]);
  });

  it('reports `behind` on reads and watches until it is synchronized', () => {
    const world = rebuilt();
    const list = { kind: 'list', prefix: '', after: '', limit: 10, consistent: true, keysOnly: false } as const;
    const marks = (): boolean[] => [get('k'), get('k', false), list].map((read) => 'behind' in world.ask('r2', read));
    const watch = world.call('r2', { kind: 'watch', key: 'k', prefix: false, cursor: '' });
    expect(marks()).toEqual([true, true, true]);
    expect(watch.answers).toMatchObject([{ events: [], reset: 'last', behind: true }]);
    world.heal();
    world.until(() => synchronized(world, 'r2').every(Boolean));
    world.run(500);
    expect(marks()).toEqual([false, false, false]);
    expect(watch.answers.at(-1)).not.toHaveProperty('behind');
  });

  it('does not mark a watch that starts right after the declaration, and tells an earlier one', () => {
    const world = rebuilt();
    const watch = (): Call => world.call('r2', { kind: 'watch', key: 'k', prefix: false, cursor: '' });
    const early = watch();
    world.settle(early);
    world.world('r2').linkEvent('n1', (core, now) => core.declareFirstRegion(now));
    expect(world.settle(watch())).not.toHaveProperty('behind');
    world.run(500);
    expect(early.answers.map((answer) => 'behind' in answer)).toEqual([true, false]);
  });

  it('is synchronized from the start if no other region is configured', () => {
    expect(synchronized(new RegionsWorld({ nodes: [3] }), 'r1')).toEqual([true, true, true]);
  });
});

describe('regions that are rebuilt together', () => {
  function rebuild(world: RegionsWorld, regions: readonly string[]): void {
    for (const region of regions) world.stopRegion(region);
    for (const region of regions) {
      for (const name of world.world(region).names) world.world(region).wipe(name);
      world.startRegion(region);
    }
  }

  it.each([{}, { partitionCount: 2, replication: 1 }])('do not synchronize only each other (%j)', (options) => {
    const world = new RegionsWorld({ nodes: [1, 3, 1], ...options });
    const flags = (): unknown[] => ['r2', 'r3'].flatMap((region) => synchronized(world, region));
    world.awaitLeaders();
    world.ask('r1', set('k', 'before'));
    world.run(2_000);
    world.stopRegion('r1');
    rebuild(world, ['r2', 'r3']);
    world.run(5_000);
    expect(flags()).not.toContain(true);
    world.startRegion('r1');
    world.until(() => flags().every(Boolean));
    expect(valueOf(world.ask('r3', get('k', false)))).toBe('before');
  });

  it('are synchronized once all regions are empty, and then have the blind writes of each other', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1] });
    world.stopRegion('r3');
    world.run(3_000);
    world.ask('r1', set('k', 'blind'));
    expect(synchronized(world, 'r1')).toEqual([false]);
    world.startRegion('r3');
    world.until(() => synchronized(world, 'r3').every(Boolean));
    expect(valueOf(world.ask('r3', get('k', false)))).toBe('blind');
    world.until(() => world.regions.flatMap((region) => synchronized(world, region)).every(Boolean));
  });
});

it('a rebuilt region resets the watches and cursors from before the rebuild', () => {
  const world = new RegionsWorld({ nodes: [1, 3] });
  const watch = (cursor: string | null): Call =>
    world.world('r2').call('n1', { kind: 'watch', key: '', prefix: true, cursor });
  const isReset = ({ answers }: Call): boolean => answers.some((answer) => 'reset' in answer);
  world.awaitLeaders();
  world.ask('r2', set('k', 'replicated'));
  world.run(3_000);
  world.cut('r1', 'r2');
  world.ask('r2', set('k', 'lost'));
  const { cursor } = world.settle(watch(null)) as WatchAnswer;
  world.stopRegion('r2');
  for (const name of world.world('r2').names) world.world('r2').wipe(name);
  world.startRegion('r2');
  for (let i = 0; i < 30; i++) world.ask('r2', set('other', `${i}`));
  const early = watch(cursor);
  world.heal();
  world.until(() => synchronized(world, 'r2').every(Boolean));
  const late = watch(cursor);
  world.run(500);
  expect([early, late].map(isReset)).toEqual([true, true]);
});

it('a region whose data was written by an earlier version is synchronized', () => {
  const world = rebuilt();
  const nodes = world.world('r2');
  world.stopRegion('r2');
  for (const name of nodes.names)
    nodes.restore(
      name,
      nodes.backup(name).filter(({ key }) => key !== synchronizedKey),
    );
  world.startRegion('r2');
  expect(synchronized(world, 'r2')).toEqual([true, true, true]);
});
