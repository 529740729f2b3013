import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { jsonText, parseJson } from './json.ts';

describe('lossless JSON', () => {
  test('preserves large integers, exponents and -0 in a round trip', () => {
    for (const text of ['-0', '9007199254740993', '-9223372036854775808', '18446744073709551615', '1e+300', '0.1', '3'])
      expect(jsonText(parseJson(`{"n":[${text}]}`))).toBe(`{"n":[${text}]}`);
    // `JSON.stringify` writes 1e20 in this form.
    expect(parseJson('100000000000000000000')).toBe(1e20);
  });

  test('matches JSON.parse and JSON.stringify for ordinary values', () => {
    fc.assert(
      fc.property(fc.jsonValue(), fc.nat({ max: 2 }), (value, indent) => {
        const text = JSON.stringify(value, null, indent);
        expect(jsonText(JSON.parse(text), indent)).toBe(text);
        expect(JSON.parse(jsonText(parseJson(text)))).toEqual(JSON.parse(text));
      }),
    );
    expect(parseJson('\uFEFF{"a":1,"a":2}\r\n')).toEqual({ a: 2 });
  });

  test.each([
    ['{\n  "a": 1,\n}', 'in line 3, column 1'],
    ['{"a": [1, ]}', "got ']' in line 1, column 11"],
    ['// mine\n{}', "got '/' in line 1, column 1"],
    ['\uFEFF{\r\n"a" 1}', 'in line 2, column 5'],
    ['{\n"a": 1\n\n', 'end of input in line 2, column 7'],
    ["{'a': 1}", 'in line 1, column 2'],
    ['{"a": 1e999}', 'the number 1e999 is too large'],
    ['['.repeat(100_000), 'nested too deep'],
  ])('reports the reason and the place of a syntax error (case %#)', (text, message) => {
    expect(() => parseJson(text)).toThrow(message);
  });
});
