import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Reassembly } from './reassembly.ts';

const whole = Uint8Array.from({ length: 40 }, (_, at) => at);
const partOf = (offset: number, length: number) => ({
  total: 40,
  offset,
  bytes: whole.subarray(offset, offset + length),
});

test('overlapping parts in any order give the whole exactly once', () => {
  const range = fc.tuple(fc.nat(39), fc.integer({ min: 1, max: 20 }));
  fc.assert(
    fc.property(fc.array(range, { maxLength: 20 }), (ranges) => {
      const parts = new Reassembly(40);
      const results = [...ranges, [20, 20] as const, [0, 20] as const].map(([offset, length]) =>
        parts.add(partOf(offset, length)),
      );
      expect(results.filter((result) => result !== null)).toEqual([whole]);
    }),
  );
});

test('a part that does not fit the whole is ignored', () => {
  const parts = new Reassembly(10);
  expect([parts.add(partOf(0, 10)), parts.add({ ...partOf(0, 11), total: 10 }), parts.length]).toEqual([null, null, 0]);
});
