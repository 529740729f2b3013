import { describe, expect, it } from 'vitest';
import { readText, TextError } from './index.ts';

const bytes = (text: string, encoding: BufferEncoding): Uint8Array => Buffer.from(text, encoding);
const text = '{"a":"é 😀"}\r\n';

describe('readText', () => {
  it.each([
    ['UTF-8', bytes(text, 'utf8')],
    ['UTF-8 with a byte-order mark', bytes(`\uFEFF${text}`, 'utf8')],
    ['little-endian UTF-16', bytes(`\uFEFF${text}`, 'utf16le')],
    ['big-endian UTF-16', Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  ])('decodes %s', (_, saved) => {
    expect(readText(saved)).toBe(text);
  });

  it('decodes long and empty input', () => {
    const long = 'ab😀'.repeat(5_000);
    expect(readText(bytes(`\uFEFF${long}`, 'utf16le'))).toBe(long);
    expect(readText(new Uint8Array())).toBe('');
  });

  it.each([
    ['Latin-1', bytes('a\nb\ncafé\n', 'latin1'), 'line 3 has the byte 0xE9, which is not UTF-8'],
    ['a truncated character', bytes('a\n😀', 'utf8').subarray(0, 4), 'line 2 has the byte 0xF0'],
    ['UTF-16 without a byte-order mark', bytes('{}', 'utf16le'), 'line 1 has null bytes, which suggests UTF-16'],
    [
      'half of a UTF-16 surrogate pair',
      bytes('\uFEFFa\ud83d', 'utf16le'),
      'the text starts as UTF-16 but is truncated',
    ],
    [
      'half of a UTF-16 code unit',
      bytes('\uFEFFab', 'utf16le').subarray(0, 5),
      'the text starts as UTF-16 but is truncated',
    ],
  ])('throws a TextError that describes the problem for %s', (_, saved, message) => {
    expect(() => readText(saved)).toThrow(TextError);
    expect(() => readText(saved)).toThrow(message);
  });
});
