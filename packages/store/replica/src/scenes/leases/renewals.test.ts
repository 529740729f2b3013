import { describe, expect, it, vi } from 'vitest';
import { stateAt } from '../../testing/leases.ts';
import { isRenewed, renew, withLeases } from '../../testing/renewals.ts';
import type { Call, World } from '../../testing/world.ts';

/** Renews one lease every `everyMs`, through all nodes in turn, and returns the longest time until a response. */
function renewInTurn(
  world: World,
  leases: readonly string[],
  { everyMs, count }: { everyMs: number; count: number },
): number {
  const open = new Map<Call, number>();
  let longestMs = 0;
  for (let step = 0; step < everyMs * count || open.size > 0; step++) {
    const index = step / everyMs;
    if (index < count && Number.isInteger(index))
      open.set(world.call(world.names[index % 3]!, renew(leases[index % leases.length]!)), world.nowMs);
    world.step();
    for (const [call, sentMs] of open) {
      if (call.answer === undefined) continue;
      expect(isRenewed(call)).toBe(true);
      longestMs = Math.max(longestMs, world.nowMs - sentMs);
      open.delete(call);
    }
  }
  return longestMs;
}

/** The time that a commit takes in this world, with a forward to the leader. */
const commitMs = 8;

describe('the renewals of a fleet', () => {
  it('share five entries a second, and as many syncs', () => {
    const { world, leader, leases } = withLeases(500, 15_000);
    const batches = (): number => stateAt(world, leader).store.nextBatchId;
    const before = { applied: stateAt(world, leader).applied, batches: batches() };
    const longestMs = renewInTurn(world, leases, { everyMs: 4, count: 1_500 });
    expect((stateAt(world, leader).applied - before.applied) / 6).toBeLessThanOrEqual(5.2);
    expect((batches() - before.batches) / 6).toBeLessThanOrEqual(6.5);
    expect(longestMs).toBeLessThanOrEqual(250 + commitMs);
  });

  it('wait for at most a twentieth of their TTL', () => {
    const { world, leases } = withLeases(50, 2_000);
    const longestMs = renewInTurn(world, leases, { everyMs: 4, count: 250 });
    expect(longestMs).toBeGreaterThan(50);
    expect(longestMs).toBeLessThanOrEqual(100 + commitMs);
  });

  it('cost each node one command for each entry, and write no record for each lease', () => {
    const { world, leader, leases } = withLeases(300, 15_000);
    renewInTurn(world, leases, { everyMs: 2, count: 300 });
    const state = stateAt(world, leader);
    const apply = vi.spyOn(state, 'apply');
    const writes = (['defer', 'deferLazy', 'deferDelete'] as const).map((name) => vi.spyOn(state.store, name));
    renewInTurn(world, leases, { everyMs: 2, count: 600 });
    expect(Math.max(...apply.mock.calls.map(([, , { commands }]) => commands.length))).toBe(3);
    expect(writes.flatMap(({ mock }) => mock.calls.map(([key]) => key)).length).toBeLessThan(100);
  });

  it('share one entry for each burst if their clients renew on a grid', () => {
    const { world, leader, leases } = withLeases(30, 15_000);
    const burst = (): void => {
      for (const [at, lease] of leases.entries()) {
        world.call(world.names[at % 3]!, renew(lease));
        world.step();
      }
      world.run(250 - leases.length);
    };
    for (let i = 0; i < 8; i++) burst();
    const before = stateAt(world, leader).applied;
    for (let i = 0; i < 12; i++) burst();
    expect(stateAt(world, leader).applied - before).toBe(12);
  });

  it('leave the nodes idle while they wait', () => {
    const { world, leader, follower, leases } = withLeases(3, 15_000);
    world.settle(world.call(leader, renew(leases[0]!)));
    const calls = [world.call(leader, renew(leases[1]!)), world.call(follower, renew(leases[2]!))];
    let busyMs = 0;
    world.until(() => {
      for (const node of [leader, follower]) if (world.core(node).idleTicks() === 0) busyMs++;
      return calls.every(isRenewed);
    });
    expect(busyMs).toBeLessThan(80);
  });
});

describe('a renewal', () => {
  it('does not wait after a quiet period', () => {
    const { world, follower } = withLeases(1, 15_000);
    const call = world.call(follower, renew('l0'));
    world.run(commitMs);
    expect(isRenewed(call)).toBe(true);
  });

  it.each(['leader', 'follower'] as const)(
    'that waits on the %s is taken along by a write, and does not delay it',
    (place) => {
      const region = withLeases(1, 15_000);
      const { world } = region;
      world.settle(world.call(region[place], renew('l0')));
      const waiting = world.call(region[place], renew('l0'));
      world.run(commitMs);
      expect(waiting.answer).toBeUndefined();
      world.settle(world.call(region[place], { kind: 'delete', key: 'k', consistent: true }), commitMs);
      expect(isRenewed(waiting)).toBe(true);
    },
  );

  // Many leases expire in steps, and one by a single command.
  it.each([1, 200])('that waits on the leader precedes the expiry of %i leases after a long pause', (count) => {
    const { world, leader } = withLeases(count, 15_000);
    world.settle(world.call(leader, renew('l0')));
    const waiting = world.call(leader, renew('l0'));
    world.run(commitMs);
    world.skip(16_000);
    world.run(1_000);
    expect([isRenewed(waiting), stateAt(world, leader).leases.find('l0') !== null]).toEqual([true, true]);
  });

  it('that waits is committed by the next leader if its leader is killed', () => {
    const { world, leader, follower } = withLeases(1, 15_000);
    world.settle(world.call(follower, renew('l0')));
    const waiting = world.call(follower, renew('l0'));
    world.run(100);
    world.crash(leader);
    expect(waiting.answer).toBeUndefined();
    world.until(() => isRenewed(waiting), 1_000);
  });

  it('never waits so long that a client which renews 300 leases one after another loses any', () => {
    const { world, follower, leases } = withLeases(300, 6_000);
    for (const lease of [...leases, ...leases]) {
      const call = world.call(follower, renew(lease));
      world.settle(call);
      expect(isRenewed(call)).toBe(true);
    }
  });
});
