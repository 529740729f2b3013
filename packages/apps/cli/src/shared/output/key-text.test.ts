import fc from 'fast-check';
import { expect, test } from 'vitest';
import { keyArgument, keyLine, keyFromArgument } from './key-text.ts';

test.each([
  ['app/mode', 'app/mode'],
  ['a b\tc', 'a b\tc'],
  ['a\nb', "$'a\\nb'"],
  ['a\\nb', 'a\\nb'],
  ["it's", "it's"],
  ["it's\r", "$'it\\'s\\r'"],
  ['a ', "$'a '"],
  ['\u001b[2J', "$'\\u001b[2J'"],
  ['a\u2028b', "$'a\\u2028b'"],
  ["$'x'", "$'x'"],
  ["$'a\\nb'", "$'$\\'a\\\\nb\\''"],
  ["$'", "$'"],
  ['', ''],
])('the key %j is printed as %s, which parses back to the key', (key, line) => {
  expect(keyLine(key)).toBe(line);
  expect(keyFromArgument(line)).toBe(key);
});

test('every key is printed without line breaks, and parses back to the same key', () => {
  const piece = fc.constantFrom('a', ' ', '\n', '\t', '\\', "'", '$', "$'", 'n', '\u0085', '\\u000a', 'é', '\u{1f600}');
  const key = fc.array(piece, { maxLength: 8 }).map((parts) => parts.join(''));
  fc.assert(
    fc.property(key, (each) => {
      expect(keyLine(each)).not.toMatch(/[\n\r\u0085\u2028]/);
      expect(keyFromArgument(keyLine(each))).toBe(each);
      expect(keyFromArgument(keyArgument(each))).toBe(each);
    }),
    { numRuns: 5_000 },
  );
});
