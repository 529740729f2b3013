import { regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import {
  askToRemove,
  evictAndRemove,
  isolate,
  rebuild,
  rememberingCaller,
  startedWithQuickVoters,
  votersIn,
} from '../../testing/departures.ts';
import { evict, header } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/** Every name in the region's status, in its partitions and in its list of other regions. */
function listedIn(world: RegionsWorld, at: string): string[] {
  const core = world.world(at).core('n1');
  const inPartitions = [...core.replicasForTests].flatMap(({ state, regionState }) => [
    ...state.header.regions.keys(),
    ...(state.header.uncompared?.keys() ?? []),
    ...regionState.otherRegions({ withEvicted: true }),
  ]);
  return [...new Set([...core.status.regions().map(({ region }) => region), ...inPartitions])].sort();
}

const read = (world: RegionsWorld, at: string, key: string): string | null => valueOf(world.ask(at, get(key)));
const add = (world: RegionsWorld, at: string, region: string): unknown =>
  world.ask(at, { kind: 'addRegion', region: regionId(region), urls: [`ws://${region}`] });
const refused = (code: string, text: string): object => ({ code, detail: expect.stringContaining(text) as string });

describe('removing a region', () => {
  it('is refused, with the remedy, until the region is evicted and neither votes nor is a lock region', () => {
    const world = startedWithQuickVoters(2);
    world.ask('r1', { kind: 'setLockRegion', prefix: 'locks/', region: regionId('r2') });
    expect(askToRemove(world, 'r1', 'r1')).toMatchObject(refused('BAD_REQUEST', 'cannot remove itself'));
    expect(askToRemove(world, 'r1', 'r9')).toMatchObject(refused('REGION_UNKNOWN', 'r9'));
    expect(askToRemove(world, 'r1', 'r2')).toMatchObject(refused('BAD_REQUEST', 'run: skerry region evict r2'));
    world.stopRegion('r2');
    evict(world, 'r1', 'r2');
    expect(askToRemove(world, 'r1', 'r2')).toMatchObject(refused('BAD_REQUEST', 'still votes'));
    world.ask('r1', { kind: 'forceVoters', region: regionId('r2'), voting: false });
    expect(askToRemove(world, 'r1', 'r2')).toMatchObject(refused('BAD_REQUEST', 'lock region of the prefix "locks/"'));
    world.ask('r1', { kind: 'setLockRegion', prefix: 'locks/', region: regionId('r1') });
    expect([askToRemove(world, 'r1', 'r2'), askToRemove(world, 'r1', 'r2')]).toEqual([
      { kind: 'done' },
      { kind: 'done' },
    ]);
    expect(listedIn(world, 'r1')).toEqual(['r1']);
    expect(world.ask('r1', set('k', 'v'), { regions: 'all' })).toMatchObject({ valid: true });
  });

  it('reaches all partitions and a region that was down, and outlasts restarts, settings and a later eviction', () => {
    const world = startedWithQuickVoters(5, { partitionCount: 2 });
    world.stopRegion('r5');
    isolate(world, 'r4');
    evictAndRemove(world, 'r1', 'r5');
    world.run(1_000);
    evict(world, 'r4', 'r5');
    world.heal();
    world.run(2_000);
    const remaining = ['r1', 'r2', 'r3', 'r4'];
    for (const at of remaining) expect(listedIn(world, at)).toEqual(remaining);
    world.stopRegion('r1');
    rebuild(world, 'r2');
    world.startRegion('r1');
    world.run(3_000);
    for (const at of remaining) expect(listedIn(world, at)).toEqual(remaining);
  });

  it.each([false, true])(
    "makes the cluster reject the removed region's writes, sent directly or through relays (link with a log: %s)",
    (linkHasLog) => {
      const world = startedWithQuickVoters(3, { linkHasLog });
      isolate(world, 'r3');
      evictAndRemove(world, 'r1', 'r3');
      world.run(1_000);
      world.ask('r3', set('late', 'x'));
      world.heal();
      world.cut('r1', 'r3');
      for (const at of ['r1', 'r2'])
        world.world(at).linkEvent('n1', (core, now) => core.admit(rememberingCaller(world, 'r3', at), now));
      world.run(4_000);
      for (const at of ['r1', 'r2']) {
        expect(listedIn(world, at)).toEqual(['r1', 'r2']);
        expect(votersIn(world, at)).toEqual(['r1', 'r2']);
        expect(read(world, at, 'late')).toBeNull();
      }
    },
  );

  it('I9: does not keep its last entries from reaching all regions, even if only one region had applied them', () => {
    const world = startedWithQuickVoters(3);
    world.passes = (_, to, { kind }) => to !== 'r1' || kind !== 'entries';
    world.ask('r3', set('last', 'x'));
    world.run(200);
    world.stopRegion('r3');
    world.ask('r1', { kind: 'forceVoters', region: regionId('r3'), voting: false });
    evictAndRemove(world, 'r1', 'r3');
    world.run(1_000);
    expect(read(world, 'r1', 'last')).toBeNull();
    world.passes = () => true;
    world.until(() => world.isConverged());
    expect(read(world, 'r1', 'last')).toBe('x');
  });

  it.each(['empty', 'old'])('frees its name for `region add`, for a region with %s disks', (disks) => {
    const world = startedWithQuickVoters(3);
    const oldLog = header(world, 'r3').origin;
    world.stopRegion('r3');
    evictAndRemove(world, 'r1', 'r3');
    world.ask('r1', set('meanwhile', 'x'));
    world.run(8_000);
    if (disks === 'empty') rebuild(world, 'r3');
    else world.startRegion('r3');
    world.run(2_000);
    expect(read(world, 'r3', 'meanwhile')).toBeNull();
    expect(add(world, 'r2', 'r3')).toEqual({ kind: 'done' });
    world.until(() => votersIn(world, 'r1').includes('r3') && header(world, 'r3').origin !== oldLog);
    world.ask('r3', set('again', 'y'));
    world.until(() => world.isConverged());
    for (const at of world.regions) {
      expect(listedIn(world, at)).toEqual(world.regions);
      expect(['by-r3', 'meanwhile', 'again'].map((key) => read(world, at, key))).toEqual(['1', 'x', 'y']);
    }
    world.run(12_000);
    const indexes = (): number[] => world.regions.map((at) => header(world, at).applied);
    const before = indexes();
    world.run(3_000);
    expect(indexes()).toEqual(before);
  });
});
