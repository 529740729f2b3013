import { utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isTombstone, valueDigest, type Value } from './index.ts';
import {
  counterRequests,
  documentRequests,
  flagRequests,
  mapRequests,
  multiRegisterRequests,
  registerRequests,
  replicaCount,
  setRequests,
  steps,
} from './testing/arbitraries.ts';
import { Cluster, stateText, type PlannedRequest } from './testing/cluster.ts';
import { documentValue, partView, registerValue } from './views.ts';
import { multiRegisterValues, counterTotal, setValues, flagValue } from './testing/views.ts';

const text = (value: Value | null): string => {
  const { high, low } = value === null ? { high: 0, low: 0 } : valueDigest('key', value);
  return `${high}/${low}`;
};

/** The user-visible value of any type, as text. */
function shown(value: Value): string {
  return JSON.stringify(
    [
      registerValue(value),
      counterTotal(value),
      setValues(value),
      flagValue(value),
      multiRegisterValues(value)?.siblings,
      documentValue(value)?.chunks,
      value.parts.flatMap((part) => (part.type === 'map' ? (partView(part) ?? []) : [])),
    ],
    (_, part: unknown) => (typeof part === 'bigint' ? part.toString() : part),
  );
}

const types: readonly (readonly [string, fc.Arbitrary<PlannedRequest>])[] = [
  ['register', registerRequests],
  ['multiRegister', multiRegisterRequests],
  ['counter', counterRequests],
  ['set', setRequests],
  ['flag', flagRequests],
  ['map', mapRequests],
  ['document', documentRequests],
];

describe.each(types)('the digest of a %s', (_, requests) => {
  it('is equal on replicas that have seen the same writes, however far each has compacted', () => {
    fc.assert(
      fc.property(steps(requests, { compacts: true }), (run) => {
        const cluster = new Cluster(replicaCount).run(run);
        cluster.settle();
        expect(new Set(cluster.members.map(({ state }) => text(state))).size).toBe(1);
      }),
      { numRuns: 80 },
    );
  });

  it('differs when the visible values differ, and is zero for a tombstone', () => {
    fc.assert(
      fc.property(steps(requests, { compacts: true }), (run) => {
        const { states } = new Cluster(replicaCount).run(run);
        for (const state of states) expect(text(state) === '0/0', stateText(state)).toBe(isTombstone(state));
        for (const a of states.slice(-6))
          for (const b of states.slice(-6)) if (shown(a) !== shown(b)) expect(text(a)).not.toBe(text(b));
      }),
      { numRuns: 80 },
    );
  });
});

it('the digest of a value depends on its key', () => {
  const value: Value = {
    parts: [
      {
        type: 'register',
        stamp: { wallMs: 1, counter: 0, replica: 1 as never },
        dot: { replica: 1 as never, sequence: 1 },
        value: utf8Encode('v'),
        replaces: null,
      },
    ],
  };
  expect(valueDigest('a', value)).not.toEqual(valueDigest('b', value));
});
