import { describe, expect, it } from 'vitest';
import { nodeId, utf8Encode } from '@skerry/base';
import { dayMs, recordCount } from '../testing/aging.ts';
import { watched } from '../testing/deadlines.ts';
import { connectOnly, del, healed } from '../testing/evictions.ts';
import {
  beginRead,
  beginWrite,
  carriesCommit,
  catchUpR2,
  conflictsOf,
  finalValue,
  globalStateOf,
  isolate,
  leaveR2Behind,
  markOf,
  outcomeOf,
  partitionOf,
  prefixes,
  readGlobally,
  runToStep,
  startedWithHolder,
  writeGlobally,
} from '../testing/global.ts';
import { answerOf, changesOf, textOf } from '../testing/history.ts';
import { positionsOf, RegionsWorld } from '../testing/regions-world.ts';
import { k1, partitionCount } from '../testing/spanning.ts';
import { get, largeSet, set, swap, valueOf } from '../testing/world.ts';
import { regionDownAfterMs } from '../node/traffic/region-timing.ts';

const create = swap('k', 'a', null);
const logsOf = (world: RegionsWorld, region: string): string => positionsOf(world.world(region), nodeId('n1'));

describe('a global write', () => {
  it('is not applied, and logs nothing, on a node that hears no majority', () => {
    const world = startedWithHolder(3);
    isolate(world, 'r2');
    world.run(regionDownAfterMs + 500);
    const before = logsOf(world, 'r2');
    expect(writeGlobally(world, 'r2', { ...create, with: { timeoutMs: 500 } })).toBe('notApplied');
    expect([logsOf(world, 'r2'), finalValue(world)]).toEqual([before, null]);
  });

  // The leader repeats an open write too, but only the node repeats a `resolve`.
  it.each(['applied', 'notApplied'])('that has waited through a long outage ends soon after it, as %s', (outcome) => {
    const world = startedWithHolder(3);
    connectOnly(world, 'r2r3');
    const call =
      outcome === 'applied' ? beginWrite(world, 'r2', create).call : beginWrite(world, 'r1', create).beginResolve('r2');
    world.run(100);
    connectOnly(world);
    world.run(65_000);
    connectOnly(world, 'r2r3');
    expect(outcomeOf(world.settle(call, 6_000))).toBe(outcome);
  });

  it('works in a non-voter, which takes no ballot and counts for no majority', () => {
    const world = startedWithHolder(4, { nonVoters: ['r4'] });
    expect([writeGlobally(world, 'r4', create), readGlobally(world, 'r4')]).toEqual(['applied', 'a']);
    isolate(world, 'r1', 'r4');
    const write = beginWrite(world, 'r4', swap('k', 'b', 'a'));
    const read = beginRead(world, 'r4');
    world.run(2_900);
    expect([write.answer, read.answer, prefixes(world)]).toEqual([undefined, undefined, [2, 2, 2, 2]]);
    expect(markOf(world, 'r4').promised?.region).toBe('r1');
    connectOnly(world, 'r2r3', 'r2r4', 'r3r4');
    expect([write.settle(), finalValue(world)]).toEqual(['applied', 'b']);
    expect(markOf(world, 'r4').promised?.region).not.toBe('r4');
  });

  it('is refused while the outcomes fill their budget, unlike a retry, a resolve and a read', () => {
    const timing = { sessionIdleMs: 2_400 };
    const world = startedWithHolder(3, { timing, limits: { globalOutcomeBytesMax: 1_000 } });
    const write = beginWrite(world, 'r1', create);
    write.settle();
    while (globalStateOf(world, 'r1').outcomes.bytes < 1_000)
      expect(writeGlobally(world, 'r1', set('other', 'v'))).toBe('applied');
    expect(writeGlobally(world, 'r1', del('k'))).toBe('OUTCOMES_FULL');
    expect([write.retry('r1').settle(), write.resolve('r1'), readGlobally(world, 'r1')]).toEqual([
      'applied',
      'applied',
      'a',
    ]);
    world.until(() => globalStateOf(world, 'r1').outcomes.bytes === 0);
    expect(writeGlobally(world, 'r1', del('k'))).toBe('applied');
  });

  it('is refused with a ticket if it is a retry and the outcomes have twice that size', () => {
    const world = startedWithHolder(3, { limits: { globalOutcomeBytesMax: 1_000 } });
    for (const write of Array.from({ length: 20 }, () => beginWrite(world, 'r1', set('other', 'v')))) write.settle();
    const write = beginWrite(world, 'r1', create);
    expect([write.settle(), 'ticket' in write.answer!]).toEqual(['OUTCOMES_FULL', false]);
    expect([write.retry('r1').settle(), 'ticket' in write.answer!]).toEqual(['OUTCOMES_FULL', true]);
  });

  it('shows a large value in a refusal without storing or sending it', () => {
    const world = startedWithHolder(3);
    const value = 'v'.repeat(20_000);
    writeGlobally(world, 'r1', set('k', value));
    world.until(() => world.isConverged());
    let sentBytes = 0;
    world.passes = (_, __, message) => {
      if (message.kind === 'entries') for (const entry of message.entries) sentBytes += entry.length;
      return true;
    };
    const losers = Array.from({ length: 20 }, () => beginWrite(world, 'r2', create));
    expect(losers.map((loser) => [loser.settle(), valueOf(loser.answer)])).toEqual(
      losers.map(() => ['refused', value]),
    );
    expect(sentBytes).toBeLessThan(2 * value.length);
    expect(globalStateOf(world, 'r3').outcomes.bytes).toBeLessThan(value.length / 2);
    writeGlobally(world, 'r1', set('k', 'later'));
    expect([losers[7]!.retry('r3').settle(), valueOf(losers[7]!.answer)]).toEqual(['refused', 'later']);
    // A refusal cannot show the state that the swap expects.
    writeGlobally(world, 'r1', del('k'));
    expect([losers[7]!.retry('r3').settle(), finalValue(world)]).toEqual(['notApplied', null]);
    expect(losers[7]!.answer).toMatchObject({ timeout: false });
  });

  it('is refused if its ID is over five minutes ahead, and so is a ticket with a key that is too long', () => {
    const world = startedWithHolder(3);
    const write = beginWrite(world, 'r2', { ...create, with: { clockOffsetMs: 310_000 } });
    expect([write.settle(), write.resolve('r3')]).toEqual(['BAD_REQUEST', 'BAD_REQUEST']);
    world.world('r3').setClock('n1', 3 * 365 * dayMs);
    expect([write.retry('r3').settle(), 'ticket' in write.answer!]).toEqual(['BAD_REQUEST', true]);
    const long = beginWrite(world, 'r2', set('k'.repeat(1_300), 'v'));
    expect([long.settle(), long.resolve('r3')]).toEqual(['KEY_TOO_LONG', 'KEY_TOO_LONG']);
    expect(prefixes(world)).toEqual([1, 1, 1]);
  });

  it("is refused in a region whose disk is full, and the others take over that region's ballot", () => {
    const world = startedWithHolder(3);
    world.world('r1').setStorageFull('n1', true);
    const before = logsOf(world, 'r1');
    expect([writeGlobally(world, 'r1', create), writeGlobally(world, 'r1', del('first'))]).toEqual([
      'STORAGE_FULL',
      'STORAGE_FULL',
    ]);
    expect(logsOf(world, 'r1')).toBe(before);
    expect(writeGlobally(world, 'r2', create)).toBe('applied');
    expect(markOf(world, 'r2').promised?.region).not.toBe('r1');
    world.world('r1').setStorageFull('n1', false);
    expect([writeGlobally(world, 'r1', swap('k', 'b', 'a')), finalValue(world)]).toEqual(['applied', 'b']);
  });

  it('works on every node, also on one that does not host the partition', () => {
    const world = new RegionsWorld({ nodes: [3, 1], partitionCount, replication: 2 });
    world.awaitLeaders();
    const region = world.world('r1');
    const hosts = (node: string): boolean => region.core(node).replicasForTests[1]!.hasState;
    world.until(() => !region.names.every(hosts));
    let previous: string | null = null;
    for (const node of region.names) {
      const write = beginWrite(world, 'r1', { ...swap(k1, node, previous), with: { node } });
      expect([write.settle(), write.retry('r1', { node }).settle(), write.resolve('r1', { node })]).toEqual([
        'applied',
        'applied',
        'applied',
      ]);
      expect(valueOf(world.ask('r1', get(k1), { node, regions: 'global' }))).toBe(node);
      previous = node;
    }
    isolate(world, 'r2');
    const node = region.names.find((name) => !hosts(name))!;
    const write = beginWrite(world, 'r1', { ...del(k1), with: { node, timeoutMs: 300 } });
    expect([write.settle(), write.answer]).toMatchObject(['undecided', { ticket: expect.stringMatching(/^global:/) }]);
    // Nothing is logged now, but a duplicate of the forwarded request could be.
    world.run(regionDownAfterMs + 500);
    expect(writeGlobally(world, 'r1', { ...del(k1), with: { node, timeoutMs: 300 } })).toBe('undecided');
  });

  it('appears once in the watches and the history of every region, with its author and region, although two regions commit it', () => {
    const world = startedWithHolder(3, { history: true, timing: {} });
    const watches = world.regions.map((region) =>
      world.call(region, { kind: 'watch', key: 'k', prefix: false, cursor: null }),
    );
    beginWrite(world, 'r1', { ...create, with: { author: 'ana' } });
    runToStep(world, 'r1', 'committed');
    isolate(world, 'r1');
    expect(writeGlobally(world, 'r2', { ...swap('k', 'x', null), with: { author: 'eve' } })).toBe('refused');
    writeGlobally(world, 'r3', { ...del('k'), with: { author: 'bo' } });
    healed(world);
    expect(watches.map(watched)).toEqual(world.regions.map(() => ['a', 'deleted']));
    for (const region of world.regions) {
      const changes = changesOf((operation) => world.ask(region, operation), 'k');
      expect(changes.map((change) => [textOf(change), change.author, change.region])).toEqual([
        [null, 'bo', 'r3'],
        ['a', 'ana', 'r1'],
      ]);
    }
  });

  it.each([
    ['ordinary', 'global'],
    ['global', 'ordinary'],
  ])('merges with an ordinary write by timestamp, and the ledger records the earlier, %s one', (earlier, later) => {
    const world = startedWithHolder(3);
    isolate(world, 'r3');
    for (const kind of [earlier, later]) {
      if (kind === 'global') writeGlobally(world, 'r1', set('k', kind));
      else world.ask('r3', set('k', kind));
      world.run(10);
    }
    healed(world);
    expect(readGlobally(world, 'r2')).toBe(later);
    for (const region of world.regions)
      expect(conflictsOf(world, region)).toMatchObject([{ key: 'k', loser: { value: utf8Encode(earlier) } }]);
    expect([writeGlobally(world, 'r2', swap('k', 'next', later)), readGlobally(world, 'r3')]).toEqual([
      'applied',
      'next',
    ]);
  });

  it('of 512 KiB is applied once, within 30 s, on links of 1 Mbit/s', () => {
    const world = startedWithHolder(3);
    for (const [a, b] of [
      ['r1', 'r2'],
      ['r1', 'r3'],
      ['r2', 'r3'],
    ] as const)
      world.setLine(a, b, { kbitPerSecond: 1_000, roundTripMs: 100 });
    expect(beginWrite(world, 'r2', largeSet('k', true)).settle(30_000)).toBe('applied');
    const answer = answerOf(world.settle(beginRead(world, 'r3'), 30_000), 'key');
    expect([answer.value?.length, markOf(world, 'r3').prefix]).toEqual([512 * 1_024, 2]);
  });

  it('leaves no copy of its value in a proposal after its commit', () => {
    const world = startedWithHolder(3);
    const copies = () => world.regions.map((region) => recordCount(partitionOf(world, region), 'Gp'));
    const write = beginWrite(world, 'r1', create);
    world.passes = (_from, _to, message) => !carriesCommit(message);
    world.until(() => copies().join() === '0,1,1');
    world.passes = () => true;
    // r3 gets the commit from a log, and r2 by anti-entropy.
    leaveR2Behind(world, () => write.settle());
    catchUpR2(world);
    expect([prefixes(world), copies()]).toEqual([
      [2, 2, 2],
      [0, 0, 0],
    ]);
  });
});
