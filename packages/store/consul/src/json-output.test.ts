import { expect, test } from 'vitest';
import { jsonPieces, type Json } from './json-output.ts';

const textOf = (value: Json, isPretty = false): string => [...jsonPieces(value, isPretty)].join('');

test.each<[Json]>([
  [true],
  [[]],
  [{}],
  [['a', [1, []], {}]],
  [{ a: undefined, b: [{ c: null, d: { e: '"' } }], f: 1 }],
])('the streamed output for %j equals that of JSON.stringify', (value) => {
  expect(textOf(value)).toBe(JSON.stringify(value));
  expect(textOf(value, true)).toBe(`${JSON.stringify(value, null, 4)}\n`);
});

test('integers keep 64 bits, bytes become base64, and HTML characters are escaped', () => {
  const bytes = Uint8Array.of(0, 97, 98, 0).subarray(1, 3);
  expect(textOf([2n ** 64n - 1n, bytes, '<&>'])).toBe(String.raw`[18446744073709551615,"YWI=","\u003c\u0026\u003e"]`);
});

test('each output chunk of a list holds at most one item', () => {
  const item = 'x'.repeat(100);
  const pieces = [...jsonPieces({ Results: [item, item, { item }, { item }] }, false)];
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(200);
});
