import { replicaId } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { CausalContext, joinValues, stampZero, type RegisterState, type JoinSide } from './index.ts';

const replica = replicaId(1);

/** The write with the n-th dot and the n-th timestamp, or its tombstone if `isAlive` is false. */
function write(n: number, isAlive = true): RegisterState {
  const value = isAlive ? Uint8Array.of(n) : null;
  return {
    type: 'register',
    dot: { replica, sequence: n },
    stamp: { wallMs: n, counter: 0, replica },
    value,
    replaces: null,
  };
}

function side(holds: RegisterState | null, saw: readonly number[], collectedMs = 100): JoinSide {
  const dots = [...saw.map((sequence) => ({ replica, sequence })), ...(holds === null ? [] : [holds.dot])];
  return {
    value: holds && { parts: [holds] },
    seen: CausalContext.of(dots),
    collected: { ...stampZero, wallMs: collectedMs },
  };
}

const shown = (a: JoinSide, b: JoinSide): number | null => {
  const [part] = joinValues(a, b).state?.parts ?? [];
  return part?.type === 'register' ? (part.value?.[0] ?? null) : null;
};

it.each<[string, JoinSide, JoinSide, number | null]>([
  ['is kept if the other side has never seen it', side(write(1), []), side(null, []), 1],
  ['is removed if the other side has seen it and has no value', side(write(1), []), side(null, [1]), null],
  [
    'is kept if no collected tombstone is new enough, because its dot must have been reused',
    side(write(5), []),
    side(null, [5], 4),
    5,
  ],
  [
    'loses to an older write that the other side accepted after deleting the register',
    side(write(5), []),
    side(write(2), [5]),
    2,
  ],
  ['loses to a delete whose tombstone still exists', side(write(2), [5]), side(write(5, false), []), null],
  ['is removed together with the deleted write that overwrote it', side(write(2), [5]), side(write(5), [2], 0), null],
  [
    'is removed if the other side has a tombstone with the same dot',
    side(write(2), []),
    side(write(2, false), []),
    null,
  ],
])('in a join of two states, a register %s', (_, a, b, wanted) => {
  expect([shown(a, b), shown(b, a)]).toEqual([wanted, wanted]);
});

it('a join of registers is commutative, and never yields a write that either side has seen removed', () => {
  const number = fc.integer({ min: 1, max: 5 });
  const sides = fc
    .tuple(fc.option(number), fc.boolean(), fc.array(number))
    .map(([n, isAlive, saw]) => side(n === null ? null : write(n, isAlive), saw));
  const property = fc.property(sides, sides, (a, b) => {
    const n = shown(a, b);
    expect(shown(b, a)).toBe(n);
    for (const one of n === null ? [] : [a, b])
      if (one.seen.has({ replica, sequence: n! })) expect(one.value?.parts).toEqual([write(n!)]);
  });
  fc.assert(property, { seed: 1, numRuns: 2_000 });
});
