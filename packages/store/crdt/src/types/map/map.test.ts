import { compareText, replicaId, utf8Decode } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  applyOperation,
  CausalContext,
  compareStamps,
  defaultLimits,
  joinValues,
  LimitError,
  partView,
  prepareOperation,
  stampZero,
  undoStaleWrites,
  valueDigest,
  visiblePart,
  type Operation,
  type Value,
  type WriteRequest,
} from '../../index.ts';
import { skippedDotsMin } from '../../stale-writes.ts';
import { mapRequests, replicaCount, steps } from '../../testing/arbitraries.ts';
import { Cluster, operationBytes, stateText, type HistoryEntry } from '../../testing/cluster.ts';
import { isOvertaken, testLaws } from '../../testing/laws.ts';

type Fields = Readonly<Record<string, unknown>>;

function view(state: Value | null): Fields | null {
  const part = state && visiblePart(state);
  const shown = part && partView(part);
  return shown?.type === 'map' ? (JSON.parse(utf8Decode(shown.fields) ?? '') as Fields) : null;
}

function namesIn(request: WriteRequest): readonly string[] {
  if (request.type !== 'map') return [];
  return request.action === 'update' ? request.fields.map(([name]) => name) : request.names;
}

/** A field shows the latest of its writes that no write or removal of that field, and no delete, has seen. */
function model(history: readonly HistoryEntry[]): Fields {
  const shown = new Map<string, unknown>();
  for (const entry of history.toSorted((a, b) => compareStamps(a.operation.stamp, b.operation.stamp))) {
    if (entry.request.type !== 'map' || entry.request.action !== 'update') continue;
    for (const [name, json] of entry.request.fields)
      if (!isOvertaken(entry, history, ({ request }) => request.type === 'delete' || namesIn(request).includes(name)))
        shown.set(name, JSON.parse(json));
  }
  return Object.fromEntries(shown);
}

function update(fields: Fields): WriteRequest {
  const list = Object.entries(fields).map(([name, value]) => [name, JSON.stringify(value)] as const);
  return { type: 'map', action: 'update', fields: list.sort(([a], [b]) => compareText(a, b)) };
}

const remove = (...names: string[]): WriteRequest => ({ type: 'map', action: 'remove', names });

function applyAll(operations: readonly (Operation | null)[]): Value | null {
  return operations.reduce<Value | null>((state, operation) => applyOperation(state, operation!).state, null);
}

function settledWith(fields: Fields, size = 2): Cluster {
  const cluster = new Cluster(size);
  cluster.write(0, update(fields));
  cluster.settle();
  return cluster;
}

function outcome(cluster: Cluster): Fields | null {
  cluster.settle();
  expect(new Set(cluster.members.map(({ state }) => stateText(state))).size).toBe(1);
  return view(cluster.member(0).state);
}

describe('map', () => {
  testLaws({ requests: mapRequests, view: (state) => view(state) ?? {}, model });

  it('operations give the same state in any order, even one that is not causal', () => {
    fc.assert(
      fc.property(steps(mapRequests), fc.infiniteStream(fc.nat()), (run, ranks) => {
        const cluster = new Cluster(replicaCount).run(run);
        cluster.settle();
        const ranked = cluster.history.map(({ operation }) => ({ operation, rank: ranks.next().value as number }));
        const shuffled = ranked.sort((a, b) => a.rank - b.rank).map(({ operation }) => operation);
        expect(stateText(applyAll(shuffled))).toBe(stateText(cluster.member(0).state));
      }),
      { numRuns: 80 },
    );
  });

  it('keeps showing a field while the write that replaced it has not arrived', () => {
    const cluster = new Cluster(1);
    const [first, , third] = [{ a: 1, b: 1 }, { a: 2 }, { b: 3 }].map((fields) => cluster.write(0, update(fields)));
    expect(view(applyAll([first!, third!]))).toEqual({ a: 1, b: 3 });
    expect(view(applyAll([third!, first!]))).toEqual({ a: 1, b: 3 });
  });

  it('shows the latest of concurrent writes, and reports each hidden value once, with its field', () => {
    const cluster = new Cluster(2);
    cluster.write(0, update({ plan: 'free', name: 'Ana', same: 1 }));
    cluster.write(1, update({ plan: 'pro', same: 1 }), { skewMs: 10 });
    expect(outcome(cluster)).toEqual({ name: 'Ana', plan: 'pro', same: 1 });
    cluster.step({ do: 'merge', at: 0, from: 1 });
    const losses = cluster.discarded.map(({ loser, field }) => [
      field?.name,
      view({ parts: [loser] }),
      view({ parts: [field!.winner] }),
    ]);
    expect(losses).toEqual(cluster.members.map(() => ['plan', { plan: 'free' }, { plan: 'pro' }]));
  });

  it('shows the loser again if a third replica removes the winner without having seen the loser', () => {
    const cluster = new Cluster(3);
    cluster.write(0, update({ plan: 'free' }));
    cluster.write(1, update({ plan: 'pro' }), { skewMs: 10 });
    cluster.step({ do: 'merge', at: 0, from: 1 });
    cluster.step({ do: 'merge', at: 2, from: 1 });
    cluster.write(2, remove('plan'));
    expect(view(cluster.member(0).state)).toEqual({ plan: 'pro' });
    expect(outcome(cluster)).toEqual({ plan: 'free' });
  });

  it('a write wins over a later, concurrent removal', () => {
    const cluster = settledWith({ a: 1, b: 1 });
    cluster.write(0, update({ a: 2 }));
    cluster.write(1, remove('a', 'b'), { skewMs: 10 });
    expect(outcome(cluster)).toEqual({ a: 2 });
  });

  it('only the concurrently written fields survive a delete', () => {
    const cluster = settledWith({ a: 1, b: 1 });
    cluster.write(0, update({ a: 2 }));
    cluster.write(1, { type: 'delete' }, { skewMs: 10 });
    expect(outcome(cluster)).toEqual({ a: 2 });
  });

  it('distinguishes an empty map from a deleted one', () => {
    const cluster = settledWith({});
    expect(outcome(cluster)).toEqual({});
    cluster.write(0, update({ a: 1 }));
    cluster.write(0, remove('a'));
    expect(outcome(cluster)).toEqual({});
    cluster.write(0, { type: 'delete' });
    expect(cluster.write(0, remove('a'))).toBeNull();
    expect(outcome(cluster)).toBeNull();
  });

  it('the digest shows which fields of a write remain', () => {
    const [first, second] = ['a', 'b'].map((name) => {
      const cluster = settledWith({ a: 1, b: 1 }, 1);
      cluster.write(0, remove(name));
      return valueDigest('k', cluster.member(0).state!);
    });
    expect(first).not.toEqual(second);
  });

  it('a write replicates only its own fields', () => {
    const bytesOfWrite = (count: number): number => {
      const cluster = settledWith(Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, at])), 1);
      return operationBytes(cluster.write(0, update({ f0: 'new' }))!).length;
    };
    expect(bytesOfWrite(1_000)).toBe(bytesOfWrite(2));
  });

  it('beyond its limit after a merge, accepts removals, and only the updates that bring it within the limit', () => {
    const cluster = new Cluster(2);
    const large = 'x'.repeat(0.6 * defaultLimits.valueBytesMax);
    cluster.write(0, update({ a: large, small: 1 }));
    cluster.write(1, update({ b: large }));
    cluster.settle();
    expect(Object.keys(view(cluster.member(0).state) ?? {})).toEqual(['a', 'b', 'small']);
    expect(() => cluster.write(0, update({ small: 2 }))).toThrow(LimitError);
    expect(cluster.write(0, remove('small'))).not.toBeNull();
    cluster.write(0, update({ a: 'short' }));
    expect(view(cluster.member(0).state)).toEqual({ a: 'short', b: large });
  });

  it('a join drops the fields of a write that the other side has removed and collected', () => {
    const cluster = settledWith({ a: 1, b: 1 });
    cluster.write(1, update({ c: 1 }));
    const [mine, theirs] = cluster.members;
    const collected = { value: null, seen: cluster.seenDots(mine!), collected: { ...stampZero, wallMs: 5_000 } };
    const { state } = joinValues(collected, { ...collected, value: theirs!.state, seen: cluster.seenDots(theirs!) });
    expect(view(state)).toEqual({ c: 1 });
  });

  it('a write that was never committed gives back the fields that it replaced, and no others', () => {
    const cluster = settledWith({ a: 1, b: 1, c: 1 });
    const other = cluster.member(1).state;
    cluster.write(0, remove('b'));
    const confirmed = cluster.seenDots(cluster.member(0));
    const dot = { replica: replicaId(9), sequence: 1 };
    const { state } = cluster.member(0);
    const stale = prepareOperation(state, update({ a: 2 }), { dot, stamp: { ...stampZero, wallMs: 5_000 } });
    const seen = CausalContext.empty();
    seen.addRange(dot.replica, 1, skippedDotsMin);
    const value = undoStaleWrites(applyOperation(state, stale!).state, { confirmed, other, seen, discarded: [] });
    const joined = joinValues(
      { value, seen: confirmed, collected: stampZero },
      { value: other, seen, collected: stampZero },
    );
    expect(view(joined.state)).toEqual({ a: 1, c: 1 });
  });
});
