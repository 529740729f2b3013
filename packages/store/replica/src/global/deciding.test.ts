import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import type { LinkMessage } from '../regions/frames/link-message.ts';
import { bucketOf } from '../state/values/digests.ts';
import { recordCount } from '../testing/aging.ts';
import { connectOnly, del, evict, hasRecord } from '../testing/evictions.ts';
import {
  beginAsHolder,
  beginWrite,
  carriesCommit,
  catchUpR2,
  deliver,
  finalValue,
  isLogOf,
  isolate,
  leaveR2Behind,
  markOf,
  outcomeOf,
  partitionOf,
  prefixes,
  readGlobally,
  readLocally,
  runToStep,
  startedWithHolder,
  writeAsHolder,
  writeGlobally,
  writeSteps,
} from '../testing/global.ts';
import type { RegionsWorld } from '../testing/regions-world.ts';
import { get, set, swap, valueOf, versionIn } from '../testing/world.ts';

/** Restarts the region, which empties its queue. Without another write first, the new leader would queue the last request again. */
function forgetRequests(world: RegionsWorld, region: string): void {
  world.ask(region, set(`by-${region}`, '2'));
  world.run(10);
  world.stopRegion(region);
  world.startRegion(region);
}

describe('history 1: two regions are cut off with a claim of one name', () => {
  it.each([
    ['r1', 'r2', 30_000],
    ['r1', 'r2', -30_000],
    ['r2', 'r1', 30_000],
    ['r2', 'r1', -30_000],
  ])('%s returns before %s and gets the name, if the clock of r2 is off by %i ms', (first, second, offsetMs) => {
    const world = startedWithHolder(3);
    world.world('r2').setClock('n1', offsetMs);
    connectOnly(world);
    const claim = (region: string) =>
      beginWrite(world, region, { ...swap('k', region, null), with: { timeoutMs: 500 } });
    const [winner, loser] = [claim(first), claim(second)];
    expect([winner.settle(), loser.settle()]).toEqual(['undecided', 'undecided']);
    expect(world.regions.map((region) => markOf(world, region).proposal?.last)).toEqual([2, 1, 1]);
    winner.retry(first);
    loser.retry(second);

    connectOnly(world, `${first}r3`);
    expect([winner.settle(), loser.answer]).toEqual(['applied', undefined]);
    connectOnly(world, `${second}r3`);
    expect([loser.settle(), valueOf(loser.answer)]).toEqual(['refused', first]);
    expect(finalValue(world)).toBe(first);
  });
});

describe("history 2: the holder's region is lost", () => {
  it.each(writeSteps)('a retry elsewhere applies the write once, after the step %s', (step) => {
    const world = startedWithHolder(3);
    const write = beginWrite(world, 'r1', swap('k', 'a', null));
    runToStep(world, 'r1', step);
    isolate(world, 'r1');
    world.run(100);
    const { proposal, prefix } = markOf(world, 'r2');
    const reached = { requested: [1, 1], proposed: [1, 1], accepted: [2, 1], committed: [2, 1], shared: [2, 2] };
    expect([proposal?.last, prefix]).toEqual(reached[step]);
    const first = write.call;
    expect(first.answer).toBeUndefined();

    expect(write.retry('r2').settle()).toBe('applied');
    expect(finalValue(world)).toBe('a');
    expect(first.answer).toMatchObject({ outcome: 'applied', version: versionIn(write.answer!) });
    expect(prefixes(world)).toEqual([2, 2, 2]);
  });

  it('a successor that lacks the decided proposal finds it, and finishes it before its own write', () => {
    const world = startedWithHolder(3);
    world.passes = (_, to, message) => to !== 'r3' || !isLogOf('r1', message);
    const write = beginWrite(world, 'r1', swap('k', 'a', null));
    runToStep(world, 'r1', 'committed');
    isolate(world, 'r1');
    // Otherwise r2 could take over, and reach the same result by evaluating the first request again.
    forgetRequests(world, 'r2');
    const rival = beginAsHolder(world, 'r3', swap('k', 'b', null));
    world.run(500);
    expect(world.regions.map((region) => markOf(world, region).proposal?.last)).toEqual([2, 2, 1]);

    world.passes = () => true;
    expect([rival.settle(), valueOf(rival.answer)]).toEqual(['refused', 'a']);
    expect([finalValue(world), write.settle()]).toEqual(['a', 'applied']);
  });

  it('the others finish its open proposal although no call waits', () => {
    const world = startedWithHolder(3);
    beginWrite(world, 'r1', set('k', 'a'));
    runToStep(world, 'r1', 'committed');
    world.stopRegion('r1');
    for (const region of ['r2', 'r3']) forgetRequests(world, region);
    world.run(5_000);
    expect(readLocally(world, 'r2')).toBeNull();
    world.until(() => markOf(world, 'r2').prefix === 2);
    expect(readLocally(world, 'r2')).toBe('a');
  });

  it('a holder that was replaced unawares does not commit its proposal', () => {
    const world = startedWithHolder(3);
    // r1 still receives heartbeats, so it keeps waiting for its exchange.
    const isHidden = (from: string, to: string, { kind }: LinkMessage): boolean =>
      [from, to].includes('r1') && kind !== 'beat';
    world.relaysWork = false;
    world.passes = (from, to, message) => !isHidden(from, to, message);
    const stale = beginWrite(world, 'r1', swap('k', 'a', null));
    const write = beginAsHolder(world, 'r2', swap('k', 'b', null));
    runToStep(world, 'r2', 'committed');
    expect(markOf(world, 'r1')).toMatchObject({ promised: { region: 'r1' }, proposal: { last: 2 } });
    expect(prefixes(world)).toEqual([1, 2, 1]);

    connectOnly(world, 'r1r3');
    world.passes = () => true;
    expect([stale.settle(), valueOf(stale.answer)]).toEqual(['refused', 'b']);
    expect([finalValue(world), write.settle()]).toEqual(['b', 'applied']);
  });
});

describe('history 3: a commit arrives late', () => {
  const successors = ['a write', 'a delete', 'a collected delete'] as const;

  it.each(successors)('it changes nothing after the others have finished it and made %s', (successor) => {
    const world = startedWithHolder(3);
    world.world('r1').setClock('n1', 30_000);
    const write = beginWrite(world, 'r1', swap('k', 'a', null));
    runToStep(world, 'r1', 'committed');
    isolate(world, 'r1');
    const value = successor === 'a write' ? 'b' : null;
    expect(writeAsHolder(world, 'r2', swap('k', value, 'a'))).toBe('applied');
    if (successor === 'a collected delete') {
      evict(world, 'r2', 'r1');
      world.until(() => !hasRecord(world, 'r2', 'k'));
    }
    expect(readLocally(world, 'r1')).toBe('a');
    expect([finalValue(world), write.settle()]).toEqual([value, 'applied']);
    if (value !== null) expect(versionIn(world.ask('r1', get('k'))) > versionIn(write.answer!)).toBe(true);
  });

  it.each(successors)('it changes nothing in a region that it reaches only after %s', (successor) => {
    const world = startedWithHolder(3);
    world.passes = (_, to, message) => to !== 'r3' || !isLogOf('r1', message);
    // The successor names only the second write as the one that it replaces.
    for (const value of ['older', 'a']) writeGlobally(world, 'r1', set('k', value));
    const value = successor === 'a write' ? 'b' : null;
    expect(writeAsHolder(world, 'r2', swap('k', value, 'a'))).toBe('applied');
    world.until(() => hasRecord(world, 'r3', 'k'));
    if (successor === 'a collected delete') {
      isolate(world, 'r1');
      evict(world, 'r3', 'r1');
      world.until(() => !hasRecord(world, 'r3', 'k'));
    }
    expect(prefixes(world)).toEqual([4, 4, 1]);
    expect([finalValue(world), prefixes(world)]).toEqual([value, [4, 4, 4]]);
  });

  /** The others finish r1's proposal, delete the key and collect its tombstone. The returned report makes r1 commit that proposal too. */
  function overtakeHolder(world: RegionsWorld, next: Operation): LinkMessage {
    const reports: LinkMessage[] = [];
    world.passes = (from, to, message) => {
      if (from === 'r3' && to === 'r1' && message.kind === 'positions') reports.push(message);
      return to !== 'r1' || message.kind !== 'positions';
    };
    beginWrite(world, 'r1', swap('k', 'a', null));
    world.until(() => reports.length > 0);
    // r1 still hears r3, so it keeps its ballot while the others continue.
    connectOnly(world, 'r1r3', 'r2r3');
    const isHeard = (from: string, to: string, { kind }: LinkMessage): boolean =>
      ![from, to].includes('r1') || (from === 'r3' && kind === 'beat');
    world.passes = isHeard;
    expect(writeAsHolder(world, 'r2', swap('k', null, 'a'))).toBe('applied');
    writeGlobally(world, 'r2', next);
    evict(world, 'r2', 'r1');
    world.run(2_000);
    expect(hasRecord(world, 'r2', 'k')).toBe(false);
    return reports[0]!;
  }

  it.each(['digests', 'keys'])(
    'a commit that is not applied yet when the %s arrive does not outlive a collected delete',
    (kind) => {
      const world = startedWithHolder(3, { nodes: [3, 1, 1] });
      const report = overtakeHolder(world, swap('k', 'b', 'a'));
      const region = world.world('r1');
      // This key makes the bucket of k differ at the digests. It then reaches r2, so its page has nothing to merge.
      const neighbor = Array.from({ length: 20_000 }, (_, at) => `j${at}`).find(
        (key) => bucketOf(key) === bucketOf('k'),
      )!;
      world.ask('r1', set(neighbor, 'v'));
      const kept: LinkMessage[] = [];
      let hasDigests = false;
      connectOnly(world, 'r1r2', 'r1r3', 'r2r3');
      world.passes = (from, to, message) => {
        hasDigests ||= to === 'r1' && message.kind === 'digests';
        if (to !== 'r1')
          return message.kind === 'entries'
            ? hasDigests
            : message.kind !== 'keysAsk' || hasRecord(world, 'r2', neighbor);
        if (message.kind === kind && from === 'r2') kept.push(message);
        return ![kind, 'entries', 'positions'].includes(message.kind);
      };
      world.until(() => kept.length > 0);
      const followers = region.names.filter((name) => name !== region.leader());
      for (const name of followers) region.pause(name);
      deliver(world, report, { from: 'r3', to: 'r1' });
      world.run(10);
      // The link may end at a paused node, so the pages go straight to the leader.
      const pages = ['purges', 'outcomes', 'keys', 'values'];
      world.passes = (_, to, message) => to !== 'r1' || (pages.includes(message.kind) && kept.push(message) < 0);
      for (let step = 0; step < 10; step++) {
        for (const page of kept.splice(0)) deliver(world, page, { from: 'r2', to: 'r1' });
        world.run(10);
      }
      world.passes = (_, to, message) => to !== 'r1' || !['entries', 'positions'].includes(message.kind);
      for (const name of followers) region.resume(name);
      world.until(() => markOf(world, 'r1').prefix === 4);
      expect([readLocally(world, 'r1'), finalValue(world)]).toEqual([null, null]);
    },
  );

  it("the holder's own commit does not outlive a collected delete that its anti-entropy is adopting", () => {
    const world = startedWithHolder(3);
    const report = overtakeHolder(world, set('other', 'v'));
    let hasComparedKeys = false;
    connectOnly(world, 'r1r2', 'r1r3', 'r2r3');
    world.passes = (from, to, message) => {
      hasComparedKeys ||= from === 'r1' && message.kind === 'valuesAsk';
      return to !== 'r1' || !['entries', 'values', 'positions'].includes(message.kind);
    };
    world.until(() => hasComparedKeys);
    deliver(world, report, { from: 'r3', to: 'r1' });
    world.until(() => markOf(world, 'r1').prefix === 2, 100, 'the late commit');
    world.passes = (_, to, { kind }) => to !== 'r1' || kind !== 'entries';
    world.until(() => markOf(world, 'r1').prefix === 4);
    expect([readLocally(world, 'r1'), finalValue(world)]).toEqual([null, null]);
  });
});

describe('history 4: of five regions, the two with the latest commit are lost', () => {
  /** r1 commits `a`, and r2 takes over with a swap of it. The commit reaches only `receivers`. */
  function takeOverBeforeCommitSpreads(receivers: string[]): RegionsWorld {
    const world = startedWithHolder(5);
    // The other three do not see the request, so they do not take over.
    world.passes = (_, to, message) => to === 'r1' || !isLogOf('r2', message);
    beginWrite(world, 'r2', swap('k', 'a', null));
    runToStep(world, 'r1', 'committed');
    world.passes = (_from, _to, message) => !isLogOf('r1', message);
    beginAsHolder(world, 'r2', swap('k', 'b', 'a'));
    const isLost = (to: string, message: LinkMessage): boolean => isLogOf('r1', message) && !receivers.includes(to);
    world.passes = (_, to, message) => !isLost(to, message) && !isLogOf('r2', message);
    world.until(() => receivers.every((region) => markOf(world, region).prefix === 2));
    world.passes = (_, to, message) => !isLost(to, message) && !(isLogOf('r2', message) && carriesCommit(message));
    world.until(() => world.regions.every((region) => markOf(world, region).promised?.region === 'r2'));
    world.run(300);
    return world;
  }

  it('the others keep the proposal of that commit, although the next one has arrived, and finish it', () => {
    const world = takeOverBeforeCommitSpreads(['r2']);
    expect(prefixes(world)).toEqual([2, 2, 1, 1, 1]);
    expect(markOf(world, 'r2').proposal?.first).toBe(3);
    isolate(world, 'r1', 'r2');
    world.passes = () => true;
    const claim = beginWrite(world, 'r3', swap('k', 'c', null));
    expect(claim.settle()).toBe('refused');
    expect(finalValue(world)).toBe('b');
  });

  it('a region that has the next proposal without that commit waits for the commit, and then continues', () => {
    const world = takeOverBeforeCommitSpreads(['r2', 'r4']);
    expect([markOf(world, 'r4').proposal?.first, markOf(world, 'r3').prefix]).toEqual([3, 1]);
    expect(recordCount(partitionOf(world, 'r3'), 'Gq')).toBe(1);
    isolate(world, 'r1', 'r2');
    const claim = beginAsHolder(world, 'r3', swap('k', 'c', null));
    world.run(1_000);
    expect([claim.answer, readLocally(world, 'r3')]).toEqual([undefined, null]);
    world.passes = () => true;
    expect([claim.settle(), valueOf(claim.answer)]).toEqual(['refused', 'b']);
    expect([finalValue(world), recordCount(partitionOf(world, 'r3'), 'Gq')]).toEqual(['b', 0]);
  });

  it('a region accepts the next proposal as soon as that commit arrives', () => {
    const world = takeOverBeforeCommitSpreads(['r2']);
    world.passes = (_, __, message) => message.kind !== 'digests';
    world.until(() => markOf(world, 'r2').prefix === 3);
    expect(markOf(world, 'r2').promised).toMatchObject({ region: 'r2', round: 2 });
  });
});

describe('history 5: a region takes over', () => {
  it('with half of a batch, and finishes the other half', () => {
    const world = startedWithHolder(3);
    const writes = [swap('k', 'a', null), swap('k', 'b', 'a'), swap('k', 'x', null), swap('k', 'c', 'b')].map((one) =>
      beginWrite(world, 'r1', one),
    );
    const commits: LinkMessage[] = [];
    world.passes = (_from, _to, message) => !carriesCommit(message) || commits.push(message) < 0;
    world.until(() => commits.length > 0);
    isolate(world, 'r1');
    world.passes = () => true;
    const whole = commits[0] as Extract<LinkMessage, { kind: 'entries' }>;
    deliver(world, { ...whole, entries: whole.entries.slice(0, 2) }, { from: 'r1', to: 'r2' });
    world.run(10);
    expect(markOf(world, 'r2')).toMatchObject({ proposal: { first: 2, last: 5 }, prefix: 3 });

    expect(writeAsHolder(world, 'r2', swap('k', 'd', 'c'))).toBe('applied');
    expect(writes.map((write) => write.retry('r3').settle())).toEqual(['applied', 'applied', 'refused', 'applied']);
    expect([finalValue(world), prefixes(world)]).toEqual(['d', [6, 6, 6]]);
  });

  it('after anti-entropy, and knows the outcomes of the writes that it has missed', () => {
    const world = startedWithHolder(3);
    const create = beginWrite(world, 'r1', swap('k', 'a', null));
    leaveR2Behind(world, () => writeGlobally(world, 'r1', del('k')));
    catchUpR2(world);
    connectOnly(world, 'r2r3');
    expect(writeAsHolder(world, 'r2', set('other', 'v'))).toBe('applied');
    expect(create.retry('r2').settle()).toBe('applied');
    expect([finalValue(world), prefixes(world)]).toEqual([null, [4, 4, 4]]);
  });

  it('after anti-entropy, and finishes the proposal that came with it', () => {
    const world = startedWithHolder(3);
    leaveR2Behind(world, () => writeGlobally(world, 'r1', set('other', 'v')));
    beginWrite(world, 'r1', swap('k', 'a', null));
    runToStep(world, 'r1', 'proposed');
    catchUpR2(world);
    connectOnly(world, 'r2r3');
    expect(markOf(world, 'r2')).toMatchObject({ proposal: { last: 3 }, prefix: 2 });
    const claim = beginAsHolder(world, 'r2', swap('k', 'b', null));
    expect([claim.settle(), valueOf(claim.answer), finalValue(world)]).toEqual(['refused', 'a', 'a']);
  });
});

describe('history 6: regions compete', () => {
  it('takeovers on a link with a round trip of 4 s end, and one claim wins', () => {
    const world = startedWithHolder(3);
    isolate(world, 'r1');
    world.setLine('r2', 'r3', { kbitPerSecond: 10_000, roundTripMs: 4_000 });
    const claims = ['r2', 'r3'].map((region) => beginWrite(world, region, swap('k', region, null)));
    world.until(() => ['r2', 'r3'].every((region) => markOf(world, region).promised?.region === region));
    expect(claims.map((claim) => claim.settle(60_000)).sort()).toEqual(['applied', 'refused']);
  });

  it('takeovers back off if every exchange takes 3 s, although the heartbeats are prompt', () => {
    const world = startedWithHolder(3);
    isolate(world, 'r1');
    const delayed: { dueMs: number; message: LinkMessage; from: string; to: string }[] = [];
    world.passes = (from, to, message) =>
      message.kind !== 'positions' || delayed.push({ dueMs: world.nowMs + 3_000, message, from, to }) < 0;
    const claims = ['r2', 'r3'].map((region) => beginWrite(world, region, swap('k', region, null)));
    const areAnswered = (): boolean => {
      while ((delayed[0]?.dueMs ?? Infinity) <= world.nowMs) deliver(world, delayed[0]!.message, delayed.shift()!);
      return claims.every(({ answer }) => answer !== undefined);
    };
    world.until(areAnswered, 40_000);
    expect(claims.map((claim) => claim.settle()).sort()).toEqual(['applied', 'refused']);
  });

  it('a far region wins some swaps of a key that the region of the holder swaps without a pause', () => {
    const world = startedWithHolder(3);
    for (const near of ['r1', 'r2']) world.setLine(near, 'r3', { kbitPerSecond: 10_000, roundTripMs: 200 });
    const loops = ['r1', 'r3'].map((region) => ({
      region,
      wins: 0,
      next: 1,
      write: beginWrite(world, region, swap('k', '1', null)),
    }));
    const [near, far] = loops as [(typeof loops)[0], (typeof loops)[0]];
    const advance = (): boolean => {
      for (const loop of loops) {
        const { answer } = loop.write;
        if (answer === undefined) continue;
        const isWon = outcomeOf(answer) === 'applied';
        const known = isWon ? loop.next : Number(valueOf(answer));
        if (isWon) loop.wins++;
        loop.next = known + 1;
        loop.write = beginWrite(world, loop.region, swap('k', `${loop.next}`, `${known}`));
      }
      return far.wins === 3;
    };
    world.until(advance, 5_000, 'three wins of the far region');
    expect(near.wins).toBeGreaterThan(far.wins);
  });

  it('a region whose log does not reach a busy holder gets its write decided', () => {
    const world = startedWithHolder(3);
    world.passes = (_, to, message) => to !== 'r1' || !isLogOf('r3', message);
    const write = beginWrite(world, 'r3', swap('k', 'a', null));
    for (let count = 0; count < 30 && write.answer === undefined; count++) {
      beginWrite(world, 'r1', set('other', 'v'));
      world.run(500);
    }
    expect(write.answer).toMatchObject({ outcome: 'applied' });
    expect(markOf(world, 'r3').prefix).toBeGreaterThan(10);
  });

  it('a non-voter repeats its request, which a takeover has lost', () => {
    const world = startedWithHolder(4, { nonVoters: ['r4'] });
    world.passes = (_from, _to, message) => !isLogOf('r1', message);
    const write = beginWrite(world, 'r4', swap('k', 'a', null));
    world.run(100);
    expect(world.regions.map((region) => markOf(world, region).proposal?.last)).toEqual([2, 1, 1, 1]);
    world.stopRegion('r1');
    for (const region of ['r2', 'r3']) forgetRequests(world, region);
    // After ten seconds, the region's leader would repeat the request too.
    expect([write.settle(8_000), readGlobally(world, 'r2')]).toEqual(['applied', 'a']);
  });
});
