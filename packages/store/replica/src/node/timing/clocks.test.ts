import { stampFromText } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { set, World } from '../../testing/world.ts';

const hourMs = 3_600_000;
const startWallMs = 1_700_000_000_000;
const wallOf = (answer: unknown): number =>
  stampFromText((answer as { version: string }).version)?.wallMs ?? Number.NaN;

describe('the clocks of a region', () => {
  it.each([hourMs, -hourMs])(
    "a leader whose clock is off by %i ms takes timestamps from the region's median clock",
    (offsetMs) => {
      const world = new World();
      const leader = world.awaitLeader();
      world.run(1_500);
      world.setClock(leader, offsetMs);
      world.linkEvent(leader, (core, now) => core.observeAt(now));
      expect(world.core(leader).status.metrics()).toMatchObject({ clock_skewed: 1 });
      expect(world.core(leader).status.metrics()['clock_offset_seconds']).toBeCloseTo(offsetMs / 1_000, 0);
      const written = world.settle(world.call(leader, set('k', '1')));
      expect(Math.abs(wallOf(written) - startWallMs - world.nowMs)).toBeLessThan(100);
      const quorumless = world.settle(world.call(leader, set('q', '1', false)));
      expect(Math.abs(wallOf(quorumless) - startWallMs - world.nowMs)).toBeLessThan(100);
    },
  );

  it('a node trusts its own clock if it knows fewer than three clocks', () => {
    const world = new World({ nodeCount: 2 });
    const leader = world.awaitLeader();
    world.run(1_500);
    world.setClock(leader, 30_000);
    world.linkEvent(leader, (core, now) => core.observeAt(now));
    expect(world.core(leader).status.metrics()).toMatchObject({ clock_skewed: 0, clock_offset_seconds: 0 });
  });

  it('a node follows a jump of its clock as soon as the median confirms it', () => {
    const world = new World();
    world.crash('n1');
    world.setClock('n1', -hourMs);
    world.start('n1');
    world.run(1_500);
    world.setClock('n1', 0);
    world.run(1_100);
    expect(world.core('n1').status.clockStatus().jump).toBeNull();
  });

  it('a small offset is measured, but not reported as clock skew', () => {
    const world = new World();
    const leader = world.awaitLeader();
    world.setClock(leader, 200);
    world.run(2_500);
    expect(world.core(leader).status.metrics()).toMatchObject({ clock_skewed: 0 });
    expect(world.core(leader).status.metrics()['clock_offset_seconds']).toBeCloseTo(0.2, 1);
  });
});
