import { compareText } from '@skerry/base';
import { noKey, sessionGrant } from '@skerry/api';
import { describe, expect, it, vi } from 'vitest';
import { RevisionWatcher } from '../../watch/revision-watcher.ts';
import { restoreGap } from '../../state/history/meta.ts';
import {
  allKeys,
  changes,
  compact,
  eventsOf,
  pagesOf,
  select,
  seenBy,
  withRevisions,
  writeAll,
} from '../../testing/intervals.ts';
import { program } from '../../testing/programs.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { split } from '../../testing/splits.ts';
import { set, type Call, type World } from '../../testing/world.ts';

function resume(world: World, node: string, call: Call): void {
  world.watchersRead = true;
  world.linkEvent(node, (core, now) => core.watchReady(call.handle, now));
  world.run(100);
}

/** Counts the scans of a node's store whose range begins with a record of the kind `letter`. */
function scansOf(world: World, letter: string): () => number {
  const { store, keys } = world.core('n1').replicasForTests[0]!.state;
  const scan = vi.spyOn(store, 'scan');
  const from = letter === 'feed' ? keys.feed(0).slice(0, -12) : keys.range(letter).from;
  return () => scan.mock.calls.filter(([range]) => range.from.startsWith(from)).length;
}

describe('a watch by revision (the `changes` operation)', () => {
  it('begins with a page without events, and then reports each revision', () => {
    const { world, ask } = withRevisions();
    ask(set('a', '1'));
    const [past, now] = [
      world.call('n1', changes({ key: 'a', fromRevision: 1 })),
      world.call('n1', changes({ key: 'a' })),
    ];
    ask(writeAll([['a', null]]));
    world.run(5);
    expect(past.answers[0]).toMatchObject({ events: [], revision: 0, latestRevision: 2 });
    expect(now.answers[0]).toMatchObject({ events: [], revision: 2 });
    expect([seenBy(past), seenBy(now)]).toEqual([['2 a=1', '3 a=null'], ['3 a=null']]);
    expect(eventsOf(now)[0]).toMatchObject({ deleted: true });
  });

  it('sends no second page of events before its client is ready, and buffers no events for a stalled client', () => {
    const { world, ask } = withRevisions();
    world.watchersRead = false;
    const call = world.call('n1', changes(allKeys));
    for (const value of ['2', '3', '4']) ask(set('a', value));
    world.linkEvent('n1', (core) => core.watchProgress(call.handle));
    world.run(2_000);
    expect(seenBy(call)).toEqual(['2 a=2']);
    const replays = scansOf(world, 'H');
    resume(world, 'n1', call);
    expect(replays()).toBeGreaterThan(0);
    expect(seenBy(call)).toEqual(['2 a=2', '3 a=3', '4 a=4']);
    expect(call.answer).toMatchObject({ progress: true, revision: 4 });
  });

  it('reports progress periodically while only other keys change', () => {
    const { world, ask } = withRevisions();
    const call = world.call('n1', changes({ key: 'a', progressEveryMs: 1_000 }));
    ask(set('b', '1'));
    world.run(2_600);
    expect(pagesOf(call).slice(1)).toMatchObject([1, 2].map(() => ({ events: [], progress: true, revision: 2 })));
  });

  it('shows only the keys within the given prefixes', () => {
    const { world, ask } = withRevisions();
    const both = writeAll([
      ['a/1', 'x'],
      ['b/1', 'x'],
    ]);
    ask(both);
    const call = world.call('n1', changes({ ...allKeys, fromRevision: 1, within: ['b/'], keysOnly: true }));
    world.run(5);
    for (const one of [set('a/1', 'y'), both]) ask(one);
    expect(seenBy(call)).toEqual(['2 b/1=null', '4 b/1=null']);
  });

  it('neither skips nor repeats a revision across a snapshot', () => {
    const { world } = withRevisions({ limits: { logKeepEntries: 5 } });
    const leader = world.awaitLeader();
    const node = leader === 'n2' ? 'n3' : 'n2';
    const write = (key: string, value: string) => world.settle(world.call(leader, set(key, value)));
    const [busy, idle] = [world.call(node, changes({ key: 'a' })), world.call(node, changes({ key: 'b' }))];
    write('b', 'first');
    write('a', '3');
    write('a', '4');
    world.run(100);
    world.settle(world.call(leader, compact(4)));
    world.isolate(node);
    const later = Array.from({ length: 40 }, (_, i) => String(i + 5));
    for (const value of later) write('a', value);
    world.run(3_000);
    expect(busy.answer).toMatchObject({ behind: true });
    world.heal();
    world.run(3_000);
    write('b', 'last');
    world.run(100);
    expect(world.core(leader).status.metrics()['snapshot_sent_bytes_total']).toBeGreaterThan(0);
    expect(seenBy(busy)).toEqual(['3', '4', ...later].map((value) => `${value} a=${value}`));
    expect(seenBy(idle)).toEqual(['2 b=first', '45 b=last']);
    expect(busy.answer).not.toHaveProperty('behind');
  });

  it('stays open when revisions in which it had no events are compacted', () => {
    const { world, ask } = withRevisions();
    const idle = world.call('n1', changes({ key: 'a' }));
    // The purge makes every watch continue from the history.
    for (const one of [set('b', '2'), set('b', '3'), compact(3), { kind: 'purge', key: 'b' } as const]) ask(one);
    ask(set('a', '4'));
    expect(seenBy(idle)).toEqual(['4 a=4']);
  });

  it('reports the end of a session as a revision that keeps the value, flags and lock index', () => {
    const { world, ask } = withRevisions();
    const live = world.call('n1', changes({ key: 'a', previous: true }));
    ask(sessionGrant('consul.s', { behavior: 'release', lockDelayMs: 0, description: '' }, null));
    ask(
      program({ kind: 'lock', action: 'acquire', key: 'a', value: Uint8Array.of(1), flags: '7', session: 'consul.s' }),
    );
    ask({ kind: 'leaseRevoke', lease: 'consul.s', key: noKey });
    ask(set('a', 'plain'));
    const replayed = world.call('n1', changes({ key: 'a', previous: true, fromRevision: 1 }));
    world.run(100);
    expect(eventsOf(live).map(({ lease, flags, lockIndex }) => [lease, flags, lockIndex])).toEqual([
      ['consul.s', '7', 1],
      [undefined, '7', 1],
      [undefined, undefined, undefined],
    ]);
    expect(eventsOf(replayed)).toEqual(eventsOf(live));
  });

  it.each([
    ['its log', {}],
    ['a state exchange', { regionLogBytesMax: 1 }],
  ])('keeps a copy equal to the range when another region sends %s', (_, limits) => {
    const world = new RegionsWorld({ nodes: [1, 1], history: true, limits });
    world.awaitLeaders();
    world.run(100);
    const home = world.world('r1');
    const live = home.call('n1', changes(allKeys));
    for (const round of [0, 1, 2]) {
      world.cut('r1', 'r2');
      for (let i = 0; i < 12; i++) {
        const region = i % 3 === 0 ? 'r1' : 'r2';
        world.ask(region, writeAll([[`k${i % 5}`, (i + round) % 4 === 0 ? null : `${round}.${i}`]]), {
          client: region,
        });
      }
      world.run(2_000);
      world.heal();
      world.until(() => world.isConverged());
    }
    const replayed = home.call('n1', changes({ ...allKeys, fromRevision: 1 }));
    world.run(100);
    expect((home.core('n1').status.metrics()['region_exchanged_values_total'] ?? 0) > 0).toBe(
      'regionLogBytesMax' in limits,
    );
    const copy = new Map(eventsOf(live).map((event) => [event.key, event]));
    const kept = [...copy.values()].filter(({ deleted }) => deleted !== true).sort((a, b) => compareText(a.key, b.key));
    expect(world.ask('r1', select(allKeys))).toMatchObject({ entries: kept });
    expect(eventsOf(replayed)).toEqual(eventsOf(live));
    expect(new Set(eventsOf(live).map(({ modRevision }) => modRevision)).size).toBe(pagesOf(live).at(-1)!.revision - 1);
  });

  it("replays a frequently written key without scanning the key's past versions for every event", () => {
    const { world, ask } = withRevisions({ nodeCount: 1, limits: { snapshotChunkBytes: 1_000 } });
    for (let i = 0; i < 400; i++) ask(set(`k${i % 20}`, String(i)));
    const scans = scansOf(world, 'K');
    const call = world.call('n1', changes({ ...allKeys, fromRevision: 1 }));
    world.until(() => eventsOf(call).length === 400);
    expect(seenBy(call)).toEqual(Array.from({ length: 400 }, (_, i) => `${i + 2} k${i % 20}=${i}`));
    expect(scans()).toBe(0);
  });
});

describe('a watch by revision (the `changes` operation) ends', () => {
  it('with the compaction revision if it starts at an earlier revision', () => {
    const { world, ask } = withRevisions();
    for (const value of ['2', '3', '4']) ask(set('a', value));
    ask(compact(3));
    const [below, at] = [2, 3].map((fromRevision) =>
      world.call('n1', changes({ key: 'a', fromRevision, previous: true })),
    );
    world.run(10);
    expect(below?.answers).toMatchObject([{ events: [] }, { kind: 'compacted', compactRevision: 3 }]);
    expect(eventsOf(at!).map(({ previous }) => previous?.modRevision)).toEqual([undefined, 3]);
    expect(world.core('n1').status.metrics()['watches_open']).toBe(1);
  });

  it('when the history is trimmed past a stalled client, and a new watch can start at the reported revision', () => {
    const { world, ask } = withRevisions({ nodeCount: 1, limits: { historyBytesMax: 20_000 } });
    world.watchersRead = false;
    const call = world.call('n1', changes(allKeys));
    for (let i = 0; i < 50; i++) ask(set('a', `${i}`.padEnd(1_000)));
    world.run(2_000);
    resume(world, 'n1', call);
    expect(eventsOf(call)).toHaveLength(1);
    const fromRevision = call.answer?.kind === 'compacted' ? call.answer.compactRevision : 0;
    const again = world.call('n1', changes({ ...allKeys, fromRevision }));
    world.run(100);
    expect(eventsOf(again).map(({ modRevision }) => modRevision)).toEqual(
      Array.from({ length: 52 - fromRevision }, (_, i) => fromRevision + i),
    );
  });

  it('before it would deliver a purged value, even if that value was already queued', () => {
    const { world, ask } = withRevisions();
    world.watchersRead = false;
    const queued = world.call('n1', changes(allKeys));
    for (const one of [set('b', '2'), set('b', '3'), set('a', 'secret'), set('a', 'public')]) ask(one);
    ask({ kind: 'purge', key: 'a' });
    resume(world, 'n1', queued);
    const after = world.call('n1', changes({ ...allKeys, fromRevision: 5, previous: true }));
    const keysOnly = world.call('n1', changes({ ...allKeys, fromRevision: 4, keysOnly: true }));
    world.run(10);
    expect(seenBy(queued)).toEqual(['2 b=2', '3 b=3']);
    expect(queued.answer).toMatchObject({ kind: 'compacted', compactRevision: 5 });
    expect(eventsOf(after).map(({ previous }) => previous)).toEqual([undefined]);
    expect(seenBy(keysOnly)).toEqual(['4 a=null', '5 a=null']);
  });

  it('with LIMIT_EXCEEDED at a revision whose events are too large, counting previous values only if it requested them', () => {
    const { world, ask } = withRevisions({ nodeCount: 1 });
    const keys = Array.from({ length: 130 }, (_, i) => `k${i}`);
    for (const key of keys) ask(set(key, 'v'.repeat(512 * 1_024)));
    const [plain, full] = [changes(allKeys), changes({ ...allKeys, previous: true })].map((one) =>
      world.call('n1', one),
    );
    ask(writeAll(keys.map((key) => [key, null])));
    world.run(5);
    expect(pagesOf(plain!).map(({ events }) => events.length)).toEqual([0, 130]);
    expect(full?.answers).toMatchObject([{ events: [] }, { code: 'LIMIT_EXCEEDED' }]);
  });

  it('when a restore skips the revision that it waits for', () => {
    const { world, ask } = withRevisions({ nodeCount: 1 });
    ask(set('a', '2'));
    world.run(1_000);
    world.crash('n1');
    world.start('n1', { restoredAs: 77 });
    const call = world.call('n1', changes({ key: 'a', fromRevision: 10 }));
    ask(set('a', 'restored'));
    world.run(100);
    expect(seenBy(call)).toEqual([]);
    expect(call.answer).toMatchObject({ kind: 'compacted', compactRevision: 2 + restoreGap });
    expect(ask(select({ key: 'a', revision: 2 }))).toMatchObject({ code: 'HISTORY_TRIMMED' });
  });

  it('when history is switched off, or the partition splits', () => {
    for (const code of ['HISTORY_DISABLED', 'BAD_REQUEST']) {
      const { world, ask } = withRevisions();
      const call = world.call('n1', changes(allKeys));
      if (code === 'BAD_REQUEST') split(world, 2);
      else ask({ kind: 'setHistory', enabled: false });
      world.run(100);
      expect(call.answer).toMatchObject({ code });
    }
  });
});

describe('the cost of watches', () => {
  it('a write does no work for watches of other keys', () => {
    const { world, ask } = withRevisions({ nodeCount: 1 });
    for (let i = 0; i < 1_000; i++)
      for (const end of [{}, { end: `k${i}0` }, { end: `k${i}/x` }])
        world.call('n1', changes({ key: `k${i}/`, ...end }));
    world.run(20);
    const touched = (['accepts', 'nextPage'] as const).map((name) => vi.spyOn(RevisionWatcher.prototype, name));
    ask(set('k7/y', 'x'));
    expect(touched.map((spy) => spy.mock.calls.length)).toEqual([1, 1]);
    for (const spy of touched) spy.mockRestore();
  });

  it('a new watch causes no replay from storage, however long its first page is delayed', () => {
    const { world, ask } = withRevisions({ nodeCount: 1 });
    world.piecesPerTurn = 2;
    const [feedScans, historyScans] = [scansOf(world, 'feed'), scansOf(world, 'H')];
    const native = Array.from({ length: 100 }, () =>
      world.call('n1', { kind: 'watch', key: 'a', prefix: false, cursor: null }),
    );
    const byRevision = Array.from({ length: 100 }, () => world.call('n1', changes({ key: 'a' })));
    for (const value of ['2', '3', '4']) ask(set('a', value));
    world.run(1_000);
    expect([feedScans(), historyScans()]).toEqual([0, 0]);
    expect(native.at(-1)?.answers.flatMap((page) => (page.kind === 'watch' ? page.events : []))).toHaveLength(3);
    expect(seenBy(byRevision.at(-1)!)).toEqual(['2 a=2', '3 a=3', '4 a=4']);
  });
});
