import { describe, expect, it } from 'vitest';
import { storedPartitions } from '../stored-values.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

const savedIndex = (world: World, name: string): number =>
  storedPartitions(world.replica(name).stored)[0]?.applied ?? 0;

/**
 * Increments `k` for `ms`. Returns the local reads of node `name` over time, and the log indices at which it saved its
 * state.
 */
function countUp(world: World, name: string, ms: number) {
  const leader = world.awaitLeader();
  const reads: { atMs: number; count: number }[] = [];
  const saves = new Set<number>();
  for (const endMs = world.nowMs + ms; world.nowMs < endMs;) {
    world.settle(world.call(leader, set('k', String(reads.length))));
    reads.push({ atMs: world.nowMs, count: localCount(world, name) });
    saves.add(savedIndex(world, name));
  }
  return { reads, saves };
}

function localCount(world: World, name: string): number {
  return Number(valueOf(world.settle(world.call(name, get('k', false)))) ?? -1);
}

function restartAlone(world: World, name: string): void {
  for (const each of world.names) world.crash(each);
  world.piecesPerTurn = 1;
  world.start(name);
}

describe.each(['n1', 'n2', 'n3'])('the applied state of %s', (name) => {
  it('is saved every two seconds under load', () => {
    const { saves } = countUp(new World(), name, 4_500);
    expect(saves.size).toBeGreaterThanOrEqual(3);
    expect(saves.size).toBeLessThanOrEqual(5);
  });

  it('is at most 200 ms old in the first local read after a crash under load', () => {
    const world = new World();
    const { reads } = countUp(world, name, 1_500);
    const earlier = reads.findLast(({ atMs }) => atMs <= world.nowMs - 200)!;
    restartAlone(world, name);
    expect(localCount(world, name)).toBeGreaterThanOrEqual(earlier.count);
  });

  it.each([1_000, 1_030, 1_060, 1_090])('is completely saved 200 ms after a load of %i ms ends', (ms) => {
    const world = new World();
    const { reads } = countUp(world, name, ms);
    world.run(200);
    restartAlone(world, name);
    expect(localCount(world, name)).toBe(reads.length - 1);
  });
});
