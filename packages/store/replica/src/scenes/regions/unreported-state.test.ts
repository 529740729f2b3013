import { nodeId, type ReplicaId } from '@skerry/base';
import { partitionOf, type Answer, type ControlOperation, type Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import type { Replica } from '../../replica.ts';
import { isVoter, startedWithQuickVoters, untilUnderLoad } from '../../testing/departures.ts';
import { connectOnly, del, header } from '../../testing/evictions.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { k0, k1, k2, partitionCount, put, read, txn, valuesOf } from '../../testing/spanning.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/* I19: positions in the logs, and the heartbeats that report them, do not show all that a region has applied. */

const majority = { regions: 'majority', timeoutMs: 6_000 } as const;

function stateIn(world: RegionsWorld, region: string, partition = 0): Replica['state'] {
  return (world.world(region).core('n1').replicasForTests[partition] as Replica).state;
}

/** Keys in the partition of `k1`. */
const [later = '', earlier = '', load = ''] = Array.from({ length: 30 }, (_, i) => `other${i}`).filter(
  (key) => partitionOf(key, partitionCount) === 1,
);

/** Makes a majority call in a region under load, and asserts that it completes in time. */
function askMajority(world: RegionsWorld, region: string, operation: Operation | ControlOperation): Answer | undefined {
  const call = world.call(region, operation, majority);
  untilUnderLoad(world, () => call.answer !== undefined, { region, key: load });
  expect(call.answer, `the call in ${region}`).toMatchObject({ timeout: false });
  return call.answer;
}

const majorityValue = (world: RegionsWorld, region: string, key: string): string | null =>
  valueOf(askMajority(world, region, get(key)));

describe('a majority write of r1 and r2, after r1 has returned as a sole survivor with another entry at its position', () => {
  /** r1 is cut off afterwards, and r3 has neither entry. Returns the log that has forked. */
  function forked(write: Operation, hasEra = false): { world: RegionsWorld; origin: ReplicaId } {
    const world = startedWithQuickVoters(3, { nodes: [3, 1, 1] });
    const r1 = world.world('r1');
    world.ask('r1', { kind: 'transferLeadership', partition: 0, to: nodeId('n1') }, { client: 'operator' });
    // Under an era of global calls, a voter catches up by another kind of round.
    if (hasEra) world.ask('r1', get('k'), { regions: 'global' });
    world.ask('r1', set('k', 'old'), { regions: 'all' });
    const { origin } = header(world, 'r1');
    connectOnly(world, 'r1r2');
    r1.passes = (from) => from !== 'n1';
    world.call('r1', set('stale', 'v'), { client: 'stale' });
    world.run(30);
    r1.crash('n1');
    r1.passes = () => true;
    expect(world.ask('r1', write, { node: 'n2', regions: 'majority' })).toMatchObject({ replicatedTo: ['r1', 'r2'] });
    world.stopRegion('r1');
    connectOnly(world);
    r1.start('n1', { alone: true });
    world.until(() => header(world, 'r1').origin !== origin);
    expect(stateIn(world, 'r1').regions.applied(origin)).toBe(stateIn(world, 'r2').regions.applied(origin));
    expect(valueOf(world.ask('r1', get('k')))).toBe('old');
    return { world, origin };
  }

  /** r3 fetches the forked log from this region alone. */
  function copyLog(world: RegionsWorld, origin: ReplicaId, from: string): void {
    connectOnly(world, `${from}r3`);
    const position = (region: string): number => stateIn(world, region).regions.applied(origin);
    world.until(() => position('r3') === position(from));
  }

  const writes = [
    ['set', set('k', 'new'), 'new'],
    ['delete', del('k'), null],
  ] as const;

  it.each(writes)('is found by r3 and r2, although r3 has taken that entry: a %s', (_, write, value) => {
    const { world, origin } = forked(write);
    copyLog(world, origin, 'r1');
    expect(valueOf(world.ask('r3', get('k')))).toBe('old');
    connectOnly(world, 'r2r3');
    expect(majorityValue(world, 'r3', 'k')).toBe(value);
  });

  it.each([
    ['r1', false],
    ['r2', false],
    ['r1', true],
  ])('is found by r1 and r3 as soon as r1 votes again, if r3 has the log from %s (era: %s)', (source, hasEra) => {
    const { world, origin } = forked(set('k', 'new'), hasEra);
    copyLog(world, origin, source);
    world.heal();
    untilUnderLoad(world, () => isVoter(world, 'r1'), { region: 'r1' });
    connectOnly(world, 'r1r3');
    expect(['r1', 'r3'].map((region) => majorityValue(world, region, 'k'))).toEqual(['new', 'new']);
  });

  it('is in r3 once a barrier of r2 counts r3', () => {
    const { world, origin } = forked(set('k', 'new'));
    copyLog(world, origin, 'r1');
    connectOnly(world, 'r2r3');
    expect(askMajority(world, 'r2', { kind: 'replicated' })).toMatchObject({ replicatedTo: ['r2', 'r3'] });
    expect(valueOf(world.ask('r3', get('k')))).toBe('new');
  });
});

describe.each<[string, RegionsOptions]>([
  ['direct links', {}],
  ['a link with a log', { linkHasLog: true }],
])(
  'after r1 is destroyed while r2 holds a part of its transaction and has applied a later entry, with %s',
  (_, options) => {
    /** Only r2 receives `write` and the transaction before it, whose part in partition 2 is lost. */
    function destroyedAfter(write: Operation): RegionsWorld {
      const world = startedWithQuickVoters(3, { partitionCount, ...options });
      // r3 lacks no entry that the heartbeats of r2 report, so it has no reason to pull the log from there.
      world.ask('r1', set(earlier, 'v'), { regions: 'all' });
      world.logsStall = true;
      connectOnly(world, 'r1r2');
      world.passes = (_from, _to, { kind }, partition) => kind !== 'entries' || partition !== 2;
      world.ask('r1', txn([put(k1, 'half'), put(k2, 'half')]));
      world.ask('r1', write);
      world.until(() => stateIn(world, 'r2', 1).read(later) !== null);
      // This acknowledges all that r2 has applied.
      expect(world.ask('r2', { kind: 'replicated' }, majority)).toMatchObject({ replicatedTo: ['r1', 'r2'] });
      world.stopRegion('r1');
      // While r1 seems alive, r3 would use r2 as a relay for its log.
      world.run(5_000);
      world.heal();
      world.passes = () => true;
      expect(stateIn(world, 'r2', 1).regions.arrivals.isEmpty).toBe(false);
      return world;
    }

    function expectNoHalf(world: RegionsWorld): void {
      for (const region of ['r2', 'r3']) expect(valuesOf(world.ask(region, read(k1, k2)))).toEqual([null, null]);
    }

    it('a majority read in r3 finds that entry at once', () => {
      const world = destroyedAfter(set(later, 'v'));
      const startMs = world.nowMs;
      expect(majorityValue(world, 'r3', later)).toBe('v');
      expect(world.nowMs - startMs).toBeLessThan(500);
      expectNoHalf(world);
    });

    it.each(['r2', 'r3'])('a majority delete in %s completes, and both regions have it', (region) => {
      const world = destroyedAfter(set(later, 'v'));
      expect(askMajority(world, region, del(earlier))).toMatchObject({ replicatedTo: ['r2', 'r3'] });
      for (const at of ['r2', 'r3']) expect(valueOf(world.ask(at, get(earlier)))).toBeNull();
      expectNoHalf(world);
    });

    it('a barrier in r2 completes, and r3 then has the later entry', () => {
      const world = destroyedAfter(set(later, 'v'));
      expect(askMajority(world, 'r2', { kind: 'replicated' })).toMatchObject({ replicatedTo: ['r2', 'r3'] });
      expect(valueOf(world.ask('r3', get(later)))).toBe('v');
      expectNoHalf(world);
    });

    it('a majority read in r3 finds a whole later transaction, of which another part follows the held one', () => {
      const world = destroyedAfter(txn([put(k0, 'whole'), put(later, 'whole')]));
      expect(majorityValue(world, 'r3', k0)).toBe('whole');
      expect(valueOf(world.ask('r3', get(later)))).toBe('whole');
      expectNoHalf(world);
    });
  },
);
