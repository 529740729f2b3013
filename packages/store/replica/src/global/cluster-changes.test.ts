import { ByteReader, hashText, nodeId, regionId } from '@skerry/base';
import { partitionOf as partitionOfKey } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import type { LinkMessage } from '../regions/frames/link-message.ts';
import { linkNumberOf } from '../regions/frames/link-number.ts';
import type { Replica } from '../replica.ts';
import { commandBytes, decodeCommand } from '../state/command.ts';
import { messageCommand } from '../state/global/commands.ts';
import { coversMark, openProposalOf, type Mark } from '../state/global/global-state.ts';
import { compareBallots, type GlobalMessage } from '../state/global/messages.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { isVoter, rebuild, untilUnderLoad, votersIn } from '../testing/departures.ts';
import { connectOnly, evict, header } from '../testing/evictions.ts';
import {
  beginWrite,
  globalMessagesIn,
  isolate,
  markOf,
  partitionOf,
  readGlobally,
  readLocally,
  runToStep,
  startedWithHolder,
  writeGlobally,
  writeSteps,
  type GlobalWrite,
  type WriteStep,
} from '../testing/global.ts';
import type { RegionsOptions, RegionsWorld } from '../testing/regions-world.ts';
import { k1, k2, partitionCount, put, read, txn, valuesOf } from '../testing/spanning.ts';
import { isSplit, manyKeys } from '../testing/splits.ts';
import { set, swap } from '../testing/world.ts';

/* I37 while voters change, regions lose their disks, and partitions split. `eras.test.ts` has the changes that end an era. */

/** r1 holds the ballot, and the voters can change every 100 ms. */
function started(count: number, options: RegionsOptions = {}): RegionsWorld {
  return startedWithHolder(count, { timing: { globalLockTtlMsMax: 100 }, ...options });
}

const claim = (world: RegionsWorld, region: string, name: string, key = 'k'): GlobalWrite =>
  beginWrite(world, region, swap(key, name, null));

function replicaIn(world: RegionsWorld, region: string, partition = 0): Replica {
  return world.world(region).core('n1').replicasForTests[partition] as Replica;
}

const isExchangeReport = (message: LinkMessage): boolean =>
  message.kind === 'positions' && message.purpose === 'exchange';

/** Asserts that exactly one claim of the key has won, and that all regions come to store its value. Returns that value. */
function winnerOf(world: RegionsWorld, claims: Record<string, GlobalWrite>, key = 'k'): string {
  const outcomes = Object.entries(claims).map(([name, write]) => [write.settle(), name] as const);
  expect(outcomes.map(([outcome]) => outcome).toSorted()).toEqual(['applied', 'refused']);
  const winner = outcomes.find(([outcome]) => outcome === 'applied')?.[1] ?? '';
  const running = world.regions.filter((region) => world.world(region).isUp('n1'));
  world.passes = () => true;
  world.heal();
  for (const region of running) expect(readGlobally(world, region, key), region).toBe(winner);
  for (const region of running) expect(writeGlobally(world, region, swap(key, 'late', null)), region).toBe('refused');
  return winner;
}

/** The claim that wins if r1 is lost at that step of ana's, and bob's begins afterwards. */
const winnerAfter = (step: WriteStep): string => (step === 'proposed' ? 'bob' : 'ana');

describe.each(writeSteps)('history 17: one claim wins, and the era stays, if a write is %s when', (step) => {
  /** Runs ana's claim to the step, and cuts r1 off. `change` returns bob's claim. */
  function race(world: RegionsWorld, change: () => GlobalWrite): string {
    const { era } = markOf(world, 'r1');
    const ana = claim(world, 'r1', 'ana');
    runToStep(world, 'r1', step);
    isolate(world, 'r1');
    expect(ana.answer).toBeUndefined();
    const bob = change();
    bob.settle();
    const winner = winnerOf(world, { ana: ana.retry('r3'), bob });
    expect(world.regions.map((region) => markOf(world, region).era)).toEqual(world.regions.map(() => era));
    return winner;
  }

  it("the holder's region leaves the voters", () => {
    const world = started(3);
    const winner = race(world, () => {
      evict(world, 'r2', 'r1');
      world.until(() => votersIn(world, 'r3').join() === 'r2,r3');
      return claim(world, 'r3', 'bob');
    });
    expect(winner).toBe(winnerAfter(step));
  });

  it('a region that has missed it joins the voters, and is needed for the next majority', () => {
    const world = started(4);
    isolate(world, 'r4');
    evict(world, 'r2', 'r4');
    world.until(() => ['r1', 'r2', 'r3'].every((region) => votersIn(world, region).length === 3));
    const { version } = header(world, 'r2').voters!.set;
    const winner = race(world, () => {
      connectOnly(world, 'r2r3', 'r2r4', 'r3r4');
      world.until(() => header(world, 'r4').voters!.set.version > version && isVoter(world, 'r4'));
      return claim(world, 'r4', 'bob');
    });
    expect(winner).toBe(winnerAfter(step));
  });

  it("the holder's region is rebuilt, and then decides with r3", () => {
    const world = started(3);
    const winner = race(world, () => {
      rebuild(world, 'r1');
      // Nothing is decided before the rebuilt region is needed for it.
      world.passes = (_from, _to, message) => !isExchangeReport(message);
      world.heal();
      world.until(() => isVoter(world, 'r1'));
      connectOnly(world, 'r1r3');
      world.passes = () => true;
      return claim(world, 'r1', 'bob');
    });
    if (step !== 'requested') expect(winner).toBe(winnerAfter(step));
  });

  it('another voter is rebuilt, which decides nothing until it has caught up', () => {
    const world = started(3);
    const winner = race(world, () => {
      rebuild(world, 'r2');
      const bob = claim(world, 'r3', 'bob');
      world.run(2_500);
      expect([bob.answer, isVoter(world, 'r2')]).toEqual([undefined, false]);
      world.heal();
      world.until(() => isVoter(world, 'r2'));
      return bob;
    });
    if (step !== 'requested' && step !== 'proposed') expect(winner).toBe('ana');
  });

  it('the voters change under the open exchanges of the holder', () => {
    const world = started(4);
    const { version, era } = header(world, 'r1').voters!.set;
    const ana = claim(world, 'r1', 'ana');
    runToStep(world, 'r1', step);
    world.passes = (_from, _to, message) => !isExchangeReport(message);
    world.stopRegion('r4');
    evict(world, 'r2', 'r4');
    world.until(() => header(world, 'r1').voters!.set.version > version);
    expect(ana.answer).toBeUndefined();
    world.passes = () => true;
    expect(winnerOf(world, { ana, bob: claim(world, 'r3', 'bob') })).toBe('ana');
    expect(markOf(world, 'r1').era).toBe(era);
  });
});

describe('a region that returns as a sole survivor', () => {
  /** n1 leads r1, and holds the ballot. */
  function withThreeNodes(): RegionsWorld {
    const world = started(3, { nodes: [3, 1, 1] });
    world.ask('r1', { kind: 'transferLeadership', partition: 0, to: nodeId('n1') }, { client: 'operator' });
    writeGlobally(world, 'r1', set('second', '1'));
    world.until(() => world.isConverged());
    expect([world.world('r1').leader(), markOf(world, 'r1').promised?.region]).toEqual(['n1', 'r1']);
    return world;
  }

  /** Ends r1 with its nodes n2 and n3, and lets only r3 copy the log that n1 has. */
  function surviveAndSpread(world: RegionsWorld): void {
    const { origin } = header(world, 'r2').regions.get(regionId('r1'))!.report!;
    const position = (region: string): number => partitionOf(world, region).regions.applied(origin);
    world.stopRegion('r1');
    world.passes = (_from, _to, message) => !isExchangeReport(message);
    connectOnly(world, 'r1r3');
    world.world('r1').start('n1', { alone: true });
    world.until(() => header(world, 'r1').origin !== origin && position('r3') === position('r1'));
  }

  it.each<GlobalMessage['kind']>(['requests', 'proposal', 'commit'])(
    'history 17: spreads the %s that its region never committed, and one claim wins',
    (kind) => {
      const world = withThreeNodes();
      const r1 = world.world('r1');
      connectOnly(world, 'r1r2');
      const { proposals } = replicaIn(world, 'r1');
      const add = proposals.add.bind(proposals);
      let isLogged = false;
      proposals.add = (bytes, ...rest) => {
        const command = decodeCommand(new ByteReader(bytes));
        isLogged ||= command.kind === 'globalEntry' && command.entry.fields?.global?.kind === kind;
        return add(bytes, ...rest);
      };
      r1.passes = (from) => from !== 'n1' || !isLogged;
      const { prefix } = markOf(world, 'r1');
      const ana = claim(world, 'r1', 'ana');
      world.until(() => isLogged);
      world.run(10);
      r1.crash('n1');
      const bob = beginWrite(world, 'r1', { ...swap('k', 'bob', null), with: { node: 'n2' } });
      bob.settle();
      surviveAndSpread(world);
      const spread = markOf(world, 'r3');
      expect([spread.proposal?.last, spread.prefix]).toEqual(
        { requests: [prefix, prefix], proposal: [prefix + 1, prefix], commit: [prefix + 1, prefix + 1] }[
          kind as string
        ],
      );
      world.passes = () => true;
      world.heal();
      expect(winnerOf(world, { ana: ana.retry('r3'), bob })).toMatch({ commit: /ana/ }[kind as string] ?? /ana|bob/);
    },
  );

  describe.each(['proposal', 'commit'])('history 19: with other entries in place of a %s that only r2 has', (last) => {
    function forked(): { world: RegionsWorld; ana: GlobalWrite } {
      const world = withThreeNodes();
      const r1 = world.world('r1');
      const { origin } = header(world, 'r1');
      const { prefix } = markOf(world, 'r1');
      connectOnly(world, 'r1r2');
      r1.passes = (from) => from !== 'n1';
      for (let i = 0; i < 8; i++) world.call('r1', set(`stale${i}`, 'v'), { client: `stale${i}` });
      world.run(30);
      r1.crash('n1');
      world.until(() => r1.leader() !== null);
      world.passes = (_from, _to, message) =>
        last === 'commit' || globalMessagesIn(message).every(({ kind }) => kind !== 'commit');
      const ana = beginWrite(world, 'r1', { ...swap('k', 'ana', null), with: { node: 'n2' } });
      if (last === 'commit') expect(ana.settle()).toBe('applied');
      else world.until(() => r1.core('n2').replicasForTests[0]?.state.read('k') !== null);
      surviveAndSpread(world);
      const [second, third] = ['r2', 'r3'].map((region) => partitionOf(world, region).regions.applied(origin));
      expect(third).toBeGreaterThanOrEqual(second!);
      expect(markOf(world, 'r2')).toMatchObject({
        proposal: { last: prefix + 1 },
        prefix: last === 'commit' ? prefix + 1 : prefix,
      });
      for (const region of ['r1', 'r3']) expect(markOf(world, region).proposal?.last).toBe(prefix);
      return { world, ana };
    }

    it('counts only once it has the decision, and keeps it with r3', () => {
      const { world, ana } = forked();
      const decided = markOf(world, 'r2');
      world.heal();
      untilUnderLoad(world, () => isVoter(world, 'r1'), { region: 'r1' });
      expect(coversMark(markOf(world, 'r1'), decided)).toBe(true);
      connectOnly(world, 'r1r3');
      world.passes = () => true;
      const bob = claim(world, 'r3', 'bob');
      expect(bob.settle()).toBe('refused');
      expect(winnerOf(world, { ana: ana.retry('r3'), bob })).toBe('ana');
    });

    it('does not hide the decision from r3, which has copied those entries', () => {
      const { world, ana } = forked();
      world.stopRegion('r1');
      connectOnly(world, 'r2r3');
      world.passes = () => true;
      const bob = claim(world, 'r3', 'bob');
      untilUnderLoad(world, () => bob.answer !== undefined, { region: 'r3' });
      expect(winnerOf(world, { ana: ana.retry('r3'), bob })).toBe('ana');
    });
  });

  it('history 17: takes no global entry into the log that it is about to end', () => {
    const world = withThreeNodes();
    const { origin } = header(world, 'r1');
    world.stopRegion('r1');
    world.world('r1').start('n1', { alone: true });
    const replica = replicaIn(world, 'r1');
    const request = commandBytes(messageCommand({ kind: 'requests', requests: [] }));
    world.until(() => replica.isLeader);
    expect([replica.state.header.origin, replica.proposals.add(request, null)]).toEqual([origin, false]);
    world.until(() => replica.state.header.origin !== origin);
    expect(replica.proposals.add(request, null)).toBe(true);
  });
});

describe('a transaction of r1, of which r2 holds one part and has lost the other', () => {
  const [key = '', load = ''] = Array.from({ length: 30 }, (_, i) => `name${i}`).filter(
    (one) => partitionOfKey(one, partitionCount) === 1,
  );

  /** r1 then writes in the partition of the held part, until r2 has the proposal or r1 has responded. r3 receives none of it. */
  function decidedBehindPart(last: string, written: string): { world: RegionsWorld; ana: GlobalWrite } {
    const world = started(3, { partitionCount });
    connectOnly(world, 'r1r2');
    writeGlobally(world, 'r1', swap(key, 'none', 'other'));
    world.heal();
    world.until(() => world.isConverged());
    const { prefix } = markOf(world, 'r1', 1);
    connectOnly(world, 'r1r2');
    world.passes = (_from, _to, { kind }, partition) => kind !== 'entries' || partition !== 2;
    world.ask('r1', txn([put(k1, 'half'), put(k2, 'half')]));
    const ana = beginWrite(world, 'r1', written === k1 ? set(k1, 'ana') : swap(written, 'ana', null));
    if (last === 'commit') expect(ana.settle()).toBe('applied');
    else runToStep(world, 'r1', 'committed', 1);
    world.stopRegion('r1');
    world.passes = () => true;
    expect(partitionOf(world, 'r2', 1).regions.arrivals.isEmpty).toBe(false);
    expect(markOf(world, 'r2', 1)).toMatchObject({
      proposal: { last: prefix + 1 },
      prefix: last === 'commit' ? prefix + 1 : prefix,
    });
    expect(markOf(world, 'r3', 1).proposal?.last).toBe(prefix);
    return { world, ana };
  }

  it.each(['proposal', 'commit'])('history 19: does not hide a later %s from the rebuilt r1', (last) => {
    const { world, ana } = decidedBehindPart(last, key);
    const decided = markOf(world, 'r2', 1);
    const [lostLog] = [...partitionOf(world, 'r2', 1).header.origins].find(([, { region }]) => region === 'r1')!;
    world.world('r1').wipe('n1');
    world.startRegion('r1');
    // At first, r2 delivers everything but the entries behind the held part.
    const isBehindPart = (message: LinkMessage): boolean =>
      message.kind === 'digests' || (message.kind === 'entries' && message.origin === lostLog);
    world.passes = (from, _to, message, partition) =>
      !isExchangeReport(message) && !(from === 'r2' && partition === 1 && isBehindPart(message));
    world.heal();
    world.until(() => header(world, 'r1').voters?.set.voters[0]?.isRebuilt === true);
    const { regions, header: reported } = partitionOf(world, 'r2', 1);
    const [applied, context] = [regions.applied(lostLog), reported.context.clone()];
    const rebuilt = (): StateMachine => partitionOf(world, 'r1', 1);
    world.until(() => rebuilt().regions.applied(lostLog) >= applied);
    world.run(2_000);
    expect([rebuilt().header.context.covers(context), isVoter(world, 'r1')]).toEqual([last === 'proposal', false]);
    world.passes = (_from, _to, message) => !isExchangeReport(message);
    world.until(() => isVoter(world, 'r1'));
    expect(coversMark(markOf(world, 'r1', 1), decided)).toBe(true);
    connectOnly(world, 'r1r3');
    world.passes = () => true;
    const bob = claim(world, 'r3', 'bob', key);
    expect(bob.settle()).toBe('refused');
    expect(winnerOf(world, { ana: ana.retry('r3'), bob }, key)).toBe('ana');
  });

  it.each([
    ['commit', 'another key', 'r2'],
    ['commit', 'another key', 'r3'],
    ['commit', 'the same key', 'r2'],
    ['commit', 'the same key', 'r3'],
    ['proposal', 'another key', 'r2'],
    ['proposal', 'the same key', 'r3'],
  ])('history 20: does not stop r2 and r3 after a later %s of %s, with calls in %s', (last, which, region) => {
    const written = which === 'the same key' ? k1 : key;
    const { world, ana } = decidedBehindPart(last, written);
    // While r1 seems alive, r3 would use r2 as a relay for its log.
    world.run(5_000);
    world.heal();
    const startMs = world.nowMs;
    const bob = beginWrite(world, region, swap(written, 'bob', 'ana'));
    untilUnderLoad(world, () => bob.answer !== undefined, { region, key: load });
    expect(bob.settle()).toBe('applied');
    expect(world.nowMs - startMs).toBeLessThan(5_000);
    expect(ana.retry(region).settle()).toBe('applied');
    for (const at of ['r2', 'r3']) {
      expect(readGlobally(world, at, written)).toBe('bob');
      expect(valuesOf(world.ask(at, read(k1, k2)))).toEqual([written === k1 ? 'bob' : null, null]);
      expect(votersIn(world, at)).toEqual(['r1', 'r2', 'r3']);
    }
  });
});

describe('history 22: a batch with a key of each half', () => {
  /** The first split needs all regions, so these tests split partition 0 a second time, into the partitions 0 and 2. */
  const halves = [0, 2];
  const keys = halves.map((half) => manyKeys.find((key) => hashText(key) % 4 === half)!);
  const markIn = (world: RegionsWorld, region: string, at: number): Mark => markOf(world, region, halves[at]);

  function splitIn(world: RegionsWorld, regions: readonly string[], count = 4): void {
    for (const region of regions) world.ask(region, { kind: 'splitPartitions', count }, { client: 'operator' });
    world.until(() => regions.every((region) => isSplit(world.world(region), count)));
  }

  /** r1 holds the ballot of partition 0, whose prefix is 2. */
  function splitOnce(): RegionsWorld {
    const world = started(3);
    splitIn(world, world.regions, 2);
    expect(writeGlobally(world, 'r1', swap(keys[0]!, 'none', 'other'))).toBe('refused');
    world.until(() => world.isConverged());
    return world;
  }

  /** Runs ana's claims of both keys to the step, in one proposal, and cuts all links. */
  function proposedTogether(step: WriteStep): { world: RegionsWorld; anas: GlobalWrite[] } {
    const world = splitOnce();
    const anas = keys.map((key) => claim(world, 'r1', 'ana', key));
    // After a split, the links know partition 0 by another number than `runToStep` does.
    const withheld = {
      requested: 'proposal',
      proposed: 'requests',
      accepted: 'commit',
      committed: 'commit',
      shared: '',
    };
    world.passes = (_from, _to, message) => globalMessagesIn(message).every(({ kind }) => kind !== withheld[step]);
    runToStep(world, 'r1', step);
    connectOnly(world);
    world.passes = () => true;
    expect(markOf(world, 'r1').proposal).toMatchObject({ first: 3, last: 4, ballot: { region: 'r1' } });
    return { world, anas };
  }

  it.each(writeSteps)('is decided once if all regions split when it is %s', (step) => {
    const { world, anas } = proposedTogether(step);
    const before = markOf(world, 'r1');
    splitIn(world, world.regions);
    for (const half of [0, 1]) expect(coversMark(markIn(world, 'r1', half), before)).toBe(true);
    world.heal();
    for (const [half, key] of keys.entries()) {
      const winner = winnerOf(world, { ana: anas[half]!, bob: claim(world, 'r3', 'bob', key) }, key);
      if (step !== 'requested' && step !== 'proposed') expect(winner).toBe('ana');
    }
  });

  it.each(writeSteps)('is decided once if r2 and r3 split and go on when it is %s, and r1 splits later', (step) => {
    const { world, anas } = proposedTogether(step);
    splitIn(world, ['r2', 'r3']);
    connectOnly(world, 'r2r3');
    const bobs = keys.map((key) => claim(world, 'r3', 'bob', key));
    for (const bob of bobs) bob.settle();
    world.heal();
    for (const [half, key] of keys.entries()) {
      const winner = winnerOf(world, { ana: anas[half]!, bob: bobs[half]! }, key);
      if (step !== 'requested') expect(winner).toBe(winnerAfter(step));
    }
  });

  it('is kept by a region that has split, if the others decide it before they split', () => {
    const { world, anas } = proposedTogether('proposed');
    splitIn(world, ['r3']);
    const bobs = keys.map((key) => claim(world, 'r3', 'bob', key));
    connectOnly(world, 'r1r2');
    expect(anas.map((ana) => ana.settle())).toEqual(['applied', 'applied']);
    expect(['r1', 'r2'].map((region) => isSplit(world.world(region), 2))).toEqual([true, true]);
    connectOnly(world, 'r2r3');
    expect(bobs.map((bob) => bob.settle())).toEqual(['refused', 'refused']);
    expect(keys.map((key) => readGlobally(world, 'r3', key))).toEqual(['ana', 'ana']);
  });

  it.each([0, 1])('is finished by half %i, while the other half gives its dots to other calls', (finishing) => {
    const { world, anas } = proposedTogether('proposed');
    const { ballot } = markOf(world, 'r1').proposal!;
    splitIn(world, world.regions);
    const other = 1 - finishing;
    expect([0, 1].map((half) => openProposalOf(markIn(world, 'r1', half))?.last)).toEqual([4, 4]);
    // r1 takes part only in the finishing half. On the links, the halves have the numbers of their hash ranges.
    const numbers = [0, 1].map((half) => linkNumberOf(replicaIn(world, 'r1', halves[half])));
    world.passes = (from, to, message, number) =>
      number !== numbers[other] || (from !== 'r1' && to !== 'r1') || !['entries', 'positions'].includes(message.kind);
    world.heal();
    expect(anas[finishing]!.settle()).toBe('applied');
    const bobs = keys.map((key) => claim(world, 'r3', 'bob', key));
    expect(bobs[other]!.settle()).toBe('applied');
    expect(markIn(world, 'r3', other).prefix).toBe(3);
    world.passes = () => true;
    for (const [half, key] of keys.entries()) {
      const winner = winnerOf(world, { ana: anas[half]!, bob: bobs[half]! }, key);
      expect(winner).toBe(half === finishing ? 'ana' : 'bob');
      expect(world.regions.map((region) => readLocally(world, region, key))).toEqual([winner, winner, winner]);
      expect(compareBallots(markIn(world, 'r1', half).promised, ballot)).toBeGreaterThan(0);
    }
  });

  it('leaves both halves with the outcomes, and with new ballots', () => {
    const world = splitOnce();
    const anas = keys.map((key) => claim(world, 'r1', 'ana', key));
    for (const ana of anas) ana.settle();
    const { promised } = markOf(world, 'r1');
    splitIn(world, world.regions);
    for (const [half, key] of keys.entries()) {
      const write = beginWrite(world, 'r1', swap(key, null, 'ana'));
      world.until(() => (markIn(world, 'r1', half).proposal?.last ?? 0) > 4);
      expect(compareBallots(markIn(world, 'r1', half).proposal!.ballot, promised)).toBeGreaterThan(0);
      expect([write.settle(), anas[half]!.retry('r2').settle()]).toEqual(['applied', 'applied']);
      expect(readGlobally(world, 'r3', key)).toBeNull();
    }
  });
});
