import { describe, expect, it } from 'vitest';
import { readText, TextError } from './index.ts';

const bytes = (text: string, encoding: BufferEncoding): Uint8Array => Buffer.from(text, encoding);
const text = '{"a":"é 😀"}\r\n';

describe('readText', () => {
  it.each([
    ['UTF-8', bytes(text, 'utf8')],
    ['UTF-8 with a byte-order mark', bytes(`\uFEFF${text}`, 'utf8')],
  ])('decodes %s', (_, saved) => {
    expect(readText(saved)).toBe(text);
  });

  it('decodes long and empty input', () => {
    const long = 'ab😀'.repeat(5_000);
    expect(readText(bytes(`\uFEFF${long}`, 'utf8'))).toBe(long);
    expect(readText(new Uint8Array())).toBe('');
  });

  it.each([
    ['Latin-1', bytes('a\nb\ncafé\nd', 'latin1'), 3],
    ['Latin-1 after a literal U+FFFD', Buffer.concat([bytes('\uFFFD\n', 'utf8'), bytes('é', 'latin1')]), 2],
    ['a truncated character', bytes('a\n😀', 'utf8').subarray(0, 4), 2],
    ['UTF-16', bytes(`\uFEFF${text}`, 'utf16le'), 1],
    ['UTF-16 without a byte-order mark', bytes('token', 'utf16le'), 1],
    ['big-endian UTF-16 without a byte-order mark', Buffer.from('token', 'utf16le').swap16(), 1],
    ['UTF-16 that was appended to UTF-8', Buffer.concat([bytes('a\n', 'utf8'), bytes('b\n', 'utf16le')]), 2],
  ])('refuses %s, and names the line and the encoding that it needs', (_, saved, line) => {
    expect(() => readText(saved)).toThrow(TextError);
    expect(() => readText(saved)).toThrow(`line ${line} is not UTF-8 text; save it as UTF-8`);
  });
});
