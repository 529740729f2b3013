import { regionId, utf8Encode } from '@skerry/base';
import type { Operation, VotersAnswer } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { rememberingCaller } from '../../testing/departures.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { get, set, swap, valueOf } from '../../testing/world.ts';

const majority = { regions: 'majority' } as const;
const timing = { globalLockTtlMsMax: 1_000 };

function votersOf(world: RegionsWorld, region: string): VotersAnswer {
  return world.ask(region, { kind: 'voters' }) as VotersAnswer;
}

/** A voter that does not count is shown in parentheses. */
function shown({ voters }: VotersAnswer): string {
  return voters.map(({ region, counts }) => (counts ? region : `(${region})`)).join(' ');
}

function untilVoters(world: RegionsWorld, region: string, wanted: string): void {
  for (let left = 200; left > 0 && shown(votersOf(world, region)) !== wanted; left--) world.run(100);
  expect(shown(votersOf(world, region))).toBe(wanted);
}

function founded(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing, ...options });
  world.awaitLeaders();
  const regions = world.regions.slice(0, options.joined);
  for (const region of regions) world.until(() => votersOf(world, region).version === 1);
  return world;
}

function isolate(world: RegionsWorld, region: string): void {
  for (const other of world.regions) if (other !== region) world.cut(region, other);
}

function rebuild(world: RegionsWorld, region: string): void {
  world.stopRegion(region);
  for (const name of world.world(region).names) world.world(region).wipe(name);
  world.startRegion(region);
}

// Found by the simulator: `--voters`, seed 4300197.
it('I19: rebuilt regions cannot bootstrap a second voter set with a region that missed the first one', () => {
  const world = new RegionsWorld({ nodes: [1, 1, 1], timing });
  // r3 sends its agreement, but never learns that of the others.
  world.passes = (_, to, message) => to === 'r3' || !['voters', 'beat'].includes(message.kind);
  world.awaitLeaders();
  world.run(2_000);
  world.passes = (_, to, message) => to !== 'r3' || !['voters', 'beat'].includes(message.kind);
  world.until(() => votersOf(world, 'r1').version === 1 && votersOf(world, 'r2').version === 1);
  isolate(world, 'r3');
  expect(votersOf(world, 'r3').version).toBe(0);
  expect(world.ask('r1', set('k', 'v'), majority)).toMatchObject({ replicatedTo: ['r1', 'r2'] });
  rebuild(world, 'r1');
  rebuild(world, 'r2');
  world.passes = () => true;
  world.heal();
  world.run(10_000);
  expect(world.ask('r1', get('k'), { ...majority, timeoutMs: 2_000 })).toMatchObject({ timeout: true });
  expect(world.regions.filter((region) => votersOf(world, region).mayVote)).toEqual(['r3']);
  expect(world.ask('r3', { kind: 'forceVoters', region: regionId('r1'), voting: true })).toEqual({ kind: 'done' });
  untilVoters(world, 'r1', 'r1 r2 r3');
});

describe('a call with the option `regions`', () => {
  it.each([
    ['direct links', {}],
    ['a link with a log', { linkHasLog: true }],
    ['placed partitions', { nodes: [2, 2, 1], partitionCount: 3, replication: 1 }],
  ] as const)('a majority read finds a majority write after the loss of its region, with %s', (_, options) => {
    const world = founded(options);
    world.run(1_000);
    world.cut('r1', 'r2');
    world.cut('r3', 'r2');
    const keys = ['a', 'b', 'c', 'd'];
    for (const key of keys)
      expect(world.ask('r1', set(key, 'kept'), majority)).toMatchObject({ valid: true, replicatedTo: ['r1', 'r3'] });
    world.stopRegion('r1');
    world.heal();
    expect(valueOf(world.ask('r2', get('a')))).toBeNull();
    for (const key of keys) expect(valueOf(world.ask('r2', get(key), majority))).toBe('kept');
  });

  it("does not wait for a link's log (such as a NATS stream) that has stalled", () => {
    const world = founded({ linkHasLog: true });
    world.run(1_000);
    world.logsStall = true;
    expect(world.ask('r1', set('k', 'v'), { ...majority, timeoutMs: 700 })).toMatchObject({ valid: true });
  });

  it('keeps its write if the deadline passes, and names the regions that have the write', () => {
    const world = founded();
    isolate(world, 'r3');
    expect(world.ask('r1', set('k', 'v'), { regions: 'all', timeoutMs: 300 })).toMatchObject({
      outcome: 'applied',
      valid: false,
      timeout: true,
      replicatedTo: ['r1', 'r2'],
    });
    expect(valueOf(world.ask('r1', get('k')))).toBe('v');
  });

  it('compares a swap with the value in a majority of regions, and does not apply the swap without a majority', () => {
    const world = founded();
    isolate(world, 'r2');
    world.ask('r1', set('k', '1'), majority);
    const late = world.ask('r2', swap('k', '2', null), { ...majority, timeoutMs: 300 });
    expect(late).toMatchObject({ outcome: 'notApplied', timeout: true });
    world.heal();
    expect(world.ask('r2', swap('k', '2', null), majority)).toMatchObject({ outcome: 'refused' });
  });

  it('acknowledges a cross-partition transaction only when another region has its writes to all partitions', () => {
    const world = founded({ partitionCount: 2 });
    world.run(1_000);
    const then = ['a', 'b', 'c', 'd'].map((key) => ({ kind: 'set' as const, key, value: utf8Encode('v') }));
    const txn: Operation = { kind: 'txn', compares: [], then, otherwise: [] };
    world.passes = (_from, _to, { kind }, partition) => kind !== 'entries' || partition === 0;
    const call = world.call('r1', txn, majority);
    world.run(2_000);
    expect(call.answer).toBeUndefined();
    world.passes = () => true;
    expect(world.settle(call)).toMatchObject({ outcome: 'applied', timeout: false });
  });

  it('completes although its partition splits meanwhile', () => {
    const world = founded();
    // Only the first split needs the other regions.
    world.ask('r1', { kind: 'splitPartitions', count: 2 });
    world.run(2_000);
    isolate(world, 'r1');
    const call = world.call('r1', set('k', 'v'), majority);
    expect(world.ask('r1', { kind: 'splitPartitions', count: 4 })).toEqual({ kind: 'done' });
    world.heal();
    expect(world.settle(call)).toMatchObject({ valid: true });
    expect(valueOf(world.ask('r2', get('k'), majority))).toBe('v');
  });

  it('completes a read although a region is lost between reporting new entries and sending them', () => {
    const world = founded();
    world.passes = (from, _to, { kind }) => (from === 'r1' ? kind !== 'entries' : kind !== 'positions');
    world.ask('r1', set('k', 'lost'));
    const call = world.call('r2', get('k'), majority);
    world.run(100);
    world.stopRegion('r1');
    world.passes = () => true;
    expect(valueOf(world.settle(call))).toBeNull();
  });

  it('takes one round trip, and concurrent calls share their requests', () => {
    const world = founded({ nodes: [3, 3, 3], frameDelayMs: 39, delayMsMax: 1 });
    world.run(2_000);
    const timed = (operations: readonly Operation[], options = {}): number => {
      const startMs = world.nowMs;
      for (const call of operations.map((one) => world.call('r1', one, options))) world.settle(call);
      return world.nowMs - startMs;
    };
    const requests = (): number =>
      world.world('r1').core('n1').status.metrics()['region_position_requests_total'] ?? NaN;
    const commitMs = timed([set('k', 'plain')]);
    expect(requests()).toBe(0);
    world.run(100);
    expect(timed([set('k', 'v')], majority)).toBeLessThanOrEqual(80 + 2 * commitMs + 10);
    const reads = Array.from({ length: 100 }, () => get('k'));
    expect(timed(reads, majority)).toBeLessThan(120);
    expect(requests()).toBe(4);
  });

  it('is rejected before it writes if it asks for more regions than exist, or is quorum-less', () => {
    const world = founded();
    expect(world.ask('r1', set('k', 'v'), { regions: 4 })).toMatchObject({ code: 'BAD_REQUEST' });
    expect(world.ask('r1', set('k', 'v', false), majority)).toMatchObject({ code: 'BAD_REQUEST' });
    expect(valueOf(world.ask('r1', get('k')))).toBeNull();
  });

  it("waits for the node's pending writes too, if it is a `replicated` barrier", () => {
    const world = founded({ partitionCount: 2 });
    world.ask('r1', set('k', 'v', false));
    expect(world.ask('r1', { kind: 'replicated' }, { regions: 'all' })).toMatchObject({ timeout: false });
    expect(valueOf(world.ask('r3', get('k')))).toBe('v');
  });
});

describe('the voting regions', () => {
  const evict = (region: string) => ({ kind: 'evictRegion', region: regionId(region) }) as const;

  it('are not established while a region is missing', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1] });
    isolate(world, 'r3');
    world.run(4_000);
    expect(votersOf(world, 'r1')).toMatchObject({ version: 0, pending: expect.stringContaining('r3') as string });
  });

  it('lose a region that a majority evicts, ignore evictions by a minority, and readmit a region that returns', () => {
    const world = founded();
    isolate(world, 'r3');
    world.ask('r3', evict('r1'));
    world.ask('r3', evict('r2'));
    world.ask('r1', evict('r3'));
    untilVoters(world, 'r1', 'r1 r2');
    expect(world.ask('r3', set('k', 'minority'), { ...majority, timeoutMs: 3_000 })).toMatchObject({ valid: false });
    expect(votersOf(world, 'r3')).toMatchObject({
      version: 1,
      pending: expect.stringContaining('still votes') as string,
    });
    world.heal();
    untilVoters(world, 'r3', 'r1 r2 r3');
  });

  it('wait for the longest lock TTL between changes', () => {
    const world = founded({ nodes: [1, 1, 1, 1] });
    world.stopRegion('r4');
    world.ask('r1', evict('r4'));
    world.until(() => votersOf(world, 'r1').version === 2);
    const changedMs = world.nowMs;
    world.stopRegion('r3');
    world.ask('r1', evict('r3'));
    world.until(() => votersOf(world, 'r1').version === 3);
    expect(world.nowMs - changedMs).toBeGreaterThan(timing.globalLockTtlMsMax);
  });

  it('do not count a rebuilt region until it has caught up, and let it vote one TTL later', () => {
    const world = founded();
    isolate(world, 'r2');
    world.ask('r1', set('k', 'kept'), majority);
    rebuild(world, 'r3');
    world.heal();
    isolate(world, 'r1');
    world.run(3_000);
    for (const region of ['r2', 'r3'])
      expect(world.ask(region, get('k'), { ...majority, timeoutMs: 1_000 })).toMatchObject({ timeout: true });
    expect(shown(votersOf(world, 'r2'))).toBe('r1 r2 (r3)');
    world.heal();
    untilVoters(world, 'r3', 'r1 r2 r3');
    expect(votersOf(world, 'r3').mayVote).toBe(false);
    isolate(world, 'r1');
    expect(valueOf(world.ask('r3', get('k'), majority))).toBe('kept');
    world.run(1_500);
    expect(votersOf(world, 'r3').mayVote).toBe(true);
  });

  it('readmit a rebuilt region in a cluster of two regions', () => {
    const world = founded({ nodes: [1, 1] });
    world.ask('r1', set('k', 'kept'), majority);
    rebuild(world, 'r2');
    world.awaitLeaders();
    expect(valueOf(world.ask('r2', get('k'), majority))).toBe('kept');
  });

  it('admit an added region', () => {
    const world = founded({ joined: 2 });
    world.ask('r1', set('k', 'kept'), majority);
    world.ask('r1', { kind: 'addRegion', region: regionId('r3'), urls: ['ws://r3:1'] });
    world.ask('r3', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1:1'] });
    untilVoters(world, 'r3', 'r1 r2 r3');
    expect(valueOf(world.ask('r3', get('k')))).toBe('kept');
  });

  it('are forgotten by a rebuilt region that had started as a cluster of its own, once any of its nodes learns that another region knows it', () => {
    const world = new RegionsWorld({ nodes: [3, 1, 1], timing, joined: 1 });
    const add = (by: string, region: string): unknown =>
      world.ask(by, { kind: 'addRegion', region: regionId(region), urls: [`ws://${region}:1`] });
    world.awaitLeaders();
    world.ask('r1', set('k', 'kept'), majority);
    for (const region of ['r2', 'r3']) {
      add('r1', region);
      add(region, 'r1');
    }
    untilVoters(world, 'r3', 'r1 r2 r3');
    isolate(world, 'r1');
    rebuild(world, 'r1');
    expect(world.ask('r1', set('lone', 'v'), majority)).toMatchObject({ replicatedTo: ['r1'] });
    const r1 = world.world('r1');
    const follower = r1.names.find((name) => name !== r1.leader(0)) ?? 'n1';
    r1.linkEvent(follower, (core, now) => core.admit(rememberingCaller(world, 'r2', 'r1'), now));
    world.until(() => r1.core('n1').status.regions().length > 1);
    expect(votersOf(world, 'r1')).toMatchObject({ version: 0, mayVote: false });
    world.heal();
    expect(valueOf(world.ask('r1', get('k'), majority))).toBe('kept');
    untilVoters(world, 'r1', 'r1 r2 r3');
  });

  it('can be forced when a majority is lost', () => {
    const world = founded({ nodes: [3, 1] });
    world.stopRegion('r2');
    const call = world.call('r1', set('k', 'v'), majority);
    world.run(1_000);
    expect(world.ask('r1', { kind: 'forceVoters', region: regionId('r2'), voting: false })).toEqual({ kind: 'done' });
    expect(world.settle(call)).toMatchObject({ valid: true, replicatedTo: ['r1'] });
  });

  it('consist of the only region in a single-region cluster', () => {
    const world = new RegionsWorld({ nodes: [3] });
    expect(world.ask('r1', set('k', 'v'), majority)).toMatchObject({ valid: true, replicatedTo: ['r1'] });
    expect(votersOf(world, 'r1')).toMatchObject({ version: 1, mayVote: true });
  });
});
