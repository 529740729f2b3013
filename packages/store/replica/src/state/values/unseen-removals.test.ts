import { ByteReader, ByteWriter, DecodeError, replicaId, utf8Encode } from '@skerry/base';
import {
  applyOperation,
  CausalContext,
  compactValue,
  residualOperation,
  mergeValues,
  prepareOperation,
  removedWrites,
  type Dot,
  type Operation,
  type Value,
  type WriteRequest,
} from '@skerry/crdt';
import { describe, expect, it } from 'vitest';
import { UnseenRemovals, removesUnseenWrite } from './unseen-removals.ts';
import { counterTotal } from '../../testing/views.ts';

const bytes = utf8Encode('a');
/** Avoids the replica's first sequence number, which a counter would immediately fold into its sum. */
const dotOf = (write: number): Dot => ({ replica: replicaId(write), sequence: 10 * write });

/**
 * Applies the requests in order, each with knowledge of the earlier ones. Returns the numbers of the writes that the
 * last request removes.
 */
function takenByLast(requests: readonly WriteRequest[], prepare = (state: Value): Value => state): number[] {
  let state: Value | null = null;
  let taken: readonly Dot[] = [];
  requests.forEach((request, index) => {
    const write = index + 1;
    const seen: Value | null = state === null ? null : prepare(state);
    const stamp = { wallMs: write, counter: 0, replica: replicaId(write) };
    const op = prepareOperation(seen, request, { dot: dotOf(write), stamp });
    if (op === null) throw new Error('nothing to do');
    taken = removedWrites(op.body).dots;
    state = applyOperation(seen, op).state;
  });
  return taken.map(({ replica, sequence }) => {
    expect(sequence).toBe(10 * replica);
    return replica;
  });
}

const register: WriteRequest = { type: 'register', value: bytes };
const sibling = (...context: number[]): WriteRequest => ({
  type: 'multiRegister',
  value: bytes,
  context: CausalContext.of(context.map(dotOf)),
});
const add: WriteRequest = { type: 'counter', action: 'add', amount: 1 };
const addElement: WriteRequest = { type: 'set', action: 'add', element: bytes };
const addOther: WriteRequest = { type: 'set', action: 'add', element: utf8Encode('b') };
const enable: WriteRequest = { type: 'flag', action: 'enable' };
const change: WriteRequest = { type: 'document', action: 'change', bytes, operations: 1 };
const remove: WriteRequest = { type: 'delete' };

describe('the earlier writes that an operation removes', () => {
  it.each<[string, readonly WriteRequest[], readonly number[]]>([
    ['the first write of a register removes nothing', [register], []],
    ['an overwrite of a register removes the previous write', [register, register], [1]],
    ['a delete of a register removes its write', [register, remove], [1]],
    ['a delete of a missing key removes nothing', [remove], []],
    ['a sibling removes the siblings in its causal context', [sibling(), sibling(), sibling(1)], [1]],
    [
      'a delete of a multi-value register removes all live siblings',
      [sibling(), sibling(), sibling(1), remove],
      [2, 3],
    ],
    ['an increment removes nothing', [add, add], []],
    ['a reset removes the increments before it', [add, add, { type: 'counter', action: 'reset' }], [1, 2]],
    ['a delete of a counter removes its increments', [add, add, remove], [1, 2]],
    ['adding an element again removes its first add', [addElement, addOther, addElement], [1]],
    [
      'removing an element removes its add',
      [addElement, addOther, { type: 'set', action: 'remove', element: bytes }],
      [1],
    ],
    ['a delete of a set removes all its adds', [addElement, addOther, remove], [1, 2]],
    ['enabling a flag again removes the previous enable', [enable, enable], [1]],
    ['disabling a flag removes its enable', [enable, { type: 'flag', action: 'disable' }], [1]],
    ['a delete of a flag removes its enable', [enable, remove], [1]],
    ['a change of a document removes nothing', [change, change], []],
    [
      'a compaction removes the chunks that it contains',
      [
        change,
        change,
        change,
        { type: 'document', action: 'compact', bytes, operations: 2, context: CausalContext.of([dotOf(1), dotOf(2)]) },
      ],
      [1, 2],
    ],
    ['a delete of a document removes its chunks', [change, change, remove], [1, 2]],
  ])('%s', (_, requests, taken) => {
    expect(takenByLast(requests)).toEqual(taken);
  });

  it('include the siblings that a multi-value write evicts to stay within the sibling limit', () => {
    const dots = [dotOf(1), dotOf(2)];
    expect(
      removedWrites({ type: 'multiRegister', value: bytes, replaces: dots.slice(0, 1), evicts: dots.slice(1) }).dots,
    ).toEqual(dots);
  });

  it('include only the increments after the compacted sum, for a reset of a compacted counter', () => {
    const seen = CausalContext.empty();
    seen.addRange(replicaId(1), 1, 12);
    const reset: WriteRequest = { type: 'counter', action: 'reset' };
    expect(takenByLast([add, add, reset], (state) => compactValue(state, seen))).toEqual([2]);
  });
});

describe('unseen increments that a delete removed as a compacted sum', () => {
  const replica = replicaId(7);
  const increment = (sequence: number): Operation => ({
    dot: { replica, sequence },
    stamp: { wallMs: sequence, counter: 0, replica },
    body: { type: 'counter', action: 'add', amount: 1n, generation: 1, endedBelow: 0 },
  });
  /** Increments 1, 2 and 4 of one counter; 3 is another write. */
  const three = [1, 2, 4].map(increment).reduce<Value | null>((state, op) => applyOperation(state, op).state, null);
  const seen = CausalContext.empty();
  seen.addRange(replica, 1, 4);
  const deletes = prepareOperation(compactValue(three as Value, seen), remove, {
    dot: { replica: replicaId(8), sequence: 1 },
    stamp: { wallMs: 10, counter: 0, replica: replicaId(8) },
  }) as Operation;

  const noted = (context = CausalContext.empty(), key = 'k'): UnseenRemovals => {
    const taken = UnseenRemovals.empty();
    taken.record(key, deletes.body, context);
    return taken;
  };

  it('are tracked as removed, per key, until they have been seen', () => {
    const taken = noted();
    expect([1, 4, 5].map((sequence) => taken.has('k', increment(sequence)))).toEqual([true, true, false]);
    expect(taken.has('another', increment(1))).toBe(false);
    expect(
      taken.has('k', { ...increment(1), body: { type: 'set', action: 'add', element: bytes, observed: [] } }),
    ).toBe(false);
    expect(removesUnseenWrite(deletes.body, CausalContext.empty())).toBe(true);
    const some = CausalContext.of([increment(1).dot, increment(2).dot]);
    expect(taken.without(some).has('k', increment(4))).toBe(true);
    expect(taken.without(seen).toText()).toBe('');
    expect(noted(seen).toText()).toBe('');
    expect(removesUnseenWrite(deletes.body, seen)).toBe(false);
  });

  it('merge and encode identically in either order', () => {
    const [a, b] = [noted(CausalContext.empty(), 'b'), noted(CausalContext.empty(), 'a')];
    const merged = a.clone();
    merged.merge(b);
    b.merge(a);
    const encoded = [merged, b].map((taken) => {
      const writer = new ByteWriter();
      taken.encode(writer);
      return writer.finish();
    });
    expect(encoded[0]).toEqual(encoded[1]);
    const reader = new ByteReader(encoded[0] as Uint8Array);
    const decoded = UnseenRemovals.decode(reader);
    reader.end();
    expect(decoded.toText()).toBe(merged.toText());
    expect(merged.toText()).toBe('a=000000000007:1-4 b=000000000007:1-4');
    // Later changes to the clone do not affect the original.
    expect(a.toText()).toBe('b=000000000007:1-4');
  });

  it('fail to decode if a key occurs twice', () => {
    const writer = new ByteWriter();
    CausalContext.empty().encode(writer);
    writer.varint(2);
    for (let i = 0; i < 2; i++) writer.text('k').varint(1).u48(replica).varint(1).varint(4);
    expect(() => UnseenRemovals.decode(new ByteReader(writer.finish()))).toThrow(DecodeError);
  });

  it('are subtracted once by a replica that gets the delete after compacting them with later increments', () => {
    // Increment 1 has arrived. Increments 2 and 4 arrive as their remainders, and 5 unchanged. Then the counter is
    // compacted.
    const left = [2, 4].map((sequence) => residualOperation(increment(sequence)) as Operation);
    const later = CausalContext.empty();
    later.addRange(replica, 1, 5);
    const state = [increment(1), ...left, increment(5)].reduce<Value | null>(
      (before, op) => applyOperation(before, op).state,
      null,
    );
    const summed = compactValue(state as Value, later);
    expect(counterTotal(applyOperation(summed, deletes).state)).toBe(1n);
    expect(counterTotal(mergeValues(applyOperation(null, deletes).state, summed).state)).toBe(1n);
  });
});

describe('the residual operation of a write that was removed before it arrived', () => {
  const opOf = (body: Operation['body']): Operation => ({
    dot: dotOf(9),
    stamp: { wallMs: 9, counter: 0, replica: replicaId(9) },
    body,
  });
  const chunk = { bytes, operations: 1, generations: [dotOf(1)] };
  const dots = [dotOf(1), dotOf(2)];

  it.each<[string, Operation['body'], Operation['body']]>([
    [
      'a register',
      { type: 'register', value: bytes, replaces: dotOf(1) },
      { type: 'delete', parts: [{ type: 'register', replaces: dotOf(1) }] },
    ],
    [
      'a multi-value register, including the siblings that its limit evicts',
      { type: 'multiRegister', value: bytes, replaces: [dotOf(2)], evicts: [dotOf(1)] },
      { type: 'delete', parts: [{ type: 'multiRegister', observed: dots }] },
    ],
    [
      'an element',
      { type: 'set', action: 'add', element: bytes, observed: dots },
      { type: 'delete', parts: [{ type: 'set', observed: dots }] },
    ],
    [
      'a flag',
      { type: 'flag', action: 'enable', observed: dots },
      { type: 'delete', parts: [{ type: 'flag', observed: dots }] },
    ],
    [
      'a compaction, which ends no generation',
      { type: 'document', chunk, replaces: dots },
      { type: 'delete', parts: [{ type: 'document', observed: dots, generations: [] }] },
    ],
    [
      'a delete, which stays unchanged',
      { type: 'delete', parts: [{ type: 'set', observed: dots }] },
      { type: 'delete', parts: [{ type: 'set', observed: dots }] },
    ],
  ])('is a delete of the writes that it had replaced: %s', (_, body, left) => {
    expect(residualOperation(opOf(body))).toEqual(opOf(left));
  });

  it.each<[string, Operation['body']]>([
    ['a register', { type: 'register', value: bytes, replaces: null }],
    ['a sibling', { type: 'multiRegister', value: bytes, replaces: [], evicts: [] }],
    ['an element', { type: 'set', action: 'add', element: bytes, observed: [] }],
    ['a flag', { type: 'flag', action: 'enable', observed: [] }],
    ['a change of a document', { type: 'document', chunk, replaces: [] }],
  ])('is null if the write had replaced nothing: %s', (_, body) => {
    expect(residualOperation(opOf(body))).toBeNull();
  });
});
