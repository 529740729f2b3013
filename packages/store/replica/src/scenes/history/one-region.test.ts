import { utf8Encode } from '@skerry/base';
import type { Operation, TxnOperation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import {
  answerOf,
  changesOf,
  historyQuery,
  isInStoredHistory,
  rangeOf,
  rangeQuery,
  textOf,
  withHistory,
  type Ask,
} from '../../testing/history.ts';
import { goes, isSplit, setOn, split, stays } from '../../testing/splits.ts';
import { set, swap } from '../../testing/world.ts';

const remove = (key: string): Operation => ({ kind: 'delete', key, consistent: true });
const put = (key: string, value: string): TxnOperation => ({ kind: 'set', key, value: utf8Encode(value) });
const txn = (...then: TxnOperation[]): Operation => ({ kind: 'txn', compares: [], then, otherwise: [] });
const statusOf = (ask: Ask) => answerOf(ask({ kind: 'historyStatus' }), 'historyStatus').partitions;

describe('revisions', () => {
  it('rise by one for each command that changes a register, and for no other', () => {
    const { ask } = withHistory();
    ask(set('a', '1'));
    ask(swap('a', 'refused', 'other'));
    ask(remove('missing'));
    ask(set('\0system', 'x'));
    ask({ kind: 'update', key: 'n', change: { type: 'counter', action: 'add', amount: 1 }, consistent: true });
    ask(txn(put('gone', 'x'), { kind: 'delete', key: 'gone' }));
    ask(txn(put('a', 'x'), put('b', '2'), { kind: 'delete', key: 'a' }, put('a', '2')));
    ask(set('a', '3', false));
    const changes = changesOf(ask, '', { prefix: true });
    expect(changes.map((one) => [one.revision, one.key, textOf(one)])).toEqual([
      [4, 'a', '3'],
      [3, 'b', '2'],
      [3, 'a', '2'],
      [2, 'a', '1'],
    ]);
    expect(rangeOf(ask, 'a', { revision: 4 })).toMatchObject([{ createRevision: 3, modRevision: 4, changeCount: 3 }]);
    expect(ask(rangeQuery('a', { revision: 5 }))).toMatchObject({ code: 'REVISION_UNKNOWN' });
  });

  it('record the expiry of a lease as a deletion', () => {
    const { world, ask } = withHistory();
    ask({ kind: 'leaseGrant', lease: 'l', ttlMs: 200, key: 'a' });
    ask(setOn('l', 'a'), { author: 'holder' });
    world.run(1_000);
    expect(changesOf(ask, 'a')).toMatchObject([
      { deleted: true, author: null },
      { deleted: false, author: 'holder' },
    ]);
  });

  it('keep the author and message of consistent, quorum-less and cross-partition writes', () => {
    const { ask } = withHistory({ partitionCount: 2 }, 'n2');
    ask({ ...set(stays, '1'), message: 'first' } as Operation, { author: 'ann' });
    ask({ ...set(stays, '2', false), message: 'second' } as Operation, { author: 'bob' });
    ask({ ...txn(put(stays, '3'), put(goes, '3')), message: 'third' } as Operation, { author: 'cy' });
    const notesOf = (key: string) => changesOf(ask, key).map(({ author, message }) => `${author} ${message}`);
    expect(notesOf(stays)).toEqual(['cy third', 'bob second', 'ann first']);
    expect(notesOf(goes)).toEqual(['cy third']);
  });

  it('still list a key whose tombstone was collected', () => {
    const { world, ask } = withHistory({ timing: { tombstoneKeepMs: 100 } });
    ask(set('a', '1'));
    ask(remove('a'));
    world.until(() => world.core('n1').replicasForTests[0]?.state.read('a') === null);
    expect(rangeOf(ask, '', { prefix: true, revision: 2 }).map(textOf)).toEqual(['1']);
    ask(set('a', '2'));
    expect(changesOf(ask, 'a').map(textOf)).toEqual(['2', null, '1']);
  });

  it('survive a snapshot', () => {
    const { world, ask } = withHistory({ limits: { logKeepEntries: 2 } });
    world.crash('n3');
    for (let i = 0; i < 20; i++) ask(set('a', `${i}`));
    world.run(1_000);
    world.start('n3');
    const askLate: Ask = (operation) => world.settle(world.call('n3', operation));
    expect(changesOf(askLate, 'a')).toEqual(changesOf(ask, 'a'));
    expect(world.names.some((name) => (world.core(name).status.metrics()['snapshot_sent_bytes_total'] ?? 0) > 0)).toBe(
      true,
    );
  });

  it('jump by 2^30 after a restore, and a read at a revision that the backup lacks is refused', () => {
    const { world, ask } = withHistory({ nodeCount: 1 });
    ask(set('a', 'kept'));
    world.run(500);
    const backup = world.backup('n1');
    ask(set('a', 'lost'));
    world.crash('n1');
    world.restore('n1', backup);
    world.start('n1', { restoredAs: 77 });
    world.run(3_000);
    ask(set('a', 'new'));
    expect(changesOf(ask, 'a').map((one) => [one.revision, textOf(one)])).toEqual([
      [2 ** 30 + 3, 'new'],
      [2, 'kept'],
    ]);
    expect(ask(rangeQuery('a', { revision: 3 }))).toMatchObject({ code: 'REVISION_UNKNOWN' });
  });
});

describe('the history setting', () => {
  it('can be enabled on existing data in every partition, and disabling it drops the history', () => {
    const { world, ask } = withHistory({ history: false, partitionCount: 4, nodeCount: 4, replication: 2 });
    ask(set('a', 'old'));
    expect(ask(historyQuery('a'))).toMatchObject({ code: 'HISTORY_DISABLED' });
    expect(ask({ kind: 'purge', key: 'a' })).toMatchObject({ code: 'HISTORY_DISABLED' });
    ask({ kind: 'setHistory', enabled: true });
    ask(set('a', 'new'));
    expect(changesOf(ask, 'a')).toMatchObject([
      { revision: 2, baseline: false },
      { revision: 1, baseline: true, value: utf8Encode('old') },
    ]);
    ask({ kind: 'setHistory', enabled: false });
    ask(set('a', 'unrecorded'));
    world.run(2_000);
    expect(statusOf(ask).map(({ enabled, bytes }) => [enabled, bytes])).toEqual(
      Array.from({ length: 4 }, () => [false, 0]),
    );
    ask({ kind: 'setHistory', enabled: true });
    expect(changesOf(ask, 'a')).toMatchObject([{ revision: 3, baseline: true, value: utf8Encode('unrecorded') }]);
  });
});

describe('trimming the history', () => {
  it('keeps the history within its size limit after every entry of a sustained load', () => {
    const historyBytesMax = 64 * 1_024;
    const { world, ask } = withHistory({ nodeCount: 1, limits: { historyBytesMax } });
    const meta = () => world.core('n1').replicasForTests[0]?.state.header.history;
    let largest = 0;
    for (let round = 0; round < 200; round++) {
      for (let i = 0; i < 20; i++) world.call('n1', i === 7 ? remove('k6') : set(`k${i}`, `${round}`.padEnd(200, '.')));
      world.run(3);
      largest = Math.max(largest, meta()?.bytes ?? 0);
    }
    world.run(500);
    const stored = world.backup('n1').filter(({ key }) => /\/[HK]\//.test(key));
    expect(largest).toBeGreaterThan(historyBytesMax / 2);
    expect(largest).toBeLessThanOrEqual(historyBytesMax);
    expect(stored.reduce((sum, { key, value }) => sum + key.length + value.length, 0)).toBeLessThanOrEqual(
      meta()?.bytes ?? 0,
    );
    expect(ask(rangeQuery('k', { prefix: true, revision: 3 }))).toMatchObject({
      code: 'HISTORY_TRIMMED',
      detail: expect.stringContaining(`the oldest revision kept is ${meta()?.oldestRevision}`),
    });
  });

  it('drops old changes, but not the old value that a recent change replaced', () => {
    const { world, ask } = withHistory({ limits: { historyAgeMs: 3_000 } });
    ask(set('a', 'first'));
    const [first] = changesOf(ask, 'a');
    ask(set('a', 'good'));
    world.run(5_000);
    ask(set('a', 'bad'));
    expect(changesOf(ask, 'a').map((one) => [textOf(one), one.baseline])).toEqual([
      ['bad', false],
      ['good', true],
    ]);
    expect(rangeOf(ask, 'a', { revision: 3 }).map(textOf)).toEqual(['good']);
    expect(ask(rangeQuery('a', { revision: 2 }))).toMatchObject({ code: 'HISTORY_TRIMMED' });
    expect(ask(historyQuery('a', { sinceMs: first?.timeMs ?? 0 }))).toMatchObject({ code: 'HISTORY_TRIMMED' });
  });
});

describe("purging a key's history", () => {
  it('makes past values unreadable immediately, erases them from both halves of a split, and keeps the current value', () => {
    const { world, ask } = withHistory();
    for (const value of ['secret', 'current']) for (const key of [goes, stays]) ask(set(key, `${value}-${key}.`));
    split(world, 2);
    world.until(() => isSplit(world, 2));
    expect(ask({ kind: 'purge', key: goes })).toMatchObject({ outcome: 'applied', version: expect.any(String) });
    expect(changesOf(ask, goes).map((one) => [textOf(one), one.purged])).toEqual([
      [`current-${goes}.`, false],
      [null, true],
    ]);
    world.run(3_000);
    ask(set(goes, 'later'));
    expect(changesOf(ask, goes).map(textOf)).toEqual(['later', `current-${goes}.`, null]);
    for (const name of world.names)
      expect([goes, stays].map((key) => isInStoredHistory(world, name, `secret-${key}.`))).toEqual([false, true]);
  });
});
