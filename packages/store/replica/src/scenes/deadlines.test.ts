import { describe, expect, it, vi } from 'vitest';
import type { Operation } from '@skerry/api';
import { dayMs, recordCount, stateOf } from '../testing/aging.ts';
import { expire, expiring, watched } from '../testing/deadlines.ts';
import { del, update } from '../testing/evictions.ts';
import { answerOf, changesOf, textOf } from '../testing/history.ts';
import { allKeys, changes, seenBy, select, withRevisions } from '../testing/intervals.ts';
import { program, put as putStep } from '../testing/programs.ts';
import { k0, k2, put, read, region, txn, valuesOf } from '../testing/spanning.ts';
import { keysIn, listAll, manyKeys, setOn, split } from '../testing/splits.ts';
import { get, set, swap, valueOf, type World } from '../testing/world.ts';
import { lock, session } from '../testing/leases.ts';
import { Budget } from '../state/transactions/program/budget.ts';

const local = (operation: Operation) => ({ ...operation, consistent: false }) as Operation;
const add = (amount: number) => update('k', { type: 'counter', action: 'add', amount });
const watch = (world: World) => world.call('n1', { kind: 'watch', key: 'k', prefix: false, cursor: null });
const single = (options = {}) => withRevisions({ nodeCount: 1, ...options });
const records = (world: World, partition = 0) =>
  ['k', 'E', 'X'].map((kind) => recordCount(stateOf(world, partition), kind));

describe('a value with a deadline', () => {
  it('expires with one event and one revision, is deleted without another, and costs no entry in between', () => {
    const { world, ask } = single({ timing: { tombstoneKeepMs: 500 } });
    const [events, revisions] = [watch(world), world.call('n1', changes(allKeys))];
    const { expiresAtMs } = answerOf(ask(expiring(2_000, set('k', 'a'))), 'key');
    // The region log is trimmed after the write.
    world.run(800);
    const { applied } = stateOf(world);
    world.run(1_100);
    expect(ask(get('k'))).toMatchObject({ expiresAtMs: expect.any(Number) });
    expect(stateOf(world).applied).toBe(applied);
    world.run(200);
    expect([watched(events), valueOf(ask(get('k'))), records(world)]).toEqual([['a', 'expired'], null, [1, 0, 1]]);
    world.run(4_000);
    expect([watched(events), seenBy(revisions), records(world)]).toEqual([
      ['a', 'expired'],
      ['2 k=a', '3 k=null'],
      [0, 0, 0],
    ]);
    expect(changesOf(ask, 'k')).toMatchObject([{ deleted: true, expired: true }, { expiresAtMs }]);
    expect(answerOf(ask(select({ key: 'k', revision: 2 })), 'range').entries.map(textOf)).toEqual(['a']);
  });

  it('is renewed without a write to the index, and expires at its last deadline, also after a restart', () => {
    const { world, ask } = single();
    ask(expiring(1_000, set('k', 'a')));
    const writes = vi.spyOn(stateOf(world).store, 'deferDelete');
    ask(expiring(2_000, set('k', 'b')));
    ask(expire('k', 3_000));
    expect(writes.mock.calls.filter(([name]) => name.includes('/E/'))).toEqual([]);
    world.crash('n1');
    world.start('n1');
    world.run(2_000);
    const events = watch(world);
    expect([valueOf(ask(get('k'))), records(world)]).toEqual(['b', [1, 1, 0]]);
    world.run(1_100);
    expect([watched(events), records(world)]).toEqual([['expired'], [1, 0, 1]]);
  });

  it('is absent from a consistent listing at its last deadline, although the index has it at its first', () => {
    const { world, ask } = single();
    ask(expiring(1_000, set('k', 'a')));
    ask(expire('k', 5_000));
    world.skip(2_000);
    expect(keysIn(ask(listAll))).toEqual(['k']);
    world.skip(3_000);
    expect(keysIn(ask(listAll))).toEqual([]);
  });

  it('is hidden from local reads and cached listings without a quorum, where a write starts from nothing', () => {
    const { world, ask } = withRevisions();
    ask(expiring(500, add(5)));
    world.isolate('n1');
    expect(keysIn(ask(local(listAll)))).toEqual(['k']);
    world.run(500);
    expect([keysIn(ask(local(listAll))), valueOf(ask(get('k', false)))]).toEqual([[], null]);
    expect(ask(expire('k', 9_000, false))).toMatchObject({ outcome: 'refused' });
    expect(ask(local(add(2)))).toMatchObject({ view: { total: '2' } });
    world.heal();
    const answer = answerOf(ask(add(1)), 'key');
    expect([answer.view, answer.expiresAtMs]).toEqual([{ type: 'counter', total: '3' }, undefined]);
  });

  it.each([
    [60_000, 'promoted', 'a'],
    [200, 'rejected', null],
  ])('with a retention of %i ms, a late pending extension is %s', (tombstoneKeepMs, state, value) => {
    const { world, ask } = withRevisions({ timing: { tombstoneKeepMs } });
    ask(expiring(300, set('k', 'a')));
    world.isolate('n1');
    const { receipt } = answerOf(ask(expire('k', dayMs, false)), 'key');
    world.run(4_000);
    expect(valueOf(ask(get('k', false)))).toBe('a');
    world.heal();
    expect(ask({ kind: 'receipt', receipt: receipt!, wait: true })).toMatchObject({ state });
    expect(valueOf(ask(get('k')))).toBe(value);
  });

  it.each([
    [0, '7'],
    [3_000, '2'],
  ])('counts a pending creation after %i ms as concurrent only before its deadline', (ms, total) => {
    const { world, ask } = withRevisions();
    ask(add(1));
    ask(del('k'));
    world.isolate('n1');
    world.settle(world.call('n2', expiring(2_000, add(5)), { client: 'b' }));
    world.run(ms);
    ask(local(expiring(dayMs, add(2))));
    world.run(3_000 - ms);
    world.heal();
    expect(ask(add(0))).toMatchObject({ view: { total } });
  });

  it('is not created again by a reset, nor removed by a refused take', () => {
    const { world, ask } = single();
    ask(expiring(10, add(5)));
    world.run(100);
    ask(update('k', { type: 'boundedCounter', action: 'take', amount: 1 }));
    expect(records(world)).toEqual([1, 0, 1]);
    ask(update('k', { type: 'counter', action: 'reset' }));
    expect([keysIn(ask(listAll)), records(world)]).toEqual([[], [1, 0, 0]]);
  });

  it('delays its consistent reads while full disks prevent a commit, because an earlier renewal may be waiting too', () => {
    const { world, ask } = withRevisions();
    ask(expiring(500, set('k', 'a')));
    const leader = world.awaitLeader();
    for (const name of world.names.filter((one) => one !== leader)) {
      world.setStorageFull(name, true);
      world.hangDisk(name, true);
    }
    world.run(600);
    expect(world.settle(world.call(leader, get('k'), { timeoutMs: 100 }))).toMatchObject({ timeout: true });
    expect(valueOf(world.settle(world.call(leader, { kind: 'get', key: 'k', consistent: false }), 100))).toBeNull();
    expect(valueOf(world.settle(world.call(leader, get('other')), 100))).toBeNull();
    expect(world.settle(world.call(leader, select(allKeys), { timeoutMs: 100 }))).toMatchObject({ timeout: true });
  });

  it('is read consistently by the clock of the leader, however far ahead the clock of the reading node is', () => {
    const { world, ask } = withRevisions({ nodeCount: 2 });
    const follower = world.names.find((name) => name !== world.leader())!;
    ask(expiring(20_000, set('k', 'a')));
    world.setClock(follower, 30_000);
    expect(valueOf(world.settle(world.call(follower, get('k')), 100))).toBe('a');
  });

  it('is read by the committed time on a follower whose disk is full', () => {
    const { world, ask } = withRevisions({ nodeCount: 2 });
    const follower = world.names.find((name) => name !== world.leader())!;
    ask(expiring(20_000, set('k', 'a')));
    ask(expiring(100, set('gone', 'a')));
    world.run(300);
    world.setClock(follower, 30_000);
    world.setStorageFull(follower, true);
    expect(['k', 'gone'].map((key) => valueOf(world.settle(world.call(follower, get(key)), 100)))).toEqual(['a', null]);
  });

  it('is found by the first read after a clock was set back', () => {
    const { world, ask } = single();
    ask(expiring(20_000, set('k', 'a')));
    world.setClock('n1', 30_000);
    expect(valueOf(ask(get('k')))).toBeNull();
    world.run(100);
    world.setClock('n1', 0);
    expect(valueOf(ask(get('k')))).toBe('a');
  });

  it('returns after a wrong clock is corrected, and a write just then finds it', () => {
    const { world, ask } = single();
    ask(expiring(dayMs, add(5)));
    ask(expiring(dayMs, set('other', 'a')));
    const restart = (offsetMs: number) => {
      world.crash('n1');
      world.setClock('n1', offsetMs);
      world.start('n1');
    };
    restart(365 * dayMs);
    expect(keysIn(ask(listAll))).toEqual([]);
    world.run(100);
    restart(0);
    expect(ask(add(1))).toMatchObject({ view: { total: '6' } });
    ask(expiring(200, set('new', 'a')));
    expect(keysIn(ask(listAll))).toEqual(['k', 'new', 'other']);
    world.run(200);
    expect(keysIn(ask(listAll))).toEqual(['k', 'other']);
  });

  it.each<[string, Operation]>([
    ['delete', del('k')],
    ['quorum-less delete', del('k', false)],
    ['swap', swap('k', null, null)],
    ['transaction', txn([{ kind: 'delete', key: 'k' }])],
    ['range delete', program({ kind: 'delete', interval: allKeys })],
    ['purge', { kind: 'purge', key: 'k' }],
  ])('is removed by a %s while it is hidden, without a revision', (_, removal) => {
    const { world, ask } = single();
    ask(expiring(10, set('k', 'a')));
    world.run(100);
    const listHidden = () => keysIn(ask({ ...listAll, withExpired: true } as Operation));
    expect(listHidden()).toEqual(['k']);
    ask(removal);
    expect([listHidden(), stateOf(world).header.history.revision]).toEqual([[], 3]);
  });

  it('expires and is deleted in both halves of a split', () => {
    const { world, ask } = single({ timing: { tombstoneKeepMs: 1_000 } });
    for (const [at, key] of manyKeys.entries()) ask(expiring(at < 20 ? 1 : 3_000, set(key, 'a')));
    split(world, 2);
    expect(keysIn(ask(listAll))).toHaveLength(20);
    world.run(8_000);
    expect([...records(world, 0), ...records(world, 1)]).toEqual([0, 0, 0, 0, 0, 0]);
  });

  it('is refused for a leased key, a bounded counter, a bad time, and before the upgrade is finalized', () => {
    const { ask } = single();
    const stock = update('stock', { type: 'boundedCounter', action: 'add', amount: 1 });
    for (const one of [{ kind: 'leaseGrant', lease: 'l', key: 'k', ttlMs: 9_000 } as const, setOn('l', 'k'), stock])
      ask(one);
    ask(session('s'));
    expect(ask(program(lock('held', 's')))).toMatchObject({ outcome: 'applied' });
    for (const one of [
      expiring(9, set('held', 'a')),
      expiring(9, set('held', 'a', false)),
      txn([expiring(9, put('held', 'a'))]),
      expire('k', 9),
      expire('k', 9, false),
      expire('stock', 9),
      expiring(9, stock),
      expiring(9, setOn('l', 'k')),
      expiring(0, set('x', 'a')),
      txn([expiring(2 ** 50, put('x', 'a'))]),
    ])
      expect(ask(one)).toMatchObject({ code: 'BAD_REQUEST' });
  });
});

describe('while the events of many expiries lag', () => {
  function lagging() {
    const { world, ask } = single();
    for (let page = 0; page < 6; page++)
      ask(txn(Array.from({ length: 100 }, (_, at) => expiring(9_000, put(`a/${page}/${at}`, 'a')))));
    ask(expiring(9_000, set('k', 'a')));
    ask(set('z', 'a'));
    world.run(100);
    const events = watch(world);
    world.skip(9_000);
    return { world, ask, events };
  }

  it('reads find none of the keys, and a write follows the expiry of its key', () => {
    const { world, ask, events } = lagging();
    expect([valueOf(ask(get('k'))), keysIn(ask(listAll))]).toEqual([null, ['z']]);
    const { revision, results } = answerOf(ask(program(putStep('k', 'b', { report: 'written' }))), 'program');
    expect(results).toMatchObject([{ entries: [{ createRevision: revision, changeCount: 1 }] }]);
    expect(answerOf(ask(select({ key: 'y', end: '' })), 'range').entries).toHaveLength(1);
    expect(watched(events)).toEqual(['expired', 'b']);
    expect(world.core('n1').status.metrics()['expiry_lag_seconds']).toBeGreaterThan(0);
  });

  it('an otherwise idle leader publishes a batch in every tick', () => {
    const { world, events } = lagging();
    world.run(200);
    expect(watched(events)).toEqual(['expired']);
  });

  it('only the first listing reads the expired records', () => {
    const { world, ask } = lagging();
    ask(listAll);
    const scans = vi.spyOn(stateOf(world), 'keyRecords');
    expect(keysIn(ask({ ...listAll, limit: 5 } as Operation))).toEqual(['z']);
    expect([scans.mock.calls.length, stateOf(world).values.expiry.hasUnpublished]).toEqual([1, true]);
  });

  it('a range delete removes them in small commands, which its limit does not count', () => {
    const { world, ask } = lagging();
    const charges = vi.spyOn(Budget.prototype, 'chargeDelete');
    expect(ask(program({ kind: 'delete', interval: allKeys }))).toMatchObject({ results: [{ count: 1 }] });
    expect(charges.mock.calls.length).toBeLessThanOrEqual(256);
    charges.mockRestore();
    expect(records(world).slice(1)).toEqual([0, 0]);
  });

  it('a read of the current revision waits for the expiries in its range', () => {
    const { world } = lagging();
    expect(answerOf(world.settle(world.call('n1', select(allKeys)), 150), 'range').summary?.count).toBe(1);
  });
});

it('a transaction across partitions sees two values with one deadline both alive or both expired', () => {
  const world = region();
  const seen = new Set<string>();
  for (let ms = 10; ms < 46; ms += 3) {
    world.settle(world.call('n1', txn([k0, k2].map((key) => expiring(ms, put(key, 'a'))))));
    seen.add(valuesOf(world.settle(world.call('n2', ms % 2 === 0 ? read(k0, k2) : read(k2, k0)), 300)).join());
  }
  expect([...seen]).toEqual([',', 'a,a']);
});

it('a transaction across partitions completes although the clock of its home partition has passed a deadline', () => {
  const world = region({ nodeCount: 2 });
  const home = world.awaitLeader(0);
  const to = world.names.find((name) => name !== home)!;
  world.call(home, { kind: 'transferLeadership', partition: 2, to });
  world.until(() => world.leader(2) === to);
  expect(world.settle(world.call('n2', expiring(20_000, set(k2, 'a'))))).toMatchObject({ outcome: 'applied' });
  world.setClock(home, 30_000);
  expect(valuesOf(world.settle(world.call('n2', read(k0, k2)), 500))).toEqual([null, 'a']);
});
