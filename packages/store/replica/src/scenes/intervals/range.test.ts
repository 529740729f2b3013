import type { Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { noQuorumAfterMs } from '../../history/interval-reads.ts';
import { answerOf, changesOf, rangeOf, textOf, type Ask } from '../../testing/history.ts';
import { allKeys, changes, compact, select, withRevisions, writeAll } from '../../testing/intervals.ts';
import { setOn } from '../../testing/splits.ts';
import { set, World } from '../../testing/world.ts';

const read = (ask: Ask, ...how: Parameters<typeof select>) => answerOf(ask(select(...how)), 'range');
const keysOf = (ask: Ask, operation: Operation): string[] =>
  answerOf(ask(operation), 'range').entries.map(({ key }) => key);

describe('an etcd-style range read', () => {
  it('shows registers only, and no system keys', () => {
    const { ask } = withRevisions();
    ask(
      writeAll([
        ['a', '1'],
        ['\0system', 'x'],
        ['b\0c', 'x'],
      ]),
    );
    ask({ kind: 'update', key: 'n', change: { type: 'counter', action: 'add', amount: 1 }, consistent: true });
    expect(read(ask, allKeys)).toMatchObject({ entries: [{ key: 'a' }], summary: { count: 1, revision: 2 } });
    for (const key of ['n', '\0system']) expect(read(ask, { key }).entries).toEqual([]);
  });

  it('shows the lease that a key had at the revision', () => {
    const { ask } = withRevisions();
    ask({ kind: 'leaseGrant', lease: 'l', ttlMs: 60_000, key: 'a' });
    ask(setOn('l', 'a'));
    expect(read(ask, { key: 'a' }).entries[0]?.lease).toBe('l');
    ask(set('a', 'free'));
    expect([2, 3].map((revision) => read(ask, { key: 'a', revision }).entries[0]?.lease)).toEqual(['l', undefined]);
  });

  it("commits the node's pending writes first if it is linearizable, and otherwise does not show them", () => {
    const { world, ask } = withRevisions();
    world.isolate('n1');
    ask(set('p/a', '1', false));
    expect(read(ask, allKeys, { consistent: false }).entries).toEqual([]);
    const calls = [allKeys, { key: 'p/a' }].map((where) => world.call('n1', select(where)));
    world.heal();
    for (const call of calls) expect(answerOf(world.settle(call), 'range').entries).toMatchObject([{ key: 'p/a' }]);
  });

  it('counts only the keys within the given prefixes', () => {
    const { ask } = withRevisions();
    for (const key of ['a/1', 'c/1', 'c/2', 'b/1']) ask(set(key, 'x'));
    const operation = { ...select({ key: 'a', end: 'c/2' }, { lastChange: true }), within: ['a/', 'c/'] };
    expect(keysOf(ask, operation)).toEqual(['a/1', 'c/1']);
    expect(ask(operation)).toMatchObject({ summary: { count: 2, lastChange: 3 } });
    expect(ask({ ...operation, within: ['a', 'a/'] })).toMatchObject({ code: 'BAD_REQUEST' });
  });

  it('reports a higher last-change revision after a deletion in the range, even once the tombstone is collected, but not after writes to other keys', () => {
    const { world, ask } = withRevisions({ timing: { tombstoneKeepMs: 500 } });
    const lastChange = () => read(ask, { key: 'p/', end: 'p0' }, { lastChange: true }).summary?.lastChange;
    ask(
      writeAll([
        ['p/a', '1'],
        ['p/b', '1'],
      ]),
    );
    ask(set('q', '1'));
    expect(lastChange()).toBe(2);
    ask(writeAll([['p/b', null]]));
    ask(set('q', '2'));
    expect(lastChange()).toBe(4);
    world.until(() => world.core('n1').replicasForTests[0]?.state.read('p/b') === null);
    expect(lastChange()).toBe(4);
    expect(read(ask, { key: 'p/a' }, { lastChange: true }).summary?.lastChange).toBe(2);
    expect(read(ask, { key: 'none' }, { lastChange: true }).summary?.lastChange).toBe(5);
  });

  it('never returns a purged value', () => {
    const { ask } = withRevisions();
    ask(set('a', 'secret'));
    ask(set('a', 'public'));
    ask({ kind: 'purge', key: 'a' });
    for (const where of [allKeys, { key: 'a' }])
      expect(ask(select({ ...where, revision: 2 }))).toMatchObject({ code: 'HISTORY_TRIMMED' });
    expect(read(ask, { ...allKeys, revision: 2, keysOnly: true }).entries).toMatchObject([{ key: 'a', value: null }]);
  });

  it('fails if the result exceeds the size limit, and succeeds if `limit` keeps the result small enough', () => {
    const { ask } = withRevisions({ nodeCount: 1 });
    for (let i = 0; i < 130; i++) ask(set(`k${i}`, 'v'.repeat(512 * 1_024)));
    expect(ask(select(allKeys))).toMatchObject({ code: 'LIMIT_EXCEEDED' });
    expect(keysOf(ask, select({ ...allKeys, limit: 1, sortBy: 'modRevision', descending: true }))).toEqual(['k129']);
  });

  it('finishes large reads one after the other, instead of holding all of their entries at once', () => {
    const { world, ask } = withRevisions({ nodeCount: 1 });
    for (let i = 0; i < 16; i++) ask(set(`k${i}`, 'v'.repeat(512 * 1_024)));
    world.piecesPerTurn = 1;
    const calls = Array.from({ length: 10 }, () => world.call('n1', select(allKeys, { consistent: false })));
    const sinceMs = world.nowMs;
    // Each turn reads one value, so taking turns would need 150 before the first response.
    world.until(() => calls.some(({ answer }) => answer !== undefined));
    expect(world.nowMs - sinceMs).toBeLessThanOrEqual(64 + 16);
    for (const call of calls) expect(answerOf(world.settle(call), 'range').entries).toHaveLength(16);
  });

  it('of a single key does not wait for a large range read that is in progress', () => {
    const { world, ask } = withRevisions({ nodeCount: 1 });
    ask(writeAll(Array.from({ length: 500 }, (_, i) => [`k${i}`, 'x'])));
    world.piecesPerTurn = 1;
    const [large, small] = [allKeys, { key: 'k1' }].map((where) =>
      world.call('n1', select(where, { consistent: false })),
    );
    world.step();
    expect([large?.answer?.kind, small?.answer?.kind]).toEqual([undefined, 'range']);
  });

  it('waits until the history of a new region has begun, and so does a watch by revision', () => {
    const world = new World({ history: true });
    const calls = [select(allKeys, { consistent: false }), changes(allKeys)].map((one) => world.call('n1', one));
    expect(calls.map((call) => world.settle(call))).toMatchObject([{ summary: { revision: 1 } }, { revision: 1 }]);
  });

  it('is refused without history or with several partitions, and so are watches by revision and compactions', () => {
    const operations = [select(allKeys), select({ key: 'a' }), changes(allKeys)];
    const plain = new World();
    for (const one of [...operations, compact(1)])
      expect(plain.settle(plain.call('n1', one))).toMatchObject({ code: 'HISTORY_DISABLED' });
    const { ask } = withRevisions({ partitionCount: 2 });
    for (const one of [...operations, compact(1)]) expect(ask(one)).toMatchObject({ code: 'BAD_REQUEST' });
  });
});

describe('a linearizable range under a stale-read prefix', () => {
  const options = { staleReadPrefixes: ['dns/'] };

  it('falls back to the local committed state without a quorum, whereas a range outside the prefix times out', () => {
    const { world, ask } = withRevisions();
    ask(set('dns/a', '1'));
    world.isolate('n1');
    const under = read(ask, { key: 'dns/', end: 'dns0' }, options);
    expect(under).toMatchObject({ entries: [{ key: 'dns/a' }], summary: { hasLeader: false } });
    expect(under.summary?.stalenessMs).toBeGreaterThanOrEqual(noQuorumAfterMs);
    const sinceMs = world.nowMs;
    expect(read(ask, { key: 'dns/a' }, options).entries).toHaveLength(1);
    expect(world.nowMs - sinceMs).toBe(1);
    for (const where of [{ key: 'other' }, { key: 'dns/', end: 'e' }])
      expect(ask(select(where, options), { timeoutMs: 3_000 })).toMatchObject({ timeout: true });
  });

  it('waits for an ordinary election', () => {
    const { world, ask } = withRevisions();
    const leader = world.awaitLeader();
    ask(set('dns/a', '1'));
    world.crash(leader);
    const call = world.call(leader === 'n2' ? 'n3' : 'n2', select({ key: 'dns/a' }, options));
    expect(answerOf(world.settle(call), 'range').summary).not.toHaveProperty('stalenessMs');
  });
});

describe('a compaction', () => {
  it('makes older revisions unavailable to etcd-style range reads on every node, but not to the native history API', () => {
    const { world, ask } = withRevisions();
    for (const value of ['2', '3', '4']) ask(set('a', value));
    expect(ask(compact(3))).toMatchObject({ kind: 'compact', outcome: 'applied', revision: 4 });
    world.run(500);
    world.crash('n2');
    world.start('n2');
    for (const node of world.names)
      expect(world.settle(world.call(node, select({ key: 'a', revision: 2 })))).toMatchObject({
        code: 'HISTORY_TRIMMED',
      });
    expect(read(ask, { key: 'a', revision: 3 }).entries.map(textOf)).toEqual(['3']);
    expect(rangeOf(ask, 'a', { revision: 2 }).map(textOf)).toEqual(['2']);
    expect(changesOf(ask, 'a')).toHaveLength(3);
  });

  it('is refused for a revision that is compacted or in the future, but not when it is retried', () => {
    const { ask } = withRevisions();
    ask(set('a', '1'));
    expect(ask(compact(3))).toMatchObject({ code: 'REVISION_UNKNOWN' });
    expect(ask(select({ key: 'a', revision: 3 }))).toMatchObject({ code: 'REVISION_UNKNOWN' });
    for (const retry of [false, true])
      expect(ask(compact(2), { client: 'c', sequence: 1, retry })).toMatchObject({ outcome: 'applied' });
    for (const revision of [1, 2]) expect(ask(compact(revision))).toMatchObject({ code: 'HISTORY_TRIMMED' });
  });
});
