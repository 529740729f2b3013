import { nodeId, regionId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { PeerMessage } from '../messages/peer-message.ts';
import type { LinkMessage } from '../regions/frames/link-message.ts';
import { openProposalOf } from '../state/global/global-state.ts';
import type { VoterSet } from '../state/regions/voter-record.ts';
import { isVoter, startedWithQuickVoters, votersIn } from '../testing/departures.ts';
import { connectOnly, header } from '../testing/evictions.ts';
import {
  beginRead,
  beginWrite,
  globalMessagesIn,
  globalStateOf,
  isolate,
  markOf,
  partitionOf,
  readGlobally,
  readLocally,
  runToStep,
  startedWithHolder,
  writeGlobally,
} from '../testing/global.ts';
import { RegionsWorld, type RegionsOptions } from '../testing/regions-world.ts';
import { k1, partitionCount } from '../testing/spanning.ts';
import { set, swap, valueOf } from '../testing/world.ts';

/* I37: a dot that is used twice silently drops a write, so voters that may lack a decided dot must start a new era. */

const timing = { globalLockTtlMsMax: 100 };

const started = (count: number, options: RegionsOptions = {}): RegionsWorld =>
  startedWithHolder(count, { timing, ...options });

function setIn(world: RegionsWorld, region: string): VoterSet {
  return header(world, region).voters?.set ?? { version: 0, voters: [] };
}

function force(world: RegionsWorld, at: string, region: string, voting: boolean): void {
  expect(world.ask(at, { kind: 'forceVoters', region: regionId(region), voting })).toEqual({ kind: 'done' });
}

/** n1 leads partition 0, and n2 leads partition 1. */
function leadFromTwoNodes(world: RegionsWorld, region: string): void {
  for (const [partition, to] of ['n1', 'n2'].entries())
    world.ask(region, { kind: 'transferLeadership', partition, to: nodeId(to) }, { client: 'operator' });
}

const isOfPartition0 = (message: PeerMessage): boolean => message.kind === 'raft' && message.partition === 0;

/** Reconnects all regions, and asserts that they come to vote in one era and to have these values. */
function expectEverywhere(world: RegionsWorld, values: Record<string, string | null>): void {
  const { regions } = world;
  world.passes = () => true;
  world.heal();
  world.until(() => regions.every((at) => votersIn(world, at).length === regions.length && isVoter(world, at)));
  world.until(() => world.nowMs % 50 === 0 && world.isConverged());
  for (const region of regions)
    expect(Object.keys(values).map((key) => readGlobally(world, region, key))).toEqual(Object.values(values));
  const claims = regions.map((region) => beginWrite(world, region, swap('last', region, null)));
  expect(claims.filter((one) => one.settle() === 'applied')).toHaveLength(1);
  expect(new Set(regions.map((region) => markOf(world, region).era)).size).toBe(1);
}

describe('history 18: no dot is used twice', () => {
  it('after a region that has missed a write is forced to be the only voter', () => {
    const world = started(3);
    const { era } = markOf(world, 'r3');
    isolate(world, 'r3');
    const ana = beginWrite(world, 'r1', set('a', 'ana'));
    expect(ana.settle()).toBe('applied');
    for (const region of ['r1', 'r2']) force(world, 'r3', region, false);
    expect(globalStateOf(world, 'r3').markOf(era).prefix).toBe(1);
    expect(writeGlobally(world, 'r3', set('b', 'bob'))).toBe('applied');
    expectEverywhere(world, { a: 'ana', b: 'bob' });
    expect(markOf(world, 'r1').era).not.toBe(era);
    // Outcomes span eras.
    expect(writeGlobally(world, 'r3', swap('a', null, 'ana'))).toBe('applied');
    expect([ana.retry('r3').settle(), readGlobally(world, 'r3', 'a')]).toEqual(['applied', null]);
  });

  it('after a forced change, which leaves an open proposal unfinished and decides its call anew', () => {
    const world = started(3);
    const { era } = markOf(world, 'r1');
    const ana = beginWrite(world, 'r1', swap('k', 'ana', null));
    runToStep(world, 'r1', 'proposed');
    isolate(world, 'r1');
    force(world, 'r2', 'r1', false);
    expect(writeGlobally(world, 'r3', swap('k', 'bob', null))).toBe('applied');
    expectEverywhere(world, { k: 'bob' });
    expect(ana.settle()).toBe('refused');
    expect(openProposalOf(globalStateOf(world, 'r1').markOf(era))).toMatchObject({ first: 2 });
  });

  it('after a forced change, which restarts a write that takes all the room of a nearly full disk', () => {
    const world = started(3);
    world.world('r3').storage('n1').reserveBytes = 1_024;
    isolate(world, 'r3');
    // Bob gets the room when Ana times out, but can no longer log his request.
    beginWrite(world, 'r3', { ...set('a', 'ana'), with: { timeoutMs: 15_000 } });
    const bob = beginWrite(world, 'r3', set('b', 'bob'));
    world.run(16_000);
    for (const region of ['r1', 'r2']) force(world, 'r3', region, false);
    expect(bob.settle()).toBe('applied');
  });

  it('after all regions are restored from backups of different ages', () => {
    const world = started(3);
    const { era } = markOf(world, 'r1');
    const backups = new Map(world.regions.map((region) => [region as string, world.world(region).backup('n1')]));
    expect(writeGlobally(world, 'r1', set('a', 'ana'))).toBe('applied');
    world.run(1_000);
    backups.set('r1', world.world('r1').backup('n1'));
    for (const region of world.regions) world.stopRegion(region);
    isolate(world, 'r1');
    for (const [at, region] of world.regions.entries()) {
      world.world(region).restore('n1', backups.get(region)!);
      world.world(region).start('n1', { restoredAs: 7_001 + at });
    }
    const bob = beginWrite(world, 'r2', set('b', 'bob'));
    world.run(3_000);
    expect([readLocally(world, 'r1', 'a'), readLocally(world, 'r2', 'a'), bob.answer]).toEqual([
      'ana',
      null,
      undefined,
    ]);
    force(world, 'r2', 'r3', true);
    expect(bob.settle()).toBe('applied');
    expectEverywhere(world, { a: 'ana', b: 'bob' });
    expect(markOf(world, 'r1').era).not.toBe(era);
  });

  it.each([
    ['is restored from a backup', { restoredAs: 7_001 }],
    ['returns as a sole survivor', { alone: true }],
  ])('after the only region %s', (_, options) => {
    const world = started(1);
    const r1 = world.world('r1');
    const { era } = markOf(world, 'r1');
    world.run(1_000);
    const backup = r1.backup('n1');
    writeGlobally(world, 'r1', set('a', 'ana'));
    r1.crash('n1');
    r1.restore('n1', backup);
    r1.start('n1', options);
    expect(writeGlobally(world, 'r1', set('b', 'bob'))).toBe('applied');
    expect(['first', 'a', 'b'].map((key) => readGlobally(world, 'r1', key))).toEqual(['1', null, 'bob']);
    expect(globalStateOf(world, 'r1').markOf(era).prefix).toBe(1);
  });

  function join(world: RegionsWorld, a: string, b: string): void {
    world.ask(a, { kind: 'addRegion', region: regionId(b), urls: [`ws://${b}:1`] });
    world.ask(b, { kind: 'addRegion', region: regionId(a), urls: [`ws://${a}:1`] });
  }

  it('after two regions that have each decided writes alone are joined', () => {
    const world = new RegionsWorld({ nodes: [1, 1], joined: 0, timing });
    for (const region of world.regions) expect(writeGlobally(world, region, set(region, 'v'))).toBe('applied');
    expect(world.regions.map((region) => markOf(world, region).prefix)).toEqual([1, 1]);
    join(world, 'r1', 'r2');
    expectEverywhere(world, { r1: 'v', r2: 'v' });
  });

  it.each(['an era', 'no era'])('after a region with an era joins a cluster with %s, whose voters stay', (has) => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], joined: 2, timing });
    if (has === 'an era') writeGlobally(world, 'r1', set('a', 'ana'));
    else world.ask('r1', set('a', 'ana'), { regions: 'majority' });
    writeGlobally(world, 'r3', set('b', 'bob'));
    const [{ era }, lone] = [setIn(world, 'r1'), markOf(world, 'r3').era];
    join(world, 'r1', 'r3');
    world.until(() => {
      expect(votersIn(world, 'r1')).toContain('r2');
      return votersIn(world, 'r3').length === 3;
    });
    expect(setIn(world, 'r3').era).toBe(era);
    expectEverywhere(world, { a: 'ana', b: 'bob' });
    expect(markOf(world, 'r3').era).not.toBe(lone);
  });
});

describe('history 21: voters without an era', () => {
  it('exist only in a cluster from 0.8, because new founders choose one with their set', () => {
    const world = startedWithQuickVoters(3);
    expect(setIn(world, 'r1')).toMatchObject({ version: 1, era: expect.any(Number) });
    expect(writeGlobally(world, 'r2', set('k', 'v'))).toBe('applied');
    expect(world.regions.map((region) => setIn(world, region))).toEqual(world.regions.map(() => setIn(world, 'r1')));
    expect(setIn(world, 'r1').version).toBe(1);
  });

  it.each(['r1', 'r3'])('get one by a ballot, although %s is down', (down) => {
    const world = startedWithQuickVoters(3, { upgraded: ['r1', 'r2', 'r3'] });
    const before = setIn(world, 'r2');
    expect(before.era).toBeUndefined();
    world.stopRegion(down);
    expect(writeGlobally(world, 'r2', set('k', 'v'))).toBe('applied');
    expect(setIn(world, 'r2')).toEqual({ ...before, version: 2, era: markOf(world, 'r2').era });
    world.startRegion(down);
    expectEverywhere(world, { k: 'v' });
  });

  it('choose one era if all regions ask for it at once, and none without a majority', () => {
    const world = startedWithQuickVoters(3, { upgraded: ['r1', 'r2', 'r3'] });
    connectOnly(world);
    const claims = world.regions.map((region) => beginWrite(world, region, swap('k', region, null)));
    world.run(3_000);
    expect(world.regions.map((region) => setIn(world, region).era)).toEqual([undefined, undefined, undefined]);
    world.heal();
    const winners = world.regions.filter((_, at) => claims[at]!.settle() === 'applied');
    expect(winners).toHaveLength(1);
    expectEverywhere(world, { k: winners[0]! });
    expect(setIn(world, 'r1').version).toBe(2);
  });
});

describe('history 21: after a forced change', () => {
  it("another partition's holder, whose node still has the old era, decides nothing", () => {
    const world = started(3, { nodes: [3, 1, 1], partitionCount });
    const r1 = world.world('r1');
    leadFromTwoNodes(world, 'r1');
    connectOnly(world, 'r1r2');
    writeGlobally(world, 'r1', set(k1, 'old'));
    world.heal();
    world.until(() => world.isConverged());
    const { era, prefix, promised } = markOf(world, 'r1', 1);
    expect([r1.leader(0), r1.leader(1), promised?.region]).toEqual(['n1', 'n2', 'r1']);
    r1.passes = (_from, to, message) => to !== 'n2' || !isOfPartition0(message);
    force(world, 'r2', 'r3', true);
    world.until(() => markOf(world, 'r1').era !== era && markOf(world, 'r3').era !== era);
    const ana = beginWrite(world, 'r1', { ...swap(k1, 'ana', 'old'), with: { node: 'n2' } });
    const bob = beginWrite(world, 'r3', swap(k1, 'bob', 'old'));
    bob.settle();
    world.run(1_000);
    expect(r1.core('n2').replicasForTests[0]?.state.header.voters?.set.era).toBe(era);
    expect(globalStateOf(world, 'r1', 1).markOf(era)).toMatchObject({ prefix, proposal: { first: prefix + 1 } });
    r1.passes = () => true;
    expect([ana.settle(), bob.settle()].toSorted()).toEqual(['applied', 'refused']);
    expectEverywhere(world, { [k1]: ana.settle() === 'applied' ? 'ana' : 'bob' });
    expect(globalStateOf(world, 'r1', 1).markOf(era).prefix).toBe(prefix);
  });

  it('a read that began before it returns no write that only a minority has', () => {
    const world = started(5);
    const { era } = markOf(world, 'r1');
    const isHeld = (message: LinkMessage): boolean => message.kind === 'positions' && message.purpose === 'globalRead';
    world.passes = (_from, _to, message) => !isHeld(message);
    const read = beginRead(world, 'r2');
    force(world, 'r1', 'r5', true);
    world.until(() => world.regions.every((region) => markOf(world, region).era !== era));
    // r1 takes the first ballot of the era before the others see its request.
    world.passes = (_from, _to, message) => !isHeld(message) && message.kind !== 'entries';
    const write = beginWrite(world, 'r1', set('k', 'new'));
    world.run(30);
    const hasCommit = (message: LinkMessage): boolean =>
      globalMessagesIn(message).some(({ kind }) => kind === 'commit');
    world.passes = (_from, to, message) => !isHeld(message) && (to === 'r2' || !hasCommit(message));
    world.until(() => partitionOf(world, 'r2').read('k') !== null);
    expect(world.regions.map((region) => markOf(world, region).prefix)).toEqual([1, 1, 0, 0, 0]);
    world.passes = (_from, _to, message) => !hasCommit(message);
    world.run(700);
    expect(read.answer).toBeUndefined();
    world.passes = () => true;
    expect([valueOf(world.settle(read)), write.settle()]).toEqual(['new', 'applied']);
  });

  it('in two regions at once, neither counts the other until they have the same era', () => {
    const world = started(3);
    world.stopRegion('r3');
    world.passes = (_from, _to, message) => message.kind !== 'voters' && message.kind !== 'beat';
    for (const region of ['r1', 'r2']) force(world, region, 'r3', false);
    const [first, second] = [setIn(world, 'r1'), setIn(world, 'r2')];
    expect(first).toEqual({ ...second, era: first.era });
    expect(first.era).not.toBe(second.era);
    const reads = ['r1', 'r2'].map((region) => beginRead(world, region, 'first'));
    const claims = ['r1', 'r2'].map((region) => beginWrite(world, region, swap('k', region, null)));
    world.run(1_500);
    expect([...reads, ...claims].map(({ answer }) => answer)).toEqual([undefined, undefined, undefined, undefined]);
    world.passes = () => true;
    expect(reads.map((call) => valueOf(world.settle(call)))).toEqual(['1', '1']);
    expect(claims.map((one) => one.settle()).toSorted()).toEqual(['applied', 'refused']);
    expect(setIn(world, 'r1')).toEqual(setIn(world, 'r2'));
  });
});
