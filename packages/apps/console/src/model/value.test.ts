import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { piecesOf } from './visible.ts';
import { contentOf, hexLines, lineEndsOf, prettyJson } from './value.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('displaying a value:', () => {
  test.each([
    ['<script>alert(1)</script>', 'text'],
    ['{"a":1}', 'json'],
    ['[1, 2]', 'json'],
    ['{"a":1', 'text'],
    ['12', 'text'],
    ['', 'text'],
  ])('%j is classified as %s', (text, kind) => expect(contentOf(bytes(text))).toMatchObject({ kind, text }));

  test('bytes that are not UTF-8 are binary', () => {
    expect(contentOf(Uint8Array.of(0xff, 0x41))).toMatchObject({ kind: 'binary', bytes: 2 });
    expect(hexLines(Uint8Array.of(0xff, 0x41), 16)).toMatch(/^000000 {2}ff 41 +\.A$/);
    expect(hexLines(new Uint8Array(100), 20).split('\n')).toHaveLength(2);
  });

  test('JSON is indented only if that changes no number and drops no duplicate key', () => {
    expect(prettyJson('{"a": [1,"b c"]}')).toBe('{\n  "a": [\n    1,\n    "b c"\n  ]\n}');
    for (const text of ['{"id":12345678901234567890}', '{"a":1,"a":2}', '{"a":1.0}'])
      expect(prettyJson(text)).toBe(text);
  });

  test('newlines are classified as Unix, Windows or mixed', () => {
    expect(['a\nb', 'a\r\nb\r\n', 'a\r\nb\n', 'a\rb'].map(lineEndsOf)).toEqual(['unix', 'windows', 'mixed', 'mixed']);
  });
});

describe('splitting text for display', () => {
  test('replaces a right-to-left override with its code point', () => {
    expect(piecesOf('ab\u202Etxt.exe')).toEqual([
      { text: 'ab' },
      { mark: 'U+202E', means: 'right-to-left override' },
      { text: 'txt.exe' },
    ]);
  });

  test('loses no character, and leaves no invisible character in a text piece', () => {
    fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (text) => {
        const pieces = piecesOf(text);
        const back = pieces.map((piece) =>
          'text' in piece ? piece.text : String.fromCodePoint(parseInt(piece.mark.slice(2), 16)),
        );
        expect(back.join('')).toBe(text);
        for (const piece of pieces) if ('text' in piece) expect(piecesOf(piece.text)).toEqual([piece]);
      }),
    );
  });

  test('keeps newlines, tabs and joined emoji unchanged', () => {
    const text = 'a\n\tb 👩‍💻 שלום';
    expect(piecesOf(text)).toEqual([{ text }]);
  });
});
