import { expect, test } from 'vitest';
import { differenceJson } from './difference-json.ts';
import { patchOf } from './patch.ts';

type Value = string | Uint8Array | null;
const bytes = (value: Value): Uint8Array | null => (value === null ? null : Buffer.from(value));
const linesOf = (from: Value, to: Value): string[] =>
  patchOf({ key: 'k', from: bytes(from), to: bytes(to), version: null }, { from: 'then', to: 'now' })
    .split('\n')
    .slice(0, -1);

test.each<[Value, Value, string[]]>([
  ['fast', 'slow', ['-fast', '+slow']],
  ['a\nb\n', 'a\nc\n', ['@@ -1,2 +1,2 @@', ' a', '-b', '+c']],
  ['a', 'a\n', ['@@ -1,1 +1,1 @@', '-a', '\\ No newline at end of file', '+a']],
  ['a', '\ta\u001b[2J\r', ['-a', '+\ta\\u001b[2J\\r']],
  ['a', Buffer.of(0xff, 0), ['Binary values differ: 1 bytes, then 2 bytes']],
])('the diff of %j and %j has the expected lines', (from, to, expected) => {
  expect(linesOf(from, to)).toEqual(['--- k (then)', '+++ k (now)', ...expected]);
});

test('a diff distinguishes a missing key from an empty value', () => {
  expect(linesOf(null, '')).toEqual(['--- k (then, absent)', '+++ k (now)']);
  expect(linesOf('x', null)).toEqual(['--- k (then)', '+++ k (now, absent)', '-x']);
});

test('a diff of two values with too many differing lines shows both values in full', () => {
  expect(linesOf('a\n'.repeat(1_100), 'b\n'.repeat(1_100)).slice(2)).toEqual([
    ...Array(1_100).fill('-a'),
    ...Array(1_100).fill('+b'),
  ]);
});

test('a diff of a long value with one changed line has one short hunk', () => {
  const same = 'a\n'.repeat(3_000);
  expect(linesOf(`${same}x\n`, `${same}y\n`).slice(2)).toEqual(['@@ -2998,4 +2998,4 @@', ' a', ' a', ' a', '-x', '+y']);
});

test('a diff in JSON encodes binary values as base64', () => {
  expect(differenceJson({ key: 'k', from: Buffer.of(0xff), to: null, version: null })).toEqual({
    key: 'k',
    fromBase64: '/w==',
    to: null,
  });
});
