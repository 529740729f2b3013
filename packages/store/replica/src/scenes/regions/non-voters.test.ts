import { regionId } from '@skerry/base';
import type { Answer, RegionCount, VotersAnswer } from '@skerry/api';
import { describe, expect, it, vi } from 'vitest';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';
import { VoterView } from '../../regions/voters/voter-view.ts';

const done = { kind: 'done' };
const links = [
  ['direct links', false],
  ['a link with a log', true],
] as const;

function started(count: number, options: RegionsOptions = {}): RegionsWorld {
  return new RegionsWorld({ nodes: Array<number>(count).fill(1), timing: { globalLockTtlMsMax: 300 }, ...options });
}

function votersOf(world: RegionsWorld, region: string): VotersAnswer {
  return world.world(region).core('n1').status.votingRegions();
}

/** A voter that does not count is shown in parentheses. */
function shown(world: RegionsWorld, region: string): string {
  return votersOf(world, region)
    .voters.map((voter) => (voter.counts ? voter.region : `(${voter.region})`))
    .join(' ');
}

function untilVoters(world: RegionsWorld, wanted: string, regions: readonly string[] = world.regions): void {
  const isSettled = (region: string): boolean => shown(world, region) === wanted && votersOf(world, region).version > 0;
  for (let left = 200; left > 0 && !regions.every(isSettled); left--) world.run(100);
  expect(regions.map((region) => shown(world, region))).toEqual(regions.map(() => wanted));
}

function setVoting(world: RegionsWorld, at: string, [region, voting]: readonly [string, boolean]): Answer {
  return world.ask(at, { kind: 'setVoting', region: regionId(region), voting });
}

function add(world: RegionsWorld, at: string, region: string): void {
  expect(world.ask(at, { kind: 'addRegion', region: regionId(region), urls: [`ws://${region}`] })).toEqual(done);
}

function write(world: RegionsWorld, at: string, regions: RegionCount): Answer {
  return world.ask(at, set('k', `${at} ${regions}`), { regions, timeoutMs: 800 });
}

function rebuild(world: RegionsWorld, region: string): void {
  world.stopRegion(region);
  world.world(region).wipe('n1');
  world.startRegion(region);
}

/** Cuts every link of a spoke, except the one to r1. */
function cutSpokes(world: RegionsWorld, spokes: readonly string[]): void {
  for (const spoke of spokes) for (const other of world.regions.slice(1)) if (other !== spoke) world.cut(spoke, other);
}

describe('calls in a cluster with non-voting regions', () => {
  it.each(links)(
    'count only voters if `regions` is at most the number of voters, and all regions otherwise, with %s',
    (_, linkHasLog) => {
      const world = started(5, { nonVoters: ['r4', 'r5'], linkHasLog });
      untilVoters(world, 'r1 r2 r3');
      expect(votersOf(world, 'r4')).toMatchObject({ version: 1, mayVote: false, pending: null });
      expect(write(world, 'r4', 'all')).toMatchObject({ valid: true, replicatedTo: world.regions });
      expect(write(world, 'r4', 1)).toMatchObject({ valid: true });
      expect(write(world, 'r4', 6)).toMatchObject({ code: 'BAD_REQUEST' });
      world.stopRegion('r5');
      expect(write(world, 'r4', 3)).toMatchObject({ valid: true, replicatedTo: ['r1', 'r2', 'r3'] });
      const up = ['r1', 'r2', 'r3', 'r4'];
      expect(write(world, 'r1', 4)).toMatchObject({ valid: true, replicatedTo: up });
      expect(valueOf(world.ask('r4', get('k'), { regions: 4 }))).toBe('r1 4');
      expect(write(world, 'r1', 'all')).toMatchObject({ timeout: true, replicatedTo: up });
      const waiting = world.call('r1', set('k', 'v'), { regions: 'all' });
      world.ask('r1', { kind: 'evictRegion', region: regionId('r5') });
      expect(world.settle(waiting)).toMatchObject({ valid: true, replicatedTo: up });
    },
  );

  it('I19: cannot replace a majority of the voters by non-voters', () => {
    const world = started(5, { nonVoters: ['r3', 'r4', 'r5'] });
    untilVoters(world, 'r1 r2');
    world.stopRegion('r2');
    for (const regions of ['majority', 2, 4] as const)
      expect(write(world, 'r3', regions)).toMatchObject({ timeout: true });
    world.run(1_000);
    expect(write(world, 'r3', 'reachable')).toMatchObject({ valid: true, replicatedTo: ['r1', 'r3', 'r4', 'r5'] });
  });

  it("contact no non-voter with `regions: majority`, and wait for a non-voter's writes in a read with `regions: all`", () => {
    const world = started(3, { nonVoters: ['r3'] });
    untilVoters(world, 'r1 r2');
    const asked = new Set<string>();
    world.passes = (_, to, { kind }) => {
      if (kind === 'positionsAsk') asked.add(to);
      return kind !== 'entries';
    };
    world.ask('r3', set('k', 'v'));
    expect(valueOf(world.ask('r1', get('k'), { regions: 'majority' }))).toBeNull();
    expect([...asked]).toEqual(['r2']);
    const read = world.call('r1', get('k'), { regions: 'all' });
    world.run(300);
    world.passes = () => true;
    expect(valueOf(world.settle(read))).toBe('v');
  });
});

describe("a region's role as voter or non-voter", () => {
  it('can be set by a command, and then survives restarts and a rebuild with the opposite setting', () => {
    const world = started(3, { nonVoters: ['r3'] });
    untilVoters(world, 'r1 r2');
    expect(setVoting(world, 'r1', ['r3', true])).toEqual(done);
    untilVoters(world, 'r1 r2 r3');
    expect(setVoting(world, 'r3', ['r1', false])).toEqual(done);
    untilVoters(world, 'r2 r3');
    for (const region of world.regions) world.stopRegion(region);
    for (const region of world.regions) world.startRegion(region);
    rebuild(world, 'r1');
    world.run(3_000);
    for (const region of world.regions) expect(votersOf(world, region)).toMatchObject({ version: 3, pending: null });
    expect(world.ask('r1', { kind: 'regions' })).toMatchObject({ regions: [{ nonVoting: true }, {}, {}] });
  });

  it('is forgotten when the region is removed and its name is used again', () => {
    const world = started(3, { nonVoters: ['r2'] });
    untilVoters(world, 'r1 r3');
    setVoting(world, 'r1', ['r3', false]);
    untilVoters(world, 'r1');
    world.stopRegion('r3');
    world.ask('r1', { kind: 'evictRegion', region: regionId('r3') });
    expect(world.ask('r1', { kind: 'removeRegion', region: regionId('r3') })).toEqual(done);
    rebuild(world, 'r3');
    add(world, 'r1', 'r3');
    untilVoters(world, 'r1 r3');
  });

  it('changes when the region restarts with a different setting', () => {
    const nonVoters = ['r2'];
    const world = started(2, { nonVoters });
    untilVoters(world, 'r1');
    nonVoters.pop();
    world.stopRegion('r2');
    world.startRegion('r2');
    untilVoters(world, 'r1 r2');
  });

  it('keeps a new region out of the voters from the start, by its setting or by the command that adds it', () => {
    const world = started(4, { joined: 2, nonVoters: ['r3'] });
    untilVoters(world, 'r1 r2', ['r1', 'r2']);
    // The voter record of r3 arrives long before its role.
    world.passes = (from, _, { kind }) => from !== 'r3' || kind !== 'beat';
    add(world, 'r1', 'r3');
    add(world, 'r3', 'r1');
    expect(world.ask('r1', { kind: 'addNonVoter', region: regionId('r4'), urls: [] })).toEqual(done);
    add(world, 'r4', 'r1');
    world.run(2_000);
    world.passes = () => true;
    world.run(2_000);
    for (const region of world.regions) expect(votersOf(world, region)).toMatchObject({ version: 1, pending: null });
  });

  it('cannot be changed for the last voter, and a cluster without voters says so in its errors', () => {
    const world = started(2, { nonVoters: ['r1', 'r2'] });
    world.run(2_000);
    const detail = 'no region votes; run skerry region set-voting NAME true';
    expect(write(world, 'r1', 'majority')).toMatchObject({ code: 'BAD_REQUEST', detail });
    expect(votersOf(world, 'r2')).toMatchObject({ version: 0, pending: detail });
    expect(setVoting(world, 'r1', ['r2', true])).toEqual(done);
    untilVoters(world, 'r2');
    expect(setVoting(world, 'r1', ['r2', false])).toMatchObject({ code: 'BAD_REQUEST' });
    expect(setVoting(world, 'r1', ['r9', false])).toMatchObject({ code: 'REGION_UNKNOWN' });
  });

  it('is unchanged when a non-voter forces lost voters out, and the non-voter takes over once no voter is left', () => {
    const world = started(3, { nonVoters: ['r3'] });
    untilVoters(world, 'r1 r2');
    const force = (region: string, voting: boolean): Answer =>
      world.ask('r3', { kind: 'forceVoters', region: regionId(region), voting });
    for (const [lost, left] of [
      ['r1', 'r2'],
      ['r2', 'r3'],
    ] as const) {
      expect(force('r3', true)).toMatchObject({ code: 'BAD_REQUEST' });
      world.stopRegion(lost);
      world.ask('r3', { kind: 'evictRegion', region: regionId(lost) });
      expect(force(lost, false)).toEqual(done);
      expect(write(world, 'r3', 'majority')).toMatchObject({ valid: true, replicatedTo: [left] });
    }
  });
});

describe.each(links)('regions that reach only r1, with %s,', (_, linkHasLog) => {
  it('agree on the first set of voting regions', () => {
    const world = started(3, { linkHasLog });
    cutSpokes(world, ['r2', 'r3']);
    untilVoters(world, 'r1 r2 r3');
    expect(write(world, 'r1', 'majority')).toMatchObject({ valid: true });
    expect(write(world, 'r2', 'all')).toMatchObject({ valid: true });
  });

  it('become voters one at a time, each after the previous one has caught up', () => {
    const world = started(6, { joined: 3, linkHasLog });
    const spokes = ['r4', 'r5', 'r6'];
    cutSpokes(world, spokes);
    untilVoters(world, 'r1 r2 r3', ['r1']);
    world.passes = (_, to, { kind }) => kind !== 'positions' || !spokes.includes(to);
    for (const spoke of spokes) {
      add(world, 'r1', spoke);
      add(world, spoke, 'r1');
    }
    world.run(5_000);
    expect(shown(world, 'r1')).toBe('r1 r2 r3 (r4)');
    expect(votersOf(world, 'r1').pending).toContain('r6 does not vote yet: r4 must catch up first');
    expect(write(world, 'r1', 'majority')).toMatchObject({ valid: true });
    world.passes = () => true;
    untilVoters(world, 'r1 r2 r3 r4 r5 r6');
    expect(write(world, 'r6', 'majority')).toMatchObject({ valid: true });
  });
});

it('an idle leader checks about once a second whether the set of voting regions must change', () => {
  const world = started(2);
  untilVoters(world, 'r1 r2');
  world.run(2_000);
  const compared = vi.spyOn(VoterView.prototype, 'wantedVoters');
  world.run(3_000);
  const count = compared.mock.calls.length;
  compared.mockRestore();
  expect(count).toBeGreaterThan(0);
  expect(count).toBeLessThanOrEqual(16);
});

it('24 regions that all vote agree on the first voter set', () => {
  const world = started(24);
  untilVoters(world, world.regions.toSorted().join(' '));
  expect(write(world, 'r24', 'majority')).toMatchObject({ valid: true });
});
