import { ByteWriter, replicaId } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { defaultLimits, LimitError } from '../../limits.ts';
import { applyOperation, type Operation } from '../../operation.ts';
import { prepareSequence } from '../../prepare-sequence.ts';
import { prepareOperation, type WriteRequest } from '../../prepare.ts';
import { applySetWrites } from './set-writes.ts';
import { stampAfter } from '../../stamp.ts';
import { encodeValue, type Value } from '../../value.ts';

const request = fc.record({
  type: fc.constant('set' as const),
  action: fc.constantFrom('add' as const, 'remove' as const),
  element: fc.nat(3).map((byte) => Uint8Array.of(byte)),
  expiresAtMs: fc.constantFrom(undefined, undefined, 1_000, 2_000),
});

function bytesOf(value: Value): Uint8Array {
  const writer = new ByteWriter();
  encodeValue(writer, value);
  return writer.finish();
}

it('writes of a set that are applied together give the same state as one by one', () => {
  const replica = replicaId(1);
  const property = fc.property(fc.array(request, { maxLength: 12 }), fc.nat(4), (requests, before) => {
    const states: (Value | null)[] = [null];
    const operations: Operation[] = [];
    for (const [at, one] of requests.entries()) {
      const identity = { dot: { replica, sequence: at + 1 }, stamp: { wallMs: at + 1, counter: 0, replica } };
      const operation = prepareOperation(states.at(-1) ?? null, one, identity);
      if (operation?.body.type !== 'set') continue;
      operations.push(operation);
      states.push(applyOperation(states.at(-1) ?? null, operation).state);
    }
    fc.pre(before < operations.length);
    const { state } = applySetWrites(states[before] ?? null, operations.slice(before));
    expect(bytesOf(state)).toEqual(bytesOf(states.at(-1) as Value));
  });
  fc.assert(property);
});

it('a sequence of writes is prepared and limited like the same writes one by one', () => {
  const replica = replicaId(1);
  const first = {
    dot: { replica, sequence: 1 },
    stamp: { wallMs: 1, counter: 0, replica },
    // Three elements fit.
    limits: { ...defaultLimits, valueBytesMax: 60 },
    home: { region: 'r', isGone: () => false },
    timeMs: 0,
  };
  const oneByOne = (requests: readonly WriteRequest[]): Operation[] => {
    const operations: Operation[] = [];
    let [state, identity] = [null as Value | null, first];
    for (const one of requests) {
      const operation = prepareOperation(state, one, identity);
      if (operation === null) continue;
      const sequence = operations.push(operation) + 1;
      state = applyOperation(state, operation).state;
      identity = { ...first, dot: { replica, sequence }, stamp: stampAfter(operation.stamp, 0, replica) };
    }
    return operations;
  };
  const outcomeOf = (prepare: () => unknown): unknown => {
    try {
      return prepare();
    } catch (error) {
      return error instanceof LimitError ? error.limit : error;
    }
  };
  const run = fc
    .tuple(fc.constantFrom('add' as const, 'remove' as const), fc.subarray([0, 1, 2, 3, 4]))
    .map(([action, bytes]) => bytes.map((byte) => ({ type: 'set', action, element: Uint8Array.of(byte) }) as const));
  const steps = fc.array(fc.oneof(run, run, fc.tuple(request), fc.constant([{ type: 'delete' } as const])), {
    maxLength: 5,
  });
  fc.assert(
    fc.property(steps, (all) => {
      const requests: readonly WriteRequest[] = all.flat();
      expect(outcomeOf(() => prepareSequence(null, requests, first))).toEqual(outcomeOf(() => oneByOne(requests)));
    }),
    { numRuns: 300 },
  );
});
