import { describe, expect, it } from 'vitest';
import { storedPartitions } from '../backups/stored-values.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

const savedIndex = (world: World, name: string): number =>
  storedPartitions(world.core(name).status.stored)[0]?.applied ?? 0;

/**
 * Increments `k` for `ms`. Returns the local reads of all nodes over time, and the log indices at which each node saved
 * its state.
 */
function countUp(world: World, ms: number) {
  const leader = world.awaitLeader();
  const reads: { atMs: number; counts: number[] }[] = [];
  const saves = new Map(world.names.map((name) => [name, new Set<number>()]));
  for (const endMs = world.nowMs + ms; world.nowMs < endMs;) {
    world.settle(world.call(leader, set('k', String(reads.length))));
    reads.push({ atMs: world.nowMs, counts: localCounts(world, world.names) });
    for (const [name, indices] of saves) indices.add(savedIndex(world, name));
  }
  return { reads, saves };
}

function localCounts(world: World, names: readonly string[]): number[] {
  const calls = names.map((name) => world.call(name, get('k', false)));
  return calls.map((call) => Number(valueOf(world.settle(call)) ?? -1));
}

/** Crashes all nodes at once. Returns the first local read of each node after it has restarted alone. */
function countsAfterCrash(world: World): number[] {
  for (const name of world.names) world.crash(name);
  world.piecesPerTurn = 1;
  return world.names.flatMap((name) => {
    world.start(name);
    const counts = localCounts(world, [name]);
    world.crash(name);
    return counts;
  });
}

describe('the applied state of the leader and of each follower', () => {
  it('is saved every two seconds under load', () => {
    for (const [name, indices] of countUp(new World(), 4_500).saves) {
      expect(indices.size, name).toBeGreaterThanOrEqual(3);
      expect(indices.size, name).toBeLessThanOrEqual(5);
    }
  });

  it('is at most 200 ms old in the first local read after a crash under load', () => {
    const world = new World();
    const { reads } = countUp(world, 1_500);
    const earlier = reads.findLast(({ atMs }) => atMs <= world.nowMs - 200)!;
    for (const [at, count] of countsAfterCrash(world).entries())
      expect(count, world.names[at]).toBeGreaterThanOrEqual(earlier.counts[at]!);
  });

  it.each([1_000, 1_030, 1_060, 1_090])('is completely saved 200 ms after a load of %i ms ends', (ms) => {
    const world = new World();
    const { reads } = countUp(world, ms);
    world.run(200);
    expect(countsAfterCrash(world)).toEqual(world.names.map(() => reads.length - 1));
  });
});
