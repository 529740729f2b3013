import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Arrived } from '../testing/fake-cluster.ts';
import { FakeCluster, track } from '../testing/fake-cluster.ts';

const version = '000000000001000200000000000f';

/** Returns a request handler that lists and deletes `keys`, with two keys per page. */
function keeper(keys: Set<string>): (arrived: Arrived) => Answer {
  return ({ request: { operation } }) => {
    if (operation.kind === 'list') {
      const found = [...keys].filter((key) => key.startsWith(operation.prefix) && key > operation.after).toSorted();
      const entries = found.slice(0, 2).map((key) => ({ key, value: null, version }));
      return { kind: 'list', entries, next: found.length > 2 ? (entries.at(-1)?.key ?? null) : null, timeout: false };
    }
    if (operation.kind !== 'txn') throw new Error(`not expected: ${operation.kind}`);
    const key = operation.compares[0]?.key ?? '';
    return { kind: 'txn', timeout: false, outcome: 'applied', succeeded: !keys.delete(key), results: [] };
  };
}

describe('deletePrefix', () => {
  it('waits for other regions even if an earlier attempt has deleted all keys', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const late: Answer = { kind: 'replicated', replicatedTo: [], timeout: true };
    cluster.onRequest = (arrived) => (arrived.request.operation.kind === 'list' ? keeper(new Set())(arrived) : late);
    const done = track(db.deletePrefix('a/', { regions: 2, blocking: false }));
    await cluster.host.advance(2_000);
    expect(done.value).toMatchObject({ deleted: 0, timeout: true });
  });

  it('deletes the keys under the prefix page by page, and reports how many it deleted', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const keys = new Set(['a/1', 'a/2', 'a/3', 'a/4', 'a/5', 'b']);
    const keep = keeper(keys);
    // Somebody else deletes one between the listing and the delete.
    cluster.onRequest = (arrived) => {
      if (arrived.request.operation.kind === 'txn') keys.delete('a/2');
      return keep(arrived);
    };
    const told: number[] = [];
    const done = track(db.deletePrefix('a/', { onProgress: (deleted) => told.push(deleted) }));
    await cluster.host.settle();
    expect(done.value).toEqual({ deleted: 4, timeout: false, region: 'region-1' });
    expect([...keys]).toEqual(['b']);
    expect(told).toEqual([1, 3, 4]);
  });

  it('requires all: true for an empty prefix', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const keys = new Set(['a', 'b']);
    cluster.onRequest = keeper(keys);
    await expect(db.deletePrefix('')).rejects.toThrow('prefix: an empty prefix deletes every key');
    await expect(db.deletePrefix(undefined as never)).rejects.toThrow(TypeError);
    expect(keys.size).toBe(2);
    const done = track(db.deletePrefix('', { all: true }));
    await cluster.host.settle();
    expect(done.value?.deleted).toBe(2);
  });

  it('stops between two batches when it is aborted, and reports how many keys it deleted', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const keys = new Set(['a/1', 'a/2', 'a/3']);
    cluster.onRequest = keeper(keys);
    const abort = new AbortController();
    const done = track(db.deletePrefix('a/', { signal: abort.signal, onProgress: () => abort.abort() }));
    await cluster.host.settle();
    expect(done.error).toMatchObject({
      code: 'ABORTED',
      detail: '2 keys were deleted before the error',
      definite: false,
    });
    expect([...keys]).toEqual(['a/3']);
  });

  it('reports its count as a lower bound if it is aborted while deletes are in flight', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const keys = new Set(['a/1', 'a/2']);
    const keep = keeper(keys);
    cluster.onRequest = (arrived) => {
      const answer = keep(arrived);
      return keys.size === 0 ? undefined : answer;
    };
    const abort = new AbortController();
    const done = track(db.deletePrefix('a/', { signal: abort.signal }));
    await cluster.host.advance(10);
    abort.abort();
    await cluster.host.settle();
    expect(keys.size).toBe(0);
    expect(done.error).toMatchObject({
      detail: expect.stringContaining('at least 1 keys were deleted before the error, and deletes in flight') as string,
      definite: false,
    });
  });

  it('applies one deadline to all its requests', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const keep = keeper(new Set(['a/1', 'a/2', 'a/3']));
    cluster.onRequest = (arrived) => {
      const { operation } = arrived.request;
      return operation.kind === 'list' && operation.after !== '' ? undefined : keep(arrived);
    };
    const done = track(db.deletePrefix('a/', { blocking: false, timeoutMs: 300 }));
    await cluster.host.advance(2_000);
    expect(done.value).toMatchObject({ deleted: 2, timeout: true });
  });
});
