import { describe, expect, it } from 'vitest';
import type { Answer } from './answers.ts';
import type { RangeEntry } from './history.ts';
import type { Operation } from './operations.ts';
import { rollback, type RollbackRequest } from './rollback.ts';

const limits = { txnOperationsMax: 4, frameBytesMax: 100_000, listLimitMax: 100 };
const request: RollbackRequest = { key: 'p/', prefix: true, timeMs: 1, limits };
const applied = { kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] } as const;

function changed(key: string, bytes = 1): RangeEntry {
  const current = { value: Uint8Array.of(2), version: `now-${key}` };
  return {
    key,
    value: new Uint8Array(bytes),
    version: 'then',
    purged: false,
    createRevision: 2,
    modRevision: 2,
    changeCount: 1,
    current,
  };
}

/** A region that reports these differences, and gives these responses to transactions. */
function regionWith(entries: readonly RangeEntry[], ...responses: Answer[]) {
  const writes: Operation[] = [];
  const ask = (operation: Operation): Promise<Answer> =>
    Promise.resolve(
      operation.kind === 'range'
        ? { kind: 'range', entries, next: null, timeout: false }
        : (responses[writes.push(operation) - 1] ?? applied),
    );
  return { ask, writes };
}

describe('a rollback', () => {
  it('guards each write with a comparison against the key version that the rollback read', async () => {
    const { ask, writes } = regionWith([changed('p/a')], { ...applied, succeeded: false });
    expect(await rollback(ask, request)).toMatchObject({ outcome: 'refused', applied: 0 });
    expect(writes).toMatchObject([{ compares: [{ kind: 'version', key: 'p/a', relation: '=', version: 'now-p/a' }] }]);
  });

  it('reports the key that was modified concurrently', async () => {
    const entries = [changed('p/a'), changed('p/b')];
    const { ask } = regionWith(entries, { ...applied, succeeded: false });
    const racing = (operation: Operation): Promise<Answer> => {
      if (operation.kind === 'txn') entries[1] = { ...changed('p/b'), current: { value: null, version: null } };
      return ask(operation);
    };
    expect(await rollback(racing, request)).toMatchObject({ outcome: 'refused', refusedKey: 'p/b' });
  });

  it.each([
    ['keys', [changed('p/a'), changed('p/b'), changed('p/c')]],
    ['bytes', [changed('p/a', 60_000), changed('p/b', 60_000)]],
  ])('with too many %s for one transaction writes nothing, unless atomic is false', async (_, entries) => {
    const { ask, writes } = regionWith(entries);
    expect(await rollback(ask, request)).toMatchObject({ code: 'TXN_TOO_LARGE' });
    expect(await rollback(ask, { ...request, dryRun: true })).toMatchObject({ outcome: 'planned', atomic: false });
    expect(writes).toEqual([]);
    expect(await rollback(ask, { ...request, atomic: false })).toMatchObject({
      outcome: 'applied',
      applied: entries.length,
    });
    expect(writes).toHaveLength(2);
  });

  it.each([
    ['exceeds one transaction', {}, {}, 'TXN_TOO_LARGE', 3],
    ['finds a purged value', { dryRun: true }, { purged: true }, 'HISTORY_TRIMMED', 1],
    [
      'cannot reserve memory',
      { dryRun: true, reserve: () => ({ kind: 'error', code: 'OVERLOADED', detail: '' }) as const },
      {},
      'OVERLOADED',
      1,
    ],
  ])('stops reading as soon as it %s', async (_, options, fields, code, pageCount) => {
    let pages = 0;
    const ask = (): Promise<Answer> => {
      const entry = { ...changed(`p/${++pages}`), ...fields };
      return Promise.resolve({ kind: 'range', entries: [entry], next: pages < 100 ? entry.key : null, timeout: false });
    };
    expect(await rollback(ask, { ...request, ...options })).toMatchObject({ code });
    expect(pages).toBe(pageCount);
  });

  it('reports how many changes were applied when a later transaction times out with an unknown outcome', async () => {
    const undecided = { ...applied, outcome: 'undecided', timeout: true, ticket: 't' } as const;
    const { ask } = regionWith([changed('p/a'), changed('p/b'), changed('p/c')], applied, undecided);
    expect(await rollback(ask, { ...request, atomic: false })).toMatchObject({
      outcome: 'undecided',
      applied: 2,
      ticket: 't',
    });
  });

  it('skips the locks and leased keys under a prefix', async () => {
    const { ask } = regionWith([
      changed('a'),
      { ...changed('b'), leased: true },
      changed('skerry/lock/l@global/token'),
    ]);
    expect(await rollback(ask, { ...request, key: '' })).toMatchObject({
      changes: [{ key: 'a' }],
      skipped: [{ key: 'b', reason: 'leased' }, { reason: 'lock' }],
    });
  });

  it('fails with HISTORY_TRIMMED instead of deleting a key that may have existed in another region at the target time', async () => {
    const { ask } = regionWith([{ ...changed('p/a'), value: null, arrivedLate: true }]);
    expect(await rollback(ask, request)).toMatchObject({ code: 'HISTORY_TRIMMED' });
  });

  it('fails on a purged value instead of treating the key as absent', async () => {
    const { ask, writes } = regionWith([{ ...changed('p/a'), value: null, purged: true }]);
    expect(await rollback(ask, request)).toMatchObject({ code: 'HISTORY_TRIMMED' });
    expect(writes).toEqual([]);
  });
});
