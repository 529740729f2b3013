import type { Operation } from '@skerry/api';
import { stampFromText } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { del, hasRecord, healed, started } from '../../testing/evictions.ts';
import { rangeOf, textOf, type Ask } from '../../testing/history.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf, versionIn } from '../../testing/world.ts';

const yearMs = 365 * 24 * 3_600_000;
const trueMs = (world: RegionsWorld): number => 1_700_000_000_000 + world.nowMs;
const inYears = (ms: number): number => Math.round(ms / yearMs) || 0;

/** Writes a key, and returns how many years its timestamp is ahead. */
function yearsAhead(world: RegionsWorld, region: string, consistent = true): number {
  const version = versionIn(world.ask(region, set(`at-${region}`, 'v', consistent)));
  return inYears((stampFromText(version)?.wallMs ?? Number.NaN) - trueMs(world));
}

function setClocks(world: RegionsWorld, region: string, offsetMs: number): void {
  for (const node of world.world(region).names) world.world(region).setClock(node, offsetMs);
}

describe('a clock that jumps a year ahead in a running region', () => {
  it.each([1, 2, 3])('does not reach the timestamps of a region of %i nodes, and is reported', (size) => {
    const world = started(2, { nodes: [size, 1] });
    const node = world.world('r1').core('n1');
    setClocks(world, 'r1', yearMs);
    for (const waitMs of [0, 3_000]) {
      world.run(waitMs);
      expect([yearsAhead(world, 'r1'), yearsAhead(world, 'r1', false)]).toEqual([0, 0]);
    }
    expect(node.status.clockStatus().jump).toMatchObject({ byMs: yearMs });
    expect(node.status.metrics()).toMatchObject({ clock_skewed: 1, clock_offset_seconds: yearMs / 1_000 });
    setClocks(world, 'r1', 0);
    healed(world);
    expect([yearsAhead(world, 'r1'), yearsAhead(world, 'r2')]).toEqual([0, 0]);
    expect([node.status.clockStatus().jump, node.status.metrics()['clock_skewed']]).toEqual([null, 0]);
  });

  it("is followed if another region's clock confirms it", () => {
    const world = started(2);
    world.stopRegion('r1');
    setClocks(world, 'r1', -yearMs);
    world.startRegion('r1');
    world.run(1_000);
    setClocks(world, 'r1', 0);
    world.run(2_000);
    const { jump, nowMs } = world.world('r1').core('n1').status.clockStatus();
    expect([jump, inYears(nowMs - trueMs(world))]).toEqual([null, 0]);
  });
});

describe('after a region has started with its clock a year ahead', () => {
  /** r1 writes `during` with the wrong clock, which is then corrected. */
  function afterWrongClock(options: RegionsOptions = {}): RegionsWorld {
    const world = started(2, options);
    world.stopRegion('r1');
    setClocks(world, 'r1', yearMs);
    world.startRegion('r1');
    world.awaitLeaders();
    for (let count = 0; count < 20; count++) world.ask('r1', set('during', `${count}`));
    setClocks(world, 'r1', 0);
    healed(world);
    return world;
  }

  it('the timestamps of all regions stay ahead, and every region reports it', () => {
    const world = afterWrongClock();
    for (const region of world.regions) {
      const seconds = world.world(region).core('n1').status.metrics()['timestamps_ahead_seconds'] ?? 0;
      expect([inYears(1_000 * seconds), yearsAhead(world, region)]).toEqual([1, 1]);
    }
  });

  it.each([true, false])('a write replaces what its region has seen (consistent: %s)', (consistent) => {
    const world = afterWrongClock();
    for (const [region, value] of [
      ['r2', 'a'],
      ['r1', null],
      ['r2', 'b'],
      ['r1', 'c'],
    ] as const) {
      world.ask(region, value === null ? del('during', consistent) : set('during', value, consistent));
      world.run(1_500);
      expect(world.regions.map((at) => valueOf(world.ask(at, get('during'))))).toEqual([value, value]);
    }
  });

  it('the busier region wins a conflict instead of the later write, which goes to the ledger', () => {
    const world = afterWrongClock();
    world.cut('r1', 'r2');
    for (const key of ['a', 'b', 'k']) world.ask('r1', set(key, 'earlier'));
    world.run(2_000);
    world.ask('r2', set('k', 'later'));
    healed(world);
    expect(world.regions.map((at) => valueOf(world.ask(at, get('k'))))).toEqual(['earlier', 'earlier']);
    expect(world.world('r2').core('n1').status.conflictCounts()).toMatchObject([{ count: 1 }]);
  });

  it('leases and tombstones expire on time', () => {
    const world = afterWrongClock();
    world.ask('r1', { kind: 'leaseGrant', lease: 'l', ttlMs: 2_000, key: 'leased' });
    expect(world.ask('r1', { ...set('leased', 'v'), lease: 'l' } as Operation)).toMatchObject({ outcome: 'applied' });
    world.ask('r2', del('during'));
    world.run(1_500);
    expect(valueOf(world.ask('r2', get('leased')))).not.toBeNull();
    world.run(4_000);
    for (const region of world.regions)
      expect([valueOf(world.ask(region, get('leased'))), hasRecord(world, region, 'during')]).toEqual([null, false]);
  });

  it('a read of the history at a later time returns the value of that time', () => {
    const world = afterWrongClock({ history: true });
    const ask: Ask = (operation, options) => world.ask('r1', operation, options);
    const times = ['1', '2', '3'].map((value) => {
      ask(set('k', value));
      world.run(100);
      return trueMs(world) - 50;
    });
    expect(times.map((timeMs) => rangeOf(ask, 'k', { timeMs }).map(textOf))).toEqual([['1'], ['2'], ['3']]);
  });
});
