import { expect, test } from 'vitest';
import { diffOf } from './diff.ts';

const bytes = (text: string | null): Uint8Array | null => (text === null ? null : new TextEncoder().encode(text));
const linesOf = (from: string | null, to: string | null): string[] =>
  diffOf(bytes(from), bytes(to)).map(({ kind, text }) => `${kind} ${text.trim()}`);

test.each<[string | null, string | null, string[]]>([
  ['fast', 'slow', ['removed fast', 'added slow']],
  [null, 'new', ['added new']],
  ['', null, ['removed ']],
  ['a', 'a\n', ['same a', 'added ']],
  ['a', 'a', ['note The value is unchanged']],
  ['{"a":1,"b":2}', '{"a":1,"b":3}', ['same {', 'same "a": 1,', 'removed "b": 2', 'added "b": 3', 'same }']],
  ['{"a":1}', '{"a": 1}', ['removed {"a":1}', 'added {"a": 1}']],
])('diffOf returns the expected lines for a change from %j to %j', (from, to, expected) => {
  expect(linesOf(from, to)).toEqual(expected);
});

test('a long diff is truncated, with a note that counts the omitted lines', () => {
  const lines = linesOf('a\n'.repeat(600), 'b\n'.repeat(600));
  expect([lines.length, lines.at(-1)]).toEqual([401, expect.stringContaining('802 more lines')]);
});

test('binary values are not shown as text', () => {
  expect(diffOf(Uint8Array.of(0xff), null)).toEqual([
    { kind: 'note', text: 'Binary data: 1 bytes before, 0 bytes after' },
  ]);
});
