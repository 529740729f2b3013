import { utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { fieldList, fieldsProblem, mapDepthMax } from './map-json.ts';

const problemOf = (text: string): string | null => fieldsProblem(utf8Encode(text));

test('every object that JSON.stringify writes is accepted, and its fields keep their values', () => {
  const names = fc.oneof(fc.string({ unit: 'grapheme' }), fc.constantFrom('__proto__', '"', '\\', '[', '1e999'));
  fc.assert(
    fc.property(fc.array(fc.tuple(names, fc.oneof(fc.jsonValue(), names))), (entries) => {
      const text = JSON.stringify(Object.fromEntries(entries));
      expect(problemOf(text)).toBeNull();
      const wanted = new Map(entries.map(([name, value]) => [name, JSON.stringify(value)]));
      expect(new Map(fieldList(utf8Encode(text)))).toEqual(wanted);
    }),
    { numRuns: 50 },
  );
});

test('any other text is either refused or can be split into fields', () => {
  const pieces = fc.constantFrom(
    '{',
    '}',
    '[',
    ']',
    '"',
    '\\',
    ':',
    ',',
    '"a"',
    '-',
    '1',
    'e',
    ' ',
    '\ufeff',
    '\u00a0',
  );
  fc.assert(
    fc.property(fc.array(pieces), (parts) => {
      for (const text of [parts.join(''), `{"a":${parts.join('')}}`, `${parts[0]}{}`])
        if (problemOf(text) === null) expect(() => fieldList(utf8Encode(text))).not.toThrow();
    }),
  );
});

test.each(['9007199254740993', '-18446744073709551615', '1e999'])(
  '%s is refused, because it would change',
  (number) => {
    expect(problemOf(`{"a":[${number}]}`)).toContain(number);
    expect(problemOf(`{"a":"${number}"}`)).toBeNull();
  },
);

test('the depth is limited', () => {
  const nested = (levels: number): string => `{"a":${'['.repeat(levels - 1)}${']'.repeat(levels - 1)}}`;
  expect(problemOf(nested(mapDepthMax))).toBeNull();
  for (const levels of [mapDepthMax + 1, 200_000]) expect(problemOf(nested(levels))).toContain('levels deep');
});
