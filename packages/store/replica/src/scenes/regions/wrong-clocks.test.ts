import type { Operation } from '@skerry/api';
import { stampFromText } from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { expiring } from '../../testing/deadlines.ts';
import { addElement, connectOnly, del, elements, evict, hasRecord, healed, started } from '../../testing/evictions.ts';
import { GlobalWrite } from '../../testing/global.ts';
import { rangeOf, textOf, type Ask } from '../../testing/history.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf, versionIn } from '../../testing/world.ts';

const hourMs = 3_600_000;
const yearMs = 365 * 24 * hourMs;
const trueMs = (world: RegionsWorld): number => 1_700_000_000_000 + world.nowMs;
const inYears = (ms: number): number => Math.round(ms / yearMs) || 0;

/** Writes a key, and returns how many years its timestamp is ahead. Time that the world has skipped counts as ahead. */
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

  it('does not reach the timestamps of an offline region when the node follows it at last', () => {
    const world = started(2);
    connectOnly(world);
    setClocks(world, 'r1', yearMs);
    world.run(100);
    world.skip(2 * hourMs);
    expect([yearsAhead(world, 'r1'), doubts(world)]).toEqual([0, [true]]);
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

function restart(world: RegionsWorld, offsetMs: number): void {
  world.stopRegion('r1');
  setClocks(world, 'r1', offsetMs);
  world.startRegion('r1');
}

/** Whether each node of r1 has its clock in doubt. */
function doubts(world: RegionsWorld): boolean[] {
  const region = world.world('r1');
  return region.names.map((node) => region.core(node).status.clockStatus().isInDoubt);
}

/** How many hours the newest timestamp of each region is ahead. */
function hoursAhead(world: RegionsWorld): number[] {
  return world.regions.map((at) => Math.round(world.world(at).core('n1').status.clockStatus().stampsAheadMs / hourMs));
}

describe('a wrong clock that two other regions contradict (I40)', () => {
  it.each([
    [1, yearMs],
    [3, yearMs],
    [1, 5 * hourMs],
    [3, -yearMs],
  ])('harms no value or timestamp, from the first request after a start (%i nodes, %i ms)', (size, offsetMs) => {
    const world = started(3, { nodes: [size, 1, 1] });
    world.ask('r2', expiring(hourMs, addElement('k', 'old')));
    healed(world);
    restart(world, offsetMs);
    const calls = world
      .world('r1')
      .names.flatMap((node) => [
        world.call('r1', { ...addElement('k', 'local'), consistent: false } as Operation, { node }),
        world.call('r1', addElement('k', 'consistent'), { node }),
        world.call('r1', expiring(hourMs, set(`session-${node}`, 'v')), { node }),
      ]);
    const deadlines = calls.map((call) => (world.settle(call) as { expiresAtMs?: number }).expiresAtMs ?? Number.NaN);
    expect(deadlines.map((ms) => Math.round((ms - trueMs(world)) / hourMs))).toEqual(calls.map(() => 1));
    healed(world);
    for (const at of world.regions) expect(elements(world, at)?.toSorted()).toEqual(['consistent', 'local', 'old']);
    expect(hoursAhead(world)).toEqual([0, 0, 0]);
  });

  it('is outvoted in a region that starts empty, once that has met the others', () => {
    const world = started(3);
    world.world('r1').wipe('n1');
    restart(world, yearMs);
    healed(world);
    world.run(2_000);
    expect([yearsAhead(world, 'r1'), ...hoursAhead(world)]).toEqual([0, 0, 0, 0]);
  });

  it('is outvoted when the nodes of its region start one after the other', () => {
    const world = started(3, { nodes: [3, 1, 1] });
    world.ask('r2', expiring(hourMs, addElement('k', 'old')));
    healed(world);
    world.stopRegion('r1');
    setClocks(world, 'r1', yearMs);
    world.world('r1').start('n1');
    world.run(4_000);
    const waiting = world.call('r1', addElement('k', 'new'));
    world.world('r1').start('n2');
    world.settle(waiting);
    world.run(2_000);
    expect(elements(world, 'r2')?.toSorted()).toEqual(['new', 'old']);
  });

  it('is outvoted on every node right after it has jumped back, and still shows in the status', () => {
    const world = started(3, { nodes: [3, 1, 1] });
    world.run(3_000);
    setClocks(world, 'r1', -yearMs);
    for (const waitMs of [0, 6_000]) {
      world.run(waitMs);
      for (const node of world.world('r1').names)
        expect(world.ask('r1', expiring(hourMs, set('k', 'v', false)), { node })).toMatchObject({
          expiresAtMs: expect.closeTo(trueMs(world) + hourMs, -4),
        });
    }
    expect(world.ask('r2', { kind: 'regions' })).toMatchObject({
      regions: expect.arrayContaining([
        expect.objectContaining({ region: 'r1', clockOffsetMs: expect.closeTo(-yearMs, -4) }),
      ]),
    });
  });
});

describe('a region that starts a year after the time that it has stored (I40)', () => {
  it.each([1, 3])('takes writes offline with limited timestamps, also after another restart (%i nodes)', (size) => {
    const world = started(3, { nodes: [size, 1, 1] });
    world.ask('r2', expiring(hourMs, set('session', 'v')));
    healed(world);
    connectOnly(world, 'r2r3');
    for (let count = 0; count < 2; count++) {
      restart(world, yearMs);
      expect([yearsAhead(world, 'r1', false), yearsAhead(world, 'r1')]).toEqual([0, 0]);
      expect([valueOf(world.ask('r1', get('session'))), doubts(world)[0]]).toEqual([null, true]);
    }
    healed(world);
    world.until(() => !doubts(world).includes(true));
    for (const at of world.regions) expect(valueOf(world.ask(at, get('session')))).toBe('v');
    expect(hoursAhead(world)).toEqual([0, 0, 0]);
  });

  it('keeps the limit while the only other region disagrees, and neither follows the other', () => {
    const world = started(2);
    expect(new GlobalWrite(world, expiring(hourMs, set('claim', 'first')), { region: 'r2' }).settle()).toBe('applied');
    restart(world, yearMs);
    expect([yearsAhead(world, 'r1'), yearsAhead(world, 'r1', false), yearsAhead(world, 'r2')]).toEqual([0, 0, 0]);
    const times = world.regions.map((at) => world.world(at).core('n1').status.clockStatus().nowMs);
    expect(times.map((ms) => inYears(ms - trueMs(world)))).toEqual([1, 0]);
    const takeOver = { kind: 'swap', key: 'claim', oldValue: null, newValue: Uint8Array.of(1) } as const;
    new GlobalWrite(world, takeOver, { region: 'r1', clockOffsetMs: -yearMs }).settle();
    world.run(2_000);
    expect(valueOf(world.ask('r2', get('claim')))).toBe('first');
  });

  it('lifts the limit when one other region agrees', () => {
    const world = started(2);
    connectOnly(world);
    world.stopRegion('r1');
    world.skip(yearMs);
    world.startRegion('r1');
    expect(yearsAhead(world, 'r1')).toBe(0);
    world.heal();
    world.until(() => !doubts(world).includes(true));
    expect(yearsAhead(world, 'r1')).toBe(1);
  });

  it('deletes no expired value until an operator confirms the clock, which reaches all nodes and lasts', () => {
    const world = started(2, { nodes: [3, 1] });
    world.ask('r1', expiring(hourMs, set('session', 'v')));
    connectOnly(world);
    evict(world, 'r1', 'r2');
    restart(world, yearMs);
    world.run(10_000);
    expect([hasRecord(world, 'r1', 'session'), doubts(world)]).toEqual([true, [true, true, true]]);
    world.world('r1').linkEvent('n2', (core, now) => core.confirmClock(now));
    world.until(() => !hasRecord(world, 'r1', 'session') && !doubts(world).includes(true));
    restart(world, yearMs);
    expect(yearsAhead(world, 'r1')).toBe(1);
  });

  it('has no limit after a year of running, because it stores the time', () => {
    const world = started(2);
    connectOnly(world);
    world.skip(yearMs);
    world.run(1_000);
    restart(world, 0);
    expect([yearsAhead(world, 'r1'), doubts(world)]).toEqual([1, [false]]);
  });
});

describe('after an operator has confirmed a clock that is a year ahead', () => {
  /** r1 writes `during` with the wrong clock, which is then corrected. */
  function afterWrongClock(options: RegionsOptions = {}): RegionsWorld {
    const world = started(2, options);
    restart(world, yearMs);
    world.world('r1').linkEvent('n1', (core, now) => core.confirmClock(now));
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
