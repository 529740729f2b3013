import { ByteWriter, replicaId } from '@skerry/base';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { applyOperation, type Operation } from './operation.ts';
import { prepareOperation } from './prepare.ts';
import { applySetWrites } from './set-writes.ts';
import { encodeValue, type Value } from './value.ts';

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
