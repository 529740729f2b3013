import { describe, expect, test } from 'vitest';
import { parseBase64, parseDuration, parseUint64, quote, toMs } from './go-text.ts';

describe('a duration', () => {
  test.each([
    ['0', 0n],
    ['-0', 0n],
    ['10.0s', 10_000_000_000n],
    ['1h30m', 5_400_000_000_000n],
    ['.5ms', 500_000n],
    ['+1.µs', 1_000n],
    ['-1.5ns', -1n],
    ['9223372036854775807ns', 2n ** 63n - 1n],
  ])('%s has %i nanoseconds', (text, value) => expect(parseDuration(text)).toEqual({ value }));

  test.each([
    ['', 'invalid duration'],
    ['.s', 'invalid duration'],
    ['--1s', 'invalid duration'],
    ['9223372036854775808ns', 'invalid duration'],
    ['1s2', 'missing unit'],
    ['1.2.3s', 'missing unit'],
    ['1 s', 'unknown unit'],
  ])('"%s" is refused: %s', (text, problem) =>
    expect(parseDuration(text)).toEqual({ problem: expect.stringContaining(problem) }),
  );

  test('below a millisecond does not round to zero', () => expect(toMs(1n)).toBe(1));
});

test('an unsigned integer keeps all 64 bits, and may have leading zeros', () => {
  expect(parseUint64(`${'0'.repeat(30)}18446744073709551615`)).toEqual({ value: 2n ** 64n - 1n });
  expect(parseUint64('18446744073709551616')).toEqual({ problem: expect.stringContaining('out of range') });
});

test('base64 may have line breaks, but needs its padding', () => {
  expect(parseBase64('YW\r\nI=')).toEqual({ value: Buffer.from('ab') });
  for (const text of ['YWI', 'Y===', 'YQ==YQ==', 'YWJj=', '-_-_']) expect(parseBase64(text)).toHaveProperty('problem');
});

test('a quoted string escapes only what Go does not print', () => {
  expect(quote('é😀 "\\\n\u0001\u00a0\u{e0001}')).toBe(String.raw`"é😀 \"\\\n\x01\u00a0\U000e0001"`);
});
