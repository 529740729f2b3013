import { replicaId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import {
  applyOperation,
  CausalContext,
  deleteOfOriginal,
  DotAliases,
  prepareOperation,
  stampZero,
  type Dot,
  type Operation,
  type Value,
  type WriteRequest,
} from './index.ts';
import { counterTotal } from './testing/views.ts';

const first: Dot = { replica: replicaId(7), sequence: 3 };
const stamp = (wallMs: number) => ({ ...stampZero, wallMs });
const add = (amount: number) => ({ type: 'counter', action: 'add', amount }) as const;

function made(
  state: Value | null,
  request: WriteRequest,
  { replica, sequence }: { replica: number; sequence: number },
): Operation {
  const op = prepareOperation(state, request, {
    dot: { replica: replicaId(replica), sequence },
    stamp: stamp(sequence),
  });
  if (op === null) throw new Error('nothing to do');
  return op;
}

function applied(state: Value | null, ...ops: readonly Operation[]): Value | null {
  return ops.reduce<Value | null>((value, op) => applyOperation(value, op).state, state);
}

describe('dot aliases, which map the dot of a retried write to that of the original', () => {
  // The duplicate at replica 8 is folded into a prefix in one case, and not in the other.
  it.each([{ sequence: 1 }, { sequence: 5 }])(
    'a counter reset that saw the retry (sequence $sequence) removes the original increment and no other',
    ({ sequence }) => {
      for (const amount of [5, -5]) {
        const copy = made(null, add(amount), { replica: 8, sequence });
        const other = made(null, add(2), { replica: 8, sequence: sequence + 1 });
        const reset = made(
          applied(null, copy, other),
          { type: 'counter', action: 'reset' },
          { replica: 8, sequence: sequence + 2 },
        );
        const aliases = new DotAliases();
        aliases.add({
          from: copy.dot,
          to: first,
          amount: BigInt(amount),
          generations: { from: sequence, to: first.sequence },
        });
        const promoted = applied(
          null,
          made(null, add(amount), first),
          other,
          made(null, add(11), { replica: 9, sequence: 1 }),
        );
        const after = applied(promoted, aliases.rename(reset));
        expect(counterTotal(after)).toBe(11n);
        // Increments that were reset change nothing if they are redelivered.
        expect(counterTotal(applied(after, other, made(null, add(amount), first)))).toBe(11n);
        aliases.delete(copy.dot);
        expect(counterTotal(applied(promoted, aliases.rename(reset)))).toBe(11n + BigInt(amount));
      }
    },
  );

  it('a write that saw both the retry and the original refers to the original once', () => {
    const aliases = new DotAliases();
    const second: Dot = { replica: replicaId(8), sequence: 1 };
    aliases.add({ from: second, to: first, amount: 0n, generations: { from: 0, to: null } });
    const op: Operation = {
      dot: { replica: replicaId(8), sequence: 2 },
      stamp: stamp(2),
      body: { type: 'set', action: 'remove', observed: [first, second] },
    };
    expect(aliases.rename(op).body).toEqual({ type: 'set', action: 'remove', observed: [first] });
  });

  it("a causal context gains the original's dot only if it contains the retry's dot", () => {
    const aliases = new DotAliases();
    const second: Dot = { replica: replicaId(8), sequence: 1 };
    aliases.add({ from: second, to: first, amount: 0n, generations: { from: 0, to: null } });
    expect(aliases.renameContext(CausalContext.of([second])).has(first)).toBe(true);
    expect(aliases.renameContext(CausalContext.of([{ replica: replicaId(8), sequence: 2 }])).has(first)).toBe(false);
  });
});

describe('a document change that was retried, and whose retry was removed before it was recognized as a duplicate', () => {
  const change = { type: 'document', action: 'change', bytes: Uint8Array.of(1), operations: 1 } as const;
  const original = made(null, change, first);
  const duplicate = made(null, change, { replica: 8, sequence: 1 });
  const repairAfter = (request: WriteRequest): unknown => {
    const removal = made(applied(null, duplicate), request, { replica: 8, sequence: 2 });
    return deleteOfOriginal(applied(null, original, removal) as Value, duplicate, first);
  };

  it('is deleted too, with the document that it created, if a delete removed the retry', () => {
    expect(repairAfter({ type: 'delete' })).toEqual({
      type: 'delete',
      parts: [{ type: 'document', observed: [first], generations: [first] }],
    });
  });

  it('is kept if a compaction removed the retry', () => {
    expect(repairAfter({ ...change, action: 'compact', context: CausalContext.of([duplicate.dot]) })).toBeNull();
  });
});
