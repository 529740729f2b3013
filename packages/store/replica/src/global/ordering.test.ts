import { hashText, regionId, utf8Encode } from '@skerry/base';
import type { Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { expire, expiring } from '../testing/deadlines.ts';
import { connectOnly, del, evict, hasRecord, healed, started } from '../testing/evictions.ts';
import {
  beginRead,
  beginWrite,
  catchUpR2,
  conflictsOf,
  decideUnheard,
  globalStateOf,
  isLogOf,
  isolate,
  leaveR2Behind,
  markOf,
  mayDecide,
  outcomeOf,
  partitionOf,
  readGlobally,
  readLocally,
  runToStep,
  startedWithHolder,
  unscoped,
  withholdCommits,
  writeAsHolder,
  writeGlobally,
} from '../testing/global.ts';
import { answerOf } from '../testing/history.ts';
import { RegionsWorld, type RegionsOptions } from '../testing/regions-world.ts';
import { k0, k1, partitionCount, put, txn } from '../testing/spanning.ts';
import { isSplit, manyKeys } from '../testing/splits.ts';
import { get, set, swap, valueOf, versionIn } from '../testing/world.ts';

/* Global and ordinary writes on one key (I3), by the histories of the design. r1 holds the ballot, and the clients are in r2. */

function withValue(options: RegionsOptions = {}, write: Operation = set('k', 'v')): RegionsWorld {
  const world = startedWithHolder(3, options);
  world.ask('r2', write);
  world.until(() => world.isConverged());
  return world;
}

/** Ends all faults, and returns the value on which the regions converge. */
function converged(world: RegionsWorld, key = 'k'): string | null {
  world.passes = () => true;
  healed(world);
  return readLocally(world, 'r2', key);
}

const isOpen = (world: RegionsWorld, region = 'r2', partition = 0): boolean =>
  !globalStateOf(world, region, partition).open.isEmpty;
const ifValue = (key: string, value: string) => ({
  compares: [{ kind: 'value', key, equals: utf8Encode(value) } as const],
});

describe('history 1: an ordinary write follows a swap', () => {
  it.each([
    ['set', 5, 0],
    ['delete', 5, 0],
    ['set', 40, 200],
    ['delete', 40, 200],
  ])("a %s wins %i ms later, with the holder's clock %i ms ahead", (kind, delayMs, aheadMs) => {
    const world = withValue({ frameDelayMs: 50 });
    world.world('r1').setClock('n1', aheadMs);
    const swapping = beginWrite(world, 'r2', unscoped(swap('k', 'x', 'v')));
    world.run(delayMs);
    world.ask('r2', kind === 'set' ? set('k', 'w') : del('k'));
    const last = kind === 'set' ? 'w' : null;
    expect([swapping.settle(), readLocally(world, 'r2'), converged(world)]).toEqual(['applied', last, last]);
  });

  it('a set wins over a chain of swaps that were requested in the same millisecond', () => {
    const world = withValue({ frameDelayMs: 50 });
    // The region's timestamps then advance only by their counter.
    world.world('r2').setClock('n1', 5_000);
    world.ask('r2', set('other', 'v'));
    world.world('r2').setClock('n1', 0);
    world.until(() => world.isConverged());
    const first = decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    const second = beginWrite(world, 'r2', unscoped(swap('k', 'y', 'x')));
    world.run(5);
    world.ask('r2', set('k', 'w'));
    expect([converged(world), first.settle(), second.settle()]).toEqual(['w', 'applied', 'applied']);
  });

  it('a set wins during a cut, after the region has restarted with a slower clock', () => {
    const world = withValue();
    const swapping = decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    isolate(world, 'r2');
    world.stopRegion('r2');
    world.startRegion('r2');
    world.world('r2').setClock('n1', -5_000);
    expect([outcomeOf(world.ask('r2', set('k', 'w'))), isOpen(world)]).toEqual(['applied', true]);
    expect([converged(world), swapping.retry('r2').settle(), isOpen(world)]).toEqual(['w', 'applied', false]);
    expect(conflictsOf(world, 'r2').map(({ reason }) => reason)).toEqual(['superseded']);
  });

  it('a delete wins during a cut, after all nodes of the region have restarted', () => {
    const world = withValue({ nodes: [1, 3, 1] });
    const swapping = decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    isolate(world, 'r2');
    world.stopRegion('r2');
    world.startRegion('r2');
    expect(outcomeOf(world.ask('r2', del('k')))).toBe('applied');
    expect([converged(world), swapping.retry('r2').settle()]).toEqual([null, 'applied']);
  });

  it('an old set from a cut-off region does not overwrite a new swap', () => {
    const world = withValue();
    isolate(world, 'r3');
    world.ask('r3', set('k', 'old'));
    world.run(1_000);
    expect([writeGlobally(world, 'r2', unscoped(swap('k', 'x', 'v'))), converged(world)]).toEqual(['applied', 'x']);
  });

  it('the expiry of the replaced value does not remove a swap from a region with a slower clock', () => {
    const world = startedWithHolder(3);
    world.world('r3').setClock('n1', 5_000);
    world.passes = (_, to, message) => to !== 'r2' || !isLogOf('r3', message);
    const replaced = versionIn(world.ask('r3', expiring(60_000, set('k', 'v'))));
    world.until(() => hasRecord(world, 'r1', 'k'));
    const swapping = decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    converged(world);
    // The tombstone of an expiry has the next counter.
    expect([swapping.settle(), versionIn(swapping.answer!).slice(0, 16) > replaced.slice(0, 16)]).toEqual([
      'applied',
      true,
    ]);
  });
});

describe('history 2: the value differs between the region and the holder', () => {
  it('the holder waits for a value that the region has read', () => {
    const world = withValue();
    world.passes = (_, to, message) => to !== 'r1' || !isLogOf('r3', message);
    world.ask('r3', set('k', 'w'));
    world.until(() => readLocally(world, 'r2') === 'w');
    const swapping = beginWrite(world, 'r2', unscoped(swap('k', 'x', 'w')));
    world.run(200);
    expect([converged(world), swapping.settle(), readLocally(world, 'r2')].slice(1)).toEqual(['applied', 'x']);
  });

  it('the holder waits for a new deadline of the value, although it has the dot of that value', () => {
    const world = withValue({}, expiring(60_000, set('k', 'v')));
    world.passes = (_, to, message) => to !== 'r1' || !isLogOf('r3', message);
    const { expiresAtMs } = answerOf(world.ask('r3', expire('k', 120_000)), 'key');
    world.until(() => answerOf(world.ask('r2', get('k')), 'key').expiresAtMs === expiresAtMs);
    const swapping = beginWrite(world, 'r2', unscoped(swap('k', 'x', 'other')));
    world.run(200);
    expect([converged(world), swapping.settle()]).toEqual(['v', 'refused']);
    expect(swapping.answer).toMatchObject({ expiresAtMs });
  });

  it('an old pending write that is promoted before the commit arrives stays', () => {
    const world = withValue({ nodes: [1, 3, 1] });
    const region = world.world('r2');
    const [leader, apart] = [region.leader()!, region.names.find((name) => name !== region.leader())!];
    region.isolate(apart);
    world.ask('r2', set('k', 'pending', false), { node: apart, client: 'b' });
    world.run(50);
    const swapping = decideUnheard(world, 'r2', { ...swap('k', 'x', 'v'), with: { node: leader } });
    region.heal();
    world.until(() => valueOf(world.ask('r2', get('k'), { node: leader })) === 'pending');
    expect([converged(world), swapping.settle()]).toEqual(['pending', 'applied']);
  });

  it.each([
    ['swap', swap('k', 'y', 'v'), 'refused'],
    ['transaction', txn([put('k', 'y')], ifValue('k', 'v')), 'txn'],
  ])('a regional %s waits for the open request, unlike a read and a set of another key', (_, write, outcome) => {
    const world = withValue();
    const swapping = decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    const regional = world.call('r2', write, { client: 'b' });
    world.run(300);
    expect([regional.answer, readLocally(world, 'r2'), outcomeOf(world.ask('r2', set('j', 'v')))]).toEqual([
      undefined,
      'v',
      'applied',
    ]);
    world.passes = () => true;
    expect([outcomeOf(world.settle(regional)), swapping.settle(), converged(world)]).toEqual([outcome, 'applied', 'x']);
  });

  it('a regional swap fails at once without a majority, and names the open request', () => {
    const world = withValue();
    decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    isolate(world, 'r2');
    world.run(5_000);
    expect(world.settle(world.call('r2', swap('k', 'y', 'v')), 200)).toMatchObject({
      code: 'NO_MAJORITY',
      detail: expect.stringMatching(/"k", which has an undecided global write, and r2 does not hear r1, r3/),
    });
    expect(converged(world)).toBe('x');
  });

  it('a regional write that waits does not take effect after a later write of its client', () => {
    const world = withValue();
    decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    const waiting = world.call('r2', swap('k', 'y', 'w'));
    world.run(100);
    world.ask('r2', set('k', 'w'));
    expect([converged(world), outcomeOf(world.settle(waiting)), converged(world)]).toEqual(['w', 'notApplied', 'w']);
  });

  it('a read that finds the value expired waits for the swap that has replaced it in time', () => {
    const world = withValue({}, expiring(1_500, set('k', 'v')));
    const swapping = decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    world.run(1_600);
    const reading = world.call('r2', get('k'));
    world.run(200);
    world.passes = () => true;
    expect([valueOf(world.settle(reading)), swapping.settle()]).toEqual(['x', 'applied']);
  });

  it('such a read fails at once without a majority', () => {
    const world = withValue({}, expiring(1_500, set('k', 'v')));
    decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    isolate(world, 'r2');
    world.run(5_000);
    expect(outcomeOf(world.settle(world.call('r2', get('k')), 200))).toBe('NO_MAJORITY');
  });
});

describe('history 3: a transaction across partitions', () => {
  function withPartitions(): RegionsWorld {
    const world = startedWithHolder(3, { partitionCount });
    for (const key of [k0!, k1!]) {
      const hasHolder = markOf(world, 'r1', key === k0 ? 0 : 1).promised !== null;
      (hasHolder ? writeGlobally : writeAsHolder)(world, 'r1', set(key, 'v'));
    }
    world.until(() => world.isConverged());
    return world;
  }

  it('a request does not overtake a part that the holder holds back', () => {
    const world = withPartitions();
    world.passes = (_, to, message, partition) => to !== 'r1' || partition !== 0 || !isLogOf('r2', message);
    world.ask('r2', txn([put(k0!, 'w'), put(k1!, 'w')]));
    const swapping = beginWrite(world, 'r2', unscoped(swap(k1!, 'x', 'v')));
    world.run(300);
    expect([converged(world, k1), swapping.settle()]).toEqual(['w', 'refused']);
  });

  it('a request follows one that is acknowledged, but only prepared in its partition', () => {
    const world = withPartitions();
    const writing = world.call('r2', txn([put(k0!, 'w'), put(k1!, 'w')]));
    world.until(() => partitionOf(world, 'r2', 1).crossPartition.prepared.size > 0);
    const swapping = beginWrite(world, 'r2', unscoped(swap(k1!, 'x', 'v')));
    world.until(() => isOpen(world, 'r2', 1));
    expect(partitionOf(world, 'r2', 1).crossPartition.prepared.size).toBe(0);
    expect([outcomeOf(world.settle(writing)), swapping.settle(), converged(world, k1)]).toEqual([
      'txn',
      'refused',
      'w',
    ]);
  });

  it('with a condition fails at once without a majority, and keeps no other key from being set', () => {
    const world = withPartitions();
    withholdCommits(world, 'r2');
    beginWrite(world, 'r2', unscoped(swap(k1!, 'x', 'v')));
    world.until(() => readLocally(world, 'r1', k1) === 'x');
    isolate(world, 'r2');
    const writing = world.call('r2', txn([put(k0!, 'w')], ifValue(k1!, 'v')), { client: 'b' });
    world.run(100);
    expect(outcomeOf(world.settle(world.call('r2', set(k0!, 'y')), 200))).toBe('applied');
    expect([outcomeOf(world.settle(writing)), converged(world, k0)]).toEqual(['NO_MAJORITY', 'y']);
  });

  it('with a condition waits for an open request of its key', () => {
    const world = withPartitions();
    withholdCommits(world, 'r2');
    const swapping = beginWrite(world, 'r2', unscoped(swap(k1!, 'x', 'v')));
    world.until(() => readLocally(world, 'r1', k1) === 'x');
    const writing = world.call('r2', txn([put(k0!, 'w')], ifValue(k1!, 'v')));
    world.run(300);
    world.passes = () => true;
    expect([swapping.settle(), world.settle(writing)]).toMatchObject(['applied', { succeeded: false }]);
  });
});

describe('history 4: the holder cannot get the base from its writer', () => {
  it('a swap completes although only a lost region and its own had the value', () => {
    const world = withValue();
    world.passes = (_, to, message) => to !== 'r1' || !isLogOf('r3', message);
    world.ask('r3', set('k', 'w'));
    world.until(() => readLocally(world, 'r2') === 'w');
    world.stopRegion('r3');
    world.passes = () => true;
    expect(writeGlobally(world, 'r2', unscoped(swap('k', 'x', 'w')))).toBe('applied');
  });

  it("the ballot moves if the holder does not get a third region's write", () => {
    const world = withValue();
    world.passes = (_, to, message) => to !== 'r1' || !(isLogOf('r3', message) || message.kind === 'digests');
    world.ask('r3', set('k', 'w'));
    world.until(() => readLocally(world, 'r2') === 'w');
    expect(writeGlobally(world, 'r2', unscoped(swap('k', 'x', 'w')))).toBe('applied');
    expect(markOf(world, 'r2').promised?.region).not.toBe('r1');
  });

  it('a swap completes although an eviction has removed the value at the holder', () => {
    const world = startedWithHolder(3);
    world.ask('r3', { kind: 'leaseGrant', lease: 'l', ttlMs: 60_000, key: 'k' });
    world.ask('r3', { ...set('k', 'v'), lease: 'l' } as Operation);
    world.until(() => world.isConverged());
    world.stopRegion('r3');
    world.passes = (_, to, message) => to !== 'r2' || !isLogOf('r1', message);
    evict(world, 'r1', 'r3');
    world.until(() => readLocally(world, 'r1') === null);
    const swapping = beginWrite(world, 'r2', unscoped(swap('k', 'x', 'v')));
    world.run(20);
    world.passes = () => true;
    expect([swapping.settle(), readLocally(world, 'r2')]).toEqual(['refused', null]);
  });
});

describe('history 5: a swap is retried elsewhere after a set at home', () => {
  it('counts in the region that served it, and the ledger records the set that it replaces', () => {
    const world = withValue();
    isolate(world, 'r2');
    const swapping = beginWrite(world, 'r2', unscoped(swap('k', 'x', 'v')));
    world.run(5);
    world.ask('r2', set('k', 'w'));
    world.run(100);
    expect([swapping.retry('r3').settle(), converged(world), isOpen(world)]).toEqual(['applied', 'x', false]);
    expect(conflictsOf(world, 'r2')).toMatchObject([{ key: 'k', loser: { value: utf8Encode('w') } }]);
  });
});

describe('history 6: an open request without a caller', () => {
  /** The request stays in r2's log, and every leader has forgotten it. */
  function abandon(world: RegionsWorld, key = 'k'): void {
    const swapping = beginWrite(world, 'r2', unscoped({ ...swap(key, 'x', null), with: { timeoutMs: 50 } }));
    world.passes = (from) => from !== 'r1';
    expect(swapping.settle()).toBe('undecided');
    for (const region of ['r2', 'r3']) world.ask(region, set(`by-${region}`, 'v'));
  }

  it('is repeated by its leader after ten seconds, and leaves no record', () => {
    const world = startedWithHolder(3);
    const { passes } = world;
    world.stopRegion('r1');
    abandon(world);
    world.run(100);
    for (const region of ['r2', 'r3']) world.stopRegion(region);
    for (const region of ['r2', 'r3']) world.startRegion(region);
    world.passes = passes;
    world.run(5_000);
    expect([isOpen(world), readLocally(world, 'r2')]).toEqual([true, null]);
    world.until(() => !isOpen(world));
    world.startRegion('r1');
    const { store, keys } = partitionOf(world, 'r2');
    expect([converged(world), [...store.scan(keys.range('Gw'))]]).toEqual(['x', []]);
  });

  it('ends after the horizon has passed it', () => {
    const world = startedWithHolder(3, { timing: { sessionIdleMs: 2_400 } });
    world.passes = (from, _, message) => from !== 'r2' || message.kind !== 'entries';
    const swapping = beginWrite(world, 'r2', unscoped({ ...swap('k', 'x', null), with: { timeoutMs: 50 } }));
    expect(swapping.settle()).toBe('undecided');
    isolate(world, 'r2');
    writeGlobally(world, 'r1', set('other', 'v'));
    world.run(6_000);
    expect([converged(world), isOpen(world)]).toEqual([null, true]);
    world.until(() => !isOpen(world));
    expect(converged(world)).toBeNull();
  });

  it('ends with an outcome that anti-entropy brings', () => {
    const world = startedWithHolder(3);
    decideUnheard(world, 'r2', { ...swap('k', 'x', null), with: { timeoutMs: 50 } });
    leaveR2Behind(world, () => writeGlobally(world, 'r1', set('other', 'v')));
    catchUpR2(world);
    expect([readLocally(world, 'r2'), isOpen(world)]).toEqual(['x', false]);
  });

  it('reaches a replica with a snapshot', () => {
    const world = startedWithHolder(3, { nodes: [1, 3, 1], limits: { logKeepEntries: 4 } });
    const region = world.world('r2');
    const [leader, lagging] = [region.leader()!, region.names.find((name) => name !== region.leader())!];
    region.crash(lagging);
    decideUnheard(world, 'r2', { ...swap('k', 'x', null), with: { node: leader } });
    for (let count = 0; count < 40; count++) world.ask('r2', set('other', `${count}`), { node: leader });
    region.start(lagging);
    const stateAt = () => region.core(lagging).replicasForTests[0]!.state;
    world.until(() => stateAt().read('other') !== null);
    expect(stateAt().values.global.open.has('k')).toBe(true);
    expect([converged(world), stateAt().values.global.open.isEmpty]).toEqual(['x', true]);
  });

  it('ends in both halves of a split', () => {
    const world = started(3);
    const split = (regions: readonly string[], count: number): void => {
      for (const region of regions) world.ask(region, { kind: 'splitPartitions', count }, { client: 'operator' });
      world.until(() => regions.every((region) => isSplit(world.world(region), count)));
    };
    // The first split needs all regions. The second one divides partition 0 into the partitions 0 and 2.
    split(world.regions, 2);
    const keys = [0, 2].map((half) => manyKeys.find((key) => hashText(key) % 4 === half)!);
    writeGlobally(world, 'r1', swap(keys[0]!, 'none', 'other'));
    world.until(() => world.isConverged());
    for (const key of keys) decideUnheard(world, 'r2', { ...swap(key, 'x', null), with: { timeoutMs: 50 } });
    split(['r2'], 4);
    expect(isOpen(world, 'r2', 2)).toBe(true);
    world.passes = () => true;
    world.until(() => !isOpen(world, 'r2', 0) && !isOpen(world, 'r2', 2), 30_000);
    expect(keys.map((key) => converged(world, key))).toEqual(['x', 'x']);
  });
});

describe('history 7: deadlines, collected deletes and refusals', () => {
  it('`expire` waits for a swap, and gives its deadline to the new value', () => {
    const world = withValue();
    const swapping = decideUnheard(world, 'r2', swap('k', 'x', 'v'));
    const expiringCall = world.call('r2', expire('k', 60_000), { client: 'b' });
    world.run(200);
    expect([converged(world), swapping.settle(), outcomeOf(world.settle(expiringCall))]).toEqual([
      'x',
      'applied',
      'applied',
    ]);
    expect(world.ask('r2', get('k'))).toHaveProperty('expiresAtMs');
  });

  it('a create gets a version above a collected delete, although its request is older', () => {
    const world = withValue({ timing: { tombstoneKeepMs: 100 } });
    // No leader may evaluate the request before the tombstone is gone, and no repeat may renew its timestamp.
    world.passes = (_, __, message) => !mayDecide(message);
    beginWrite(world, 'r3', { ...set('other', 'v'), with: { timeoutMs: 50 } }).settle();
    const create = beginWrite(world, 'r2', unscoped({ ...swap('k', 'x', null), with: { timeoutMs: 50 } }));
    create.settle();
    const deleted = versionIn(world.ask('r3', set('k', 'w')));
    world.ask('r3', del('k'));
    world.until(() => !hasRecord(world, 'r1', 'k'));
    world.passes = () => true;
    world.until(() => readLocally(world, 'r2') === 'x');
    expect(versionIn(world.ask('r2', get('k'))) > deleted).toBe(true);
  });

  it('a delete that follows an open request is not collected before the commit arrives', () => {
    const world = withValue({ timing: { tombstoneKeepMs: 100 } });
    world.passes = (_, __, message) => !mayDecide(message);
    const swapping = beginWrite(world, 'r2', unscoped(swap('k', 'x', 'v')));
    world.until(() => markOf(world, 'r1').proposal?.last === 2);
    world.ask('r2', del('k'));
    world.run(3_000);
    expect([hasRecord(world, 'r2', 'k'), converged(world), swapping.settle(), converged(world)]).toEqual([
      true,
      null,
      'applied',
      null,
    ]);
  });

  it("a refusal waits until its region has the third region's write that it shows", () => {
    const world = withValue();
    world.passes = (_, to, message) => to !== 'r2' || !isLogOf('r3', message);
    world.ask('r3', set('k', 'w'));
    world.until(() => readLocally(world, 'r1') === 'w');
    const swapping = beginWrite(world, 'r2', unscoped(swap('k', 'x', 'v')));
    world.run(300);
    world.passes = () => true;
    expect([swapping.answer, swapping.settle(), readLocally(world, 'r2')]).toEqual([undefined, 'refused', 'w']);
  });

  it('the second step of a delete spares a create that began after its first', () => {
    const world = startedWithHolder(3);
    world.passes = (from, to, message) => !(from === 'r3' && to === 'r2' && message.kind === 'positions');
    const deleting = world.call('r2', del('k'), { isCurrentCaller: true } as object);
    world.run(20);
    expect([writeGlobally(world, 'r2', unscoped(swap('k', 'x', null))), deleting.answer]).toEqual([
      'applied',
      undefined,
    ]);
    expect([outcomeOf(world.settle(deleting)), converged(world)]).toEqual(['applied', 'x']);
  });

  it.each([
    ['claim', swap('k', 'late', 'v')],
    ['set', set('k', 'late')],
  ])('a %s whose deadline has passed in a cut writes nothing', (_, write) => {
    const world = withValue();
    isolate(world, 'r2');
    const late = beginWrite(world, 'r2', expiring(1_000, write));
    world.run(2_000);
    expect([converged(world), late.settle(), converged(world)]).toEqual(['v', 'DEADLINE_PASSED', 'v']);
  });
});

describe('history 11: a second region joins', () => {
  const join = (world: RegionsWorld): void => {
    world.ask('r1', { kind: 'addRegion', region: regionId('r2'), urls: ['ws://r2:1'] });
    world.ask('r2', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1:1'] });
  };
  const create = unscoped(swap('k', 'a', null));

  it('the retry of an unscoped swap gets its first result, and a new one is refused for good', () => {
    const world = new RegionsWorld({ nodes: [1, 1], joined: 0 });
    world.ask('r1', set('other', 'v'));
    world.until(() => partitionOf(world, 'r1').header.clusterVersion.release === 9);
    expect(outcomeOf(world.ask('r1', create, { sequence: 7 }))).toBe('applied');
    join(world);
    const outcomes = [
      [7, true],
      [8, false],
      [9, true],
    ] as const;
    expect(outcomes.map(([sequence, retry]) => outcomeOf(world.ask('r1', create, { sequence, retry })))).toEqual([
      'applied',
      'SCOPE_REQUIRED',
      'SCOPE_REQUIRED',
    ]);
    expect(outcomeOf(world.ask('r1', swap('j', 'a', null), { sequence: 9, retry: true }))).toBe('notApplied');
  });

  it.each([
    ['swap', create],
    ['transaction', unscoped(txn([put('k', 'a')], { compares: [{ kind: 'value', key: 'k', equals: null }] }))],
  ])('the log refuses an unscoped %s that a lagging node has admitted', (_, write) => {
    const world = new RegionsWorld({ nodes: [3, 1], joined: 0 });
    const region = world.world('r1');
    const leader = region.awaitLeader();
    const lagging = region.names.find((name) => name !== leader)!;
    world.until(() => region.core(lagging).replicasForTests[0]!.state.header.clusterVersion.release === 9);
    region.passes = (_from, to) => to !== lagging;
    world.ask('r1', { kind: 'addRegion', region: regionId('r2'), urls: ['ws://r2:1'] }, { node: leader });
    const writing = world.call('r1', write, { node: lagging, client: 'b' });
    world.run(20);
    region.passes = () => true;
    expect([outcomeOf(world.settle(writing)), readLocally(world, 'r1')]).toEqual(['SCOPE_REQUIRED', null]);
  });

  it('the new region decides nothing before it has what the first one decided alone', () => {
    const world = new RegionsWorld({ nodes: [1, 1], joined: 0 });
    world.ask('r1', swap('k', 'a', null));
    world.passes = (from, _, { kind }) => from !== 'r2' || (kind !== 'entries' && kind !== 'digestsAsk');
    join(world);
    const claim = beginWrite(world, 'r2', unscoped(swap('k', 'b', null)));
    world.run(4_000);
    expect(globalStateOf(world, 'r2').summary().records).toMatchObject([
      { promised: { region: 'r2' }, proposal: null },
    ]);
    world.passes = (from, _, { kind }) => from !== 'r2' || kind !== 'digestsAsk';
    world.run(1_000);
    expect([converged(world), claim.settle(), converged(world)]).toEqual(['a', 'refused', 'a']);
  });

  it('an upgraded cluster decides an unscoped swap in its region until it is finalized', () => {
    const world = started(2, { upgraded: ['r1', 'r2'] });
    expect(outcomeOf(world.ask('r1', create, { client: 'b', sequence: 1 }))).toBe('applied');
    world.run(1_500);
    world.ask('r1', { kind: 'finalizeUpgrade' }, { client: 'operator' });
    world.until(() => world.regions.every((region) => partitionOf(world, region).header.clusterVersion.release === 9));
    expect(outcomeOf(world.ask('r1', create, { client: 'b', sequence: 1, retry: true }))).toBe('applied');
    expect(outcomeOf(world.ask('r2', create))).toBe('SCOPE_REQUIRED');
    expect(writeGlobally(world, 'r2', create)).toBe('refused');
  });

  it('a new region that has not met its peers decides no unscoped swap', () => {
    const world = new RegionsWorld({ nodes: [1, 1] });
    connectOnly(world);
    expect(outcomeOf(world.ask('r1', create))).toBe('SCOPE_REQUIRED');
  });
});

describe('history 12: the response after one round trip', () => {
  it('a global read finds a write whose commit was lost with the holder, and every other read follows', () => {
    const world = startedWithHolder(3);
    world.passes = (from, _, message) =>
      from !== 'r1' || message.kind !== 'entries' || markOf(world, 'r1').prefix === 1;
    expect(writeGlobally(world, 'r1', unscoped(swap('k', 'x', null)))).toBe('applied');
    world.stopRegion('r1');
    for (const region of ['r2', 'r3']) {
      world.ask(region, set(`by-${region}`, 'v'));
      world.run(10);
      world.stopRegion(region);
      world.startRegion(region);
    }
    expect(readLocally(world, 'r2')).toBeNull();
    expect(valueOf(world.settle(beginRead(world, 'r2'), 8_000))).toBe('x');
    expect(valueOf(world.ask('r3', get('k'), { regions: 'majority' }))).toBe('x');
    expect([readGlobally(world, 'r3'), readLocally(world, 'r3')]).toEqual(['x', 'x']);
  });

  it.each(['majority', 'global'] as const)(
    "a swap with regions: '%s' responds only when a majority has its commit",
    (waitsFor) => {
      const world = startedWithHolder(3);
      const swapping = beginWrite(world, 'r1', unscoped(swap('k', 'x', null), { waitsFor }));
      runToStep(world, 'r1', 'committed');
      isolate(world, 'r1');
      world.run(500);
      expect([swapping.answer, converged(world), swapping.settle()]).toEqual([undefined, 'x', 'applied']);
    },
  );

  it('the ballot follows the traffic, but two busy regions do not duel', () => {
    const world = startedWithHolder(3);
    const write = (region: string): string => writeGlobally(world, region, set(region, 'v'));
    const { round } = markOf(world, 'r1').promised!;
    world.run(10_000);
    for (let count = 0; count < 20; count++) for (const region of ['r2', 'r3']) write(region);
    expect(markOf(world, 'r1').promised).toMatchObject({ round, region: 'r1' });
    for (let count = 0; count < 16; count++) write('r2');
    for (let count = 0; count < 32; count++) write('r3');
    expect(markOf(world, 'r1').promised).toMatchObject({ round: round + 1, region: 'r2' });
  });
});
