import { describe, expect, it } from 'vitest';
import { nodeId } from '@skerry/base';
import { dayMs } from '../testing/aging.ts';
import { connectOnly, del, evict } from '../testing/evictions.ts';
import {
  beginWrite,
  finalValue,
  globalStateOf,
  isolate,
  markOf,
  mayDecide,
  outcomeOf,
  prefixes,
  readGlobally,
  runToStep,
  startedWithHolder,
  wallMsOf,
  writeAsHolder,
  writeGlobally,
  writeSteps,
} from '../testing/global.ts';
import { positionsOf, RegionsWorld } from '../testing/regions-world.ts';
import { k1, partitionCount } from '../testing/spanning.ts';
import { set, swap, versionIn } from '../testing/world.ts';
import { regionDownAfterMs } from '../node/traffic/region-timing.ts';

const retentionMs = 4_800;
const timing = { sessionIdleMs: retentionMs, tombstoneKeepMs: 100 };
const create = swap('k', 'a', null);
const yearMs = 365 * dayMs;

function runUntilOutcomesAreDropped(world: RegionsWorld, ...regions: string[]): void {
  world.until(() => regions.every((region) => globalStateOf(world, region).outcomes.bytes === 0));
}

describe('history 9: a create succeeds unheard, and its caller retries', () => {
  it('after a delete, and learns of the success without a second write', () => {
    const world = startedWithHolder(3);
    isolate(world, 'r3');
    const write = beginWrite(world, 'r1', create);
    write.settle();
    const version = versionIn(write.answer!);
    writeGlobally(world, 'r2', del('k'));
    expect(write.retry('r2').settle()).toBe('applied');
    // r3 lacks the outcome, so its request reaches the holder.
    write.retry('r3');
    world.run(50);
    world.heal();
    expect([write.settle(), versionIn(write.answer!)]).toEqual(['applied', version]);
    expect([finalValue(world), prefixes(world)]).toEqual([null, [3, 3, 3]]);
  });

  it.each([
    ['its ID', {}],
    ['an idempotency key', { idempotencyKey: 'once' }],
  ])('with %s in a cut-off region, which never says that it was not applied', (_, options) => {
    const world = startedWithHolder(3);
    isolate(world, 'r3');
    const first = beginWrite(world, 'r1', { ...create, with: options });
    expect(first.settle()).toBe('applied');
    world.run(regionDownAfterMs + 500);
    const retry = (timeoutMs: number) =>
      'idempotencyKey' in options
        ? beginWrite(world, 'r3', { ...create, with: { ...options, timeoutMs } })
        : first.retry('r3', { timeoutMs });
    expect([retry(200).settle(), first.resolve('r3', { timeoutMs: 200 })]).toEqual(['undecided', 'undecided']);
    world.heal();
    expect([retry(10_000).settle(), finalValue(world), prefixes(world)]).toEqual(['applied', 'a', [2, 2, 2]]);
  });

  it('in a region that refuses new writes and lacks the outcome, which gives no definite refusal', () => {
    const world = startedWithHolder(3);
    isolate(world, 'r3');
    const write = beginWrite(world, 'r1', create);
    write.settle();
    world.world('r3').setStorageFull('n1', true);
    expect(writeGlobally(world, 'r3', set('other', 'v'))).toBe('STORAGE_FULL');
    expect(write.retry('r3', { timeoutMs: 200 }).settle()).toBe('undecided');
    // An attempt with an idempotency key may be a retry too, so its error has a ticket.
    const keyed = beginWrite(world, 'r3', { ...create, with: { idempotencyKey: 'once' } });
    expect(world.settle(keyed.call)).toMatchObject({ code: 'STORAGE_FULL', ticket: expect.any(String) });
  });
});

describe('history 10: resolve says notApplied, and the first region returns', () => {
  const returns = ['at once', 'after an eviction', 'from a restored disk'] as const;

  it.each(returns.flatMap((how) => [['request', how] as const, ['proposal', how] as const]))(
    'its %s has no effect, %s',
    (kind, how) => {
      const world = startedWithHolder(3);
      const [first, other] = kind === 'proposal' ? ['r1', 'r3'] : ['r3', 'r1'];
      isolate(world, first);
      const logged = positionsOf(world.world(first), nodeId('n1'));
      const write = beginWrite(world, first, { ...create, with: { timeoutMs: 200 } });
      expect(write.settle()).toBe('undecided');
      expect(positionsOf(world.world(first), nodeId('n1'))).not.toBe(logged);
      expect(markOf(world, first).proposal?.last).toBe(kind === 'proposal' ? 2 : 1);
      const backup = world.world(first).backup('n1');

      expect(write.resolve('r2')).toBe('notApplied');
      if (how === 'after an eviction') evict(world, 'r2', first);
      if (how === 'from a restored disk') {
        world.stopRegion(first);
        world.world(first).restore('n1', backup);
        world.world(first).start('n1', { restoredAs: 9_001 });
      }
      // A restored region counts as a voter only after it has caught up with both others.
      if (how === 'from a restored disk') world.heal();
      else connectOnly(world, 'r1r3');
      expect([write.retry(first).settle(), write.resolve(other)]).toEqual(['notApplied', 'notApplied']);
      expect([finalValue(world), prefixes(world)]).toEqual([null, [2, 2, 2]]);
    },
  );

  it('resolve says applied if a majority had the proposal', () => {
    const world = startedWithHolder(3);
    const write = beginWrite(world, 'r1', create);
    runToStep(world, 'r1', 'accepted');
    isolate(world, 'r1');
    expect([write.resolve('r2'), finalValue(world)]).toEqual(['applied', 'a']);
  });

  it('a write and its resolve that meet in one batch have one outcome', () => {
    const world = startedWithHolder(3);
    // The holder waits for the reports on another write, so both requests queue up.
    const untilMs = world.nowMs + 200;
    world.passes = (_from, _to, message) => !mayDecide(message) || world.nowMs > untilMs;
    beginWrite(world, 'r1', set('other', 'v'));
    world.run(20);
    isolate(world, 'r2');
    const write = beginWrite(world, 'r2', create);
    expect(write.resolve('r1', { timeoutMs: 50 })).toBe('undecided');
    write.retry('r1');
    expect([write.settle(), write.resolve('r3')]).toEqual(['notApplied', 'notApplied']);
    expect([finalValue(world), prefixes(world)]).toEqual([null, [3, 3, 3]]);
  });
});

describe('history 11: an attempt waits for longer than the retention', () => {
  it.each(writeSteps)('a node that pauses at the step %s does not write again', (step) => {
    const world = startedWithHolder(3, { timing });
    const write = beginWrite(world, 'r1', create);
    const first = write.call;
    runToStep(world, 'r1', step);
    world.world('r1').pause('n1');
    isolate(world, 'r1');
    expect([write.retry('r2').settle(), writeGlobally(world, 'r2', del('k'))]).toEqual(['applied', 'applied']);
    runUntilOutcomesAreDropped(world, 'r2', 'r3');

    world.world('r1').resume('n1');
    expect([finalValue(world), prefixes(world)]).toEqual([null, [3, 3, 3]]);
    expect(['applied', 'OUTCOME_UNKNOWN']).toContain(outcomeOf(world.settle(first)));
    expect([write.retry('r3').settle(), write.resolve('r1')]).toEqual(['OUTCOME_UNKNOWN', 'TICKET_UNKNOWN']);
  });

  it.each([0, 3_000])(
    'a cut-off retry with an idempotency key does not write again, with a clock %i ms ahead',
    (aheadMs) => {
      const world = startedWithHolder(3, { timing });
      world.world('r3').setClock('n1', aheadMs);
      const attempt = { ...create, with: { idempotencyKey: 'once' } };
      isolate(world, 'r3');
      expect([writeGlobally(world, 'r1', attempt), writeGlobally(world, 'r1', del('k'))]).toEqual([
        'applied',
        'applied',
      ]);
      world.run(retentionMs - 1_000);
      const [retry, retriedMs] = [beginWrite(world, 'r3', attempt), wallMsOf(world, 'r3')];
      runUntilOutcomesAreDropped(world, 'r1', 'r2');
      // The time of the retry alone would let it pass.
      expect(globalStateOf(world, 'r1').outcomes.horizon.outcomesMs).toBeLessThan(retriedMs);
      expect([finalValue(world), retry.settle()]).toEqual([null, 'OUTCOME_UNKNOWN']);
      expect(writeGlobally(world, 'r3', attempt)).toBe('applied');
    },
  );

  it('a cut-off retry with an idempotency key does not write again, although its node forwards it anew', () => {
    const world = new RegionsWorld({
      timing: { ...timing, sessionIdleMs: 48_000 },
      nodes: [1, 1, 3],
      partitionCount,
      replication: 2,
    });
    world.awaitLeaders();
    readGlobally(world, 'r3', k1);
    const region = world.world('r3');
    const hosts = (node: string): boolean => region.core(node).replicasForTests[1]!.hasState;
    world.until(() => !region.names.every(hosts));
    for (const node of region.names) region.setClock(node, 30_000);
    const attempt = { ...swap(k1, 'a', null), with: { idempotencyKey: 'once' } };
    isolate(world, 'r3');
    expect([writeGlobally(world, 'r1', attempt), writeGlobally(world, 'r1', del(k1))]).toEqual(['applied', 'applied']);
    world.run(20_000);
    const node = region.names.find((name) => !hosts(name))!;
    const retry = beginWrite(world, 'r3', { ...attempt, with: { ...attempt.with, node } });
    world.until(
      () => globalStateOf(world, 'r1', 1).outcomes.bytes === 0 && globalStateOf(world, 'r2', 1).outcomes.bytes === 0,
      60_000,
    );
    // A new leader makes the node forward the request again.
    const leader = region.leader(1)!;
    region.crash(leader);
    region.start(leader);
    world.run(2_000);
    world.heal();
    expect([retry.settle(), readGlobally(world, 'r1', k1)]).toEqual(['OUTCOME_UNKNOWN', null]);
  });

  it("a cut-off retry with an idempotency key does not write again after a majority's clocks have stepped forward", () => {
    const world = startedWithHolder(3, { timing });
    const attempt = { ...create, with: { idempotencyKey: 'once' } };
    world.passes = (_, to, { kind }) => to !== 'r3' || kind === 'beat';
    expect([writeGlobally(world, 'r1', attempt), writeGlobally(world, 'r1', del('k'))]).toEqual(['applied', 'applied']);
    for (const region of ['r1', 'r2']) world.world(region).setClock('n1', 3_000);
    world.run(retentionMs - 1_000);
    isolate(world, 'r3');
    const retry = beginWrite(world, 'r3', attempt);
    runUntilOutcomesAreDropped(world, 'r1', 'r2');
    world.passes = () => true;
    expect([finalValue(world), retry.settle()]).toEqual([null, 'OUTCOME_UNKNOWN']);
  });

  it('resolve of a late attempt with an idempotency key does not say notApplied after the outcome was dropped', () => {
    const world = startedWithHolder(3, { timing });
    isolate(world, 'r3');
    writeGlobally(world, 'r1', { ...create, with: { idempotencyKey: 'once' } });
    world.run(retentionMs - 1_000);
    const retry = beginWrite(world, 'r3', { ...create, with: { idempotencyKey: 'once', timeoutMs: 100 } });
    expect(retry.settle()).toBe('undecided');
    runUntilOutcomesAreDropped(world, 'r1', 'r2');
    expect(retry.resolve('r2')).toBe('TICKET_UNKNOWN');
  });
});

describe('history 12: a clock is wrong', () => {
  /** By default, a node ignores so large a jump for a while. */
  const followsJumps = { ...timing, clockJumpMsMax: 2 * yearMs };

  function jumpAhead(world: RegionsWorld, region: string): void {
    const beforeMs = wallMsOf(world, region);
    world.world(region).setClock('n1', yearMs);
    world.run(300);
    const [replica] = world.world(region).core('n1').replicasForTests;
    expect(replica?.nodeContext.clocks.wallMs()).toBeGreaterThan(beforeMs + yearMs);
  }

  it('a holder that is a year ahead neither drops an outcome early nor refuses later writes', () => {
    const world = startedWithHolder(3, { timing: followsJumps });
    jumpAhead(world, 'r1');
    const write = beginWrite(world, 'r2', create);
    expect([write.settle(), writeGlobally(world, 'r2', del('k'))]).toEqual(['applied', 'applied']);
    expect(markOf(world, 'r2').promised?.region).toBe('r1');
    world.run(retentionMs - 1_000);
    expect(write.retry('r3').settle()).toBe('applied');
    runUntilOutcomesAreDropped(world, ...world.regions);
    expect([write.retry('r3').settle(), readGlobally(world, 'r3')]).toEqual(['OUTCOME_UNKNOWN', null]);
    expect(writeGlobally(world, 'r3', create)).toBe('applied');
  });

  it('a holder that stays a year ahead for several retentions refuses no later write', () => {
    const world = startedWithHolder(3, { timing: followsJumps });
    jumpAhead(world, 'r1');
    // This outcome stays the oldest for so long that steady clocks overrule cluster time.
    expect(writeGlobally(world, 'r2', { ...create, with: { clockOffsetMs: 2 * retentionMs } })).toBe('applied');
    world.run(3 * retentionMs);
    expect(writeGlobally(world, 'r3', del('k'))).toBe('applied');
  });

  it('a client that is minutes ahead finds its outcome after the retention', () => {
    const world = startedWithHolder(3, { timing });
    const write = beginWrite(world, 'r2', { ...create, with: { clockOffsetMs: 240_000 } });
    const removal = beginWrite(world, 'r2', del('k'));
    expect([write.settle(), removal.settle()]).toEqual(['applied', 'applied']);
    world.run(2 * retentionMs);
    expect([removal.retry('r3').settle(), write.retry('r3').settle()]).toEqual(['OUTCOME_UNKNOWN', 'applied']);
    expect([readGlobally(world, 'r3'), writeGlobally(world, 'r3', create)]).toEqual([null, 'applied']);
  });

  it('a node that is behind by half of the retention can write with a new idempotency key', () => {
    const world = startedWithHolder(3, { timing });
    runUntilOutcomesAreDropped(world, 'r1', 'r2', 'r3');
    world.world('r3').setClock('n1', -retentionMs / 2);
    expect(writeGlobally(world, 'r3', { ...create, with: { idempotencyKey: 'new' } })).toBe('applied');
  });

  it('a client that is behind finds its outcome after the horizon has passed its ID', () => {
    const world = startedWithHolder(3, { timing });
    world.run(retentionMs - 1_000);
    const oldestMs = globalStateOf(world, 'r1').outcomes.oldest(true)!.timeMs;
    const write = beginWrite(world, 'r2', { ...create, with: { clockOffsetMs: oldestMs - wallMsOf(world, 'r2') } });
    write.settle();
    world.until(() => globalStateOf(world, 'r3').outcomes.horizon.outcomesMs >= oldestMs);
    expect(write.retry('r3').settle()).toBe('applied');
  });

  it('the outcome of a client that is ahead does not let a jump of the clocks advance the horizon', () => {
    const world = startedWithHolder(1, { timing: followsJumps });
    runUntilOutcomesAreDropped(world, 'r1');
    expect(writeGlobally(world, 'r1', { ...create, with: { clockOffsetMs: 240_000 } })).toBe('applied');
    world.run(retentionMs);
    jumpAhead(world, 'r1');
    world.run(2_000);
    world.world('r1').setClock('n1', 0);
    expect(writeGlobally(world, 'r1', del('k'))).toBe('applied');
  });

  // The simulator's seeds 843171292 and 843171658 reach this with --global.
  it('a write that the clocks of a majority find a year ahead leaves no outcome', () => {
    const world = startedWithHolder(1, { timing: followsJumps });
    runUntilOutcomesAreDropped(world, 'r1');
    world.world('r1').setClock('n1', -yearMs);
    expect(writeGlobally(world, 'r1', { ...create, with: { clockOffsetMs: yearMs } })).toBe('BAD_REQUEST');
    world.world('r1').setClock('n1', 0);
    world.run(2 * retentionMs);
    expect(globalStateOf(world, 'r1').outcomes.bytes).toBe(0);
  });

  it('a voter that is years behind stops no write while another voter is lost', () => {
    const world = startedWithHolder(3, { timing: { ...timing, clockJumpMsMax: 9 * yearMs } });
    runUntilOutcomesAreDropped(world, 'r1', 'r2', 'r3');
    isolate(world, 'r3');
    world.world('r2').setClock('n1', -3 * yearMs);
    world.run(regionDownAfterMs + 500);
    expect(writeGlobally(world, 'r1', { ...create, with: { idempotencyKey: 'new' } })).toBe('applied');
  });

  it('a slow voter does not backdate an outcome behind an older one while another voter is lost', () => {
    const world = startedWithHolder(3, { timing: followsJumps });
    runUntilOutcomesAreDropped(world, 'r1', 'r2', 'r3');
    writeGlobally(world, 'r1', set('older', 'v'));
    isolate(world, 'r3');
    world.world('r2').setClock('n1', -2 * retentionMs);
    world.run(2 * retentionMs + 1_000);
    const attempt = { ...create, with: { idempotencyKey: 'once' } };
    expect(writeGlobally(world, 'r2', attempt)).toBe('applied');
    world.heal();
    world.run(retentionMs / 2);
    expect(writeGlobally(world, 'r1', attempt)).toBe('applied');
  });

  it('a slow voter does not backdate an outcome after the holder was down for most of the retention', () => {
    const hourMs = 2_000;
    const world = startedWithHolder(3, { timing: { sessionIdleMs: 24 * hourMs } });
    const writeFor = (region: string, hours: number): void => {
      for (let hour = 0; hour < hours; hour++) {
        writeGlobally(world, region, set('other', 'v'));
        world.run(hourMs);
      }
    };
    world.world('r2').setClock('n1', -20 * hourMs);
    writeFor('r1', 4);
    world.stopRegion('r1');
    writeFor('r3', 14);
    world.world('r1').start('n1');
    world.run(1_500);
    isolate(world, 'r3');
    world.run(regionDownAfterMs + 500);
    writeAsHolder(world, 'r1', set('other', 'v'));
    const attempt = { ...create, with: { idempotencyKey: 'once' } };
    expect(writeGlobally(world, 'r2', attempt)).toBe('applied');
    writeGlobally(world, 'r1', del('k'));
    world.heal();
    world.run(23 * hourMs);
    expect(writeGlobally(world, 'r1', attempt)).toBe('applied');
    expect(readGlobally(world, 'r1')).toBeNull();
  });

  it('the outcome of a write through a slow voter is kept for the retention while another voter is lost', () => {
    const world = startedWithHolder(3, { timing: followsJumps });
    runUntilOutcomesAreDropped(world, 'r1', 'r2', 'r3');
    world.run(4 * retentionMs);
    isolate(world, 'r3');
    world.world('r2').setClock('n1', -2 * retentionMs);
    world.run(regionDownAfterMs + 500);
    const attempt = { ...create, with: { idempotencyKey: 'once' } };
    expect(writeGlobally(world, 'r2', attempt)).toBe('applied');
    world.heal();
    world.run(retentionMs / 2);
    expect(writeGlobally(world, 'r1', attempt)).toBe('applied');
  });

  it('an outcome that was decided while the clocks were behind for a moment is kept for the retention', () => {
    const world = startedWithHolder(1, { timing: followsJumps });
    runUntilOutcomesAreDropped(world, 'r1');
    world.run(4 * retentionMs);
    world.world('r1').setClock('n1', -2 * retentionMs);
    const attempt = { ...create, with: { idempotencyKey: 'once' } };
    expect(writeGlobally(world, 'r1', attempt)).toBe('applied');
    world.world('r1').setClock('n1', 0);
    world.run(retentionMs / 2);
    expect(writeGlobally(world, 'r1', attempt)).toBe('applied');
  });

  it('an outcome that was postdated because the clocks were behind does not outlast two retentions after their correction', () => {
    const world = startedWithHolder(1, { timing: followsJumps });
    runUntilOutcomesAreDropped(world, 'r1');
    world.world('r1').setClock('n1', -240_000);
    expect(writeGlobally(world, 'r1', { ...create, with: { clockOffsetMs: 240_000 } })).toBe('applied');
    world.world('r1').setClock('n1', 0);
    world.run(2 * retentionMs);
    expect(globalStateOf(world, 'r1').outcomes.bytes).toBe(0);
  });

  it('a voter that was a year behind delays the removal of no outcome', () => {
    const world = startedWithHolder(3, { timing: followsJumps });
    runUntilOutcomesAreDropped(world, 'r1', 'r2', 'r3');
    isolate(world, 'r3');
    world.world('r2').setClock('n1', -yearMs);
    world.run(regionDownAfterMs + 500);
    expect(writeGlobally(world, 'r1', create)).toBe('applied');
    world.run(retentionMs);
    world.world('r2').setClock('n1', 0);
    world.heal();
    world.run(retentionMs / 2);
    expect(globalStateOf(world, 'r1').outcomes.bytes).toBe(0);
  });

  it('a sole region whose clock jumps a year ahead for a moment keeps its outcomes, and accepts later writes', () => {
    const world = startedWithHolder(1, { timing: followsJumps });
    const write = beginWrite(world, 'r1', create);
    write.settle();
    jumpAhead(world, 'r1');
    world.run(2_000);
    world.world('r1').setClock('n1', 0);
    expect([write.retry('r1').settle(), writeGlobally(world, 'r1', del('k'))]).toEqual(['applied', 'applied']);
  });
});
