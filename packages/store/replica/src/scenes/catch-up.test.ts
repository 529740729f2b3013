import { describe, expect, it } from 'vitest';
import { set, World } from '../testing/world.ts';

const logKeepBytes = 20_000;

/** A follower restarts behind the log, on a link so slow that the log turns over several times during one snapshot transfer. */
function lagging() {
  const world = new World({ limits: { logKeepEntries: 10, logKeepBytes, snapshotChunkBytes: 256 } });
  const leader = world.awaitLeader();
  const follower = world.names.find((name) => name !== leader)!;
  let count = 0;
  const write = (ms: number, value = 'v'): void => {
    for (const endMs = world.nowMs + ms; world.nowMs < endMs;)
      world.settle(world.call(leader, set(`k${count++ % 100}`, value)));
  };
  world.crash(follower);
  write(1_000);
  const transfers = new Set<number>();
  world.passes = (_from, _to, message) => message.kind !== 'chunk' || transfers.add(message.transfer).size > 0;
  world.delayMs = (from, to) => (from === follower || to === follower ? 25 : 1);
  world.start(follower);
  const partitionOf = (name: string) => world.core(name).replicasForTests[0]!;
  const entryCount = (): number => partitionOf(leader).log.lastIndex() - partitionOf(leader).log.firstIndex() + 1;
  return { world, leader, follower, write, transfers, partitionOf, entryCount };
}

describe('a follower that needs a snapshot from a busy leader', () => {
  it('catches up after one transfer, and the leader then compacts its log again', () => {
    const { leader, follower, write, transfers, partitionOf, entryCount } = lagging();
    for (let round = 0; round < 100 && !(partitionOf(follower).state.applied > 400); round++) write(50);
    expect(transfers.size).toBe(1);
    expect(partitionOf(leader).state.applied - partitionOf(follower).state.applied).toBeLessThan(50);
    write(1_000);
    expect(entryCount()).toBeLessThan(100);
  });

  it("stops the log's compaction for at most ten seconds without progress", () => {
    const { world, follower, write, transfers, entryCount } = lagging();
    while (transfers.size === 0) write(1);
    world.pause(follower);
    write(2_000);
    expect(entryCount()).toBeGreaterThan(200);
    world.run(9_000);
    expect(entryCount()).toBeLessThan(20);
  });

  it("stops the log's compaction until the log reaches 16 times logKeepBytes", () => {
    const { world, leader, follower, write, transfers, partitionOf } = lagging();
    while (transfers.size === 0) write(1);
    world.pause(follower);
    // One write at a time, until their values alone exceed the upper bound.
    const sizes = Array.from({ length: 420 }, () => {
      write(1, 'v'.repeat(1_000));
      return partitionOf(leader).log.bytes;
    });
    expect(Math.max(...sizes)).toBeGreaterThan(15 * logKeepBytes);
    expect(Math.max(...sizes)).toBeLessThan(20 * logKeepBytes);
  });
});
