import { describe, expect, it, vi } from 'vitest';
import { dayMs, recordCount, stateOf } from '../testing/aging.ts';
import { expire, expiring } from '../testing/deadlines.ts';
import { connectOnly } from '../testing/evictions.ts';
import { answerOf } from '../testing/history.ts';
import { allKeys, select, withRevisions } from '../testing/intervals.ts';
import { RegionsWorld } from '../testing/regions-world.ts';
import { put, txn } from '../testing/spanning.ts';
import { set, type Call, type World } from '../testing/world.ts';

const hundred = (page: number, ms: number) =>
  txn(Array.from({ length: 100 }, (_, at) => expiring(ms, put(`s/${page}/${at}`, 'a'))));
const leaderOf = (world: World) => world.core(world.awaitLeader()).replicasForTests[0]!;

describe('when 5,000 keys expire together', () => {
  /** Returns the time until the last is published, and the most entries that waited to be applied. */
  function burst(eachMs: (world: World) => void = () => {}) {
    const { world, ask } = withRevisions();
    for (let page = 0; page < 50; page++) ask(hundred(page, 9_000));
    world.skip(9_000);
    const { raft, state } = leaderOf(world);
    world.until(() => state.values.expiry.hasUnpublished);
    const [startMs, first] = [world.nowMs, state.applied];
    let waitingMax = 0;
    world.until(() => {
      eachMs(world);
      waitingMax = Math.max(waitingMax, raft.status().lastIndex - state.applied);
      return !state.values.expiry.hasUnpublished;
    });
    return { tookMs: world.nowMs - startMs, waitingMax, entries: state.applied - first };
  }

  it('rounds of eight entries follow each other without waiting for a tick', () => {
    const { tookMs, waitingMax, entries } = burst();
    expect(waitingMax).toBe(8);
    expect(entries).toBeLessThanOrEqual(80);
    // Ten rounds that each began at a tick would take 90 ms.
    expect(tookMs).toBeLessThan(60);
  });

  it('the sweep rests between its rounds while a client writes', () => {
    const writing = burst((world) => void world.call(world.awaitLeader(), set('probe', 'a')));
    expect(writing.tookMs).toBeGreaterThanOrEqual(1.5 * burst().tookMs);
  });

  it('rounds that take long shrink to one entry while a client writes, because its write waits for them', () => {
    let call: Call | undefined;
    const { tookMs } = burst((world) => {
      world.slowSyncMs = () => 30;
      if (call === undefined || call.answer !== undefined) call = world.call(world.awaitLeader(), set('probe', 'a'));
    });
    // Each of about 70 rounds takes a sync, and is followed by a rest as long.
    expect(tookMs).toBeGreaterThan(60 * 2 * 30);
  });
});

describe('when a key expires every 10 ms', () => {
  function steady() {
    const { world, ask } = withRevisions();
    const startMs = world.nowMs;
    ask(txn(Array.from({ length: 100 }, (_, at) => expiring(2_000 + 10 * at, put(`s/${at}`, 'a')))));
    world.run(startMs + 1_900 - world.nowMs);
    return world;
  }

  it('the first is published at once, and the others in four entries a second', () => {
    const world = steady();
    const state = stateOf(world);
    const first = state.applied;
    world.run(150);
    expect(recordCount(state, 'X')).toBeGreaterThan(0);
    world.run(1_100);
    expect([recordCount(state, 'X'), state.applied - first]).toEqual([100, 5]);
  });

  it('a read of the current revision on a follower does not wait for that interval', () => {
    const world = steady();
    const follower = world.names.find((name) => name !== world.leader())!;
    world.run(140);
    for (let read = 0; read < 5; read++) answerOf(world.settle(world.call(follower, select(allKeys)), 80), 'range');
  });
});

describe('the deletion of expired values in three regions', () => {
  /** All regions have 3,000 values, and are apart until long after those could have been deleted. */
  function delayed() {
    const world = new RegionsWorld({ nodes: [1, 1, 1], frameDelayMs: 40, timing: { tombstoneKeepMs: 500 } });
    world.awaitLeaders();
    for (const call of Array.from({ length: 30 }, (_, page) => world.call('r1', hundred(page, 1_000))))
      world.settle(call);
    world.run(500);
    connectOnly(world);
    world.run(6_000);
    const states = world.regions.map((region) => stateOf(world.world(region)));
    const before = states.map(({ header }) => header.lastDot);
    const tombstones = () => {
      world.heal();
      world.until(() => states.every(({ values }) => values.expiry.hiddenKeys(dayMs, 1).length === 0));
      return states.map(({ header }, at) => header.lastDot - before[at]!);
    };
    return { world, tombstones };
  }

  it('writes each tombstone once after an outage', () => {
    expect(delayed().tombstones()).toEqual([3_000, 0, 0]);
  });

  it('passes to the second region alone if the first does not delete', () => {
    const { world, tombstones } = delayed();
    vi.spyOn(leaderOf(world.world('r1')).deadlineSweep, 'tick').mockImplementation(() => {});
    expect(tombstones()).toEqual([0, 3_000, 0]);
  });
});

it('the second region deletes a value that the first one holds back because of its clock, although other deletes arrive', () => {
  const world = new RegionsWorld({ nodes: [1, 1], timing: { tombstoneKeepMs: 500 } });
  world.awaitLeaders();
  world.run(1_000);
  // This region hides every value when it arrives, and then deletes the values in that order.
  world.world('r1').setClock('n1', 60_000);
  const writeFor = (ms: number): void => {
    for (const untilMs = world.nowMs + ms; world.nowMs < untilMs; world.run(500))
      world.ask('r2', expiring(10_000, set(`long/${world.nowMs}`, 'a')));
  };
  writeFor(12_000);
  world.ask('r2', expiring(100, set('short', 'a')));
  const isHidden = (): boolean => stateOf(world.world('r2')).values.read('short')?.hiddenAtMs !== undefined;
  world.until(isHidden);
  writeFor(7_000);
  expect(isHidden()).toBe(false);
});

it('a renewal reads its record from the storage once, and decodes it once', () => {
  const { world, ask } = withRevisions({ nodeCount: 1 });
  ask(expiring(dayMs, set('session', 'a')));
  world.run(500);
  world.crash('n1');
  world.start('n1');
  ask(set('other', 'a'));
  const { store, keys } = stateOf(world);
  const spies = [vi.spyOn(store.durableSource, 'get'), vi.spyOn(store, 'getCached')];
  expect(ask(expire('session', 2 * dayMs))).toMatchObject({ outcome: 'applied' });
  expect(spies.map(({ mock }) => mock.calls.filter(([key]) => key === keys.user('session')).length)).toEqual([1, 1]);
});
