import type { PlainFormat } from '@skerry/protocol';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { exactJson, type Path } from '../wording.ts';
import { ParseError } from './document.ts';
import { parseValue } from './parse.ts';

function valuesOf(format: PlainFormat, text: string): unknown[] {
  return parseValue(Buffer.from(text), format).map(({ value }) => value);
}

function errorOf(format: PlainFormat, value: string | Uint8Array): string | null {
  try {
    parseValue(Buffer.from(value), format);
    return null;
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    return `${error.rule} ${error.line}: ${error.message}`;
  }
}

const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

test.each<[string, PlainFormat, string, unknown[]]>([
  ['a byte-order mark and CRLF', 'json', '\uFEFF{\r\n"a": 1}\r\n', [{ a: 1 }]],
  ['a byte-order mark and CRLF', 'yaml', '\uFEFFa: 1\r\nb: x\r\n', [{ a: 1, b: 'x' }]],
  ['CR line endings', 'yaml', 'a: 1\rb: x\r', [{ a: 1, b: 'x' }]],
  ['a byte-order mark and CRLF', 'toml', '\uFEFFa = 1\r\n', [{ a: 1 }]],
  ['a byte-order mark and CRLF', 'text', '\uFEFFa\r\n', ['a\r\n']],
  ['a null byte', 'text', 'a\0b', ['a\0b']],
  [
    'one key in several objects',
    'json',
    '{"a":{"a":"a"},"b":[{"a":1},{"a":"\\",\\"a"}]}',
    [{ a: { a: 'a' }, b: [{ a: 1 }, { a: '","a' }] }],
  ],
  [
    'merge keys',
    'yaml',
    '- &a {x: 1, y: 1}\n- {y: 2, <<: [*a, {x: 3, z: 3}]}',
    [
      [
        { x: 1, y: 1 },
        { x: 1, y: 2, z: 3 },
      ],
    ],
  ],
  ['a quoted merge key', 'yaml', '"<<": 1', [{ '<<': 1 }]],
  ['a redefined anchor', 'yaml', '[&a [&a 1], *a]', [[[1], 1]]],
  ['an empty file', 'yaml', '', [null]],
  ['only comments', 'yaml', '# a\n---\n', [null]],
  ['empty documents', 'yaml', '---\na: 1\n---\n---\nnull\n---\n# end\n', [{ a: 1 }, null]],
  [
    'keys that are not strings',
    'yaml',
    '404: a\n1.10: b\n1.1: c\ntrue: d',
    [{ 404: 'a', '1.10': 'b', 1.1: 'c', true: 'd' }],
  ],
  ['tags', 'yaml', '[!Ref a, !If [1], !!binary aGk=, !!float 1, !!str 1]', [['a', [1], 'aGk=', 1, '1']]],
  [
    'YAML 1.2 scalars',
    'yaml',
    '[no, 2024-01-02, .inf, .nan, 18446744073709551616]',
    [['no', '2024-01-02', Infinity, NaN, 2n ** 64n]],
  ],
  [
    'a YAML 1.1 directive',
    'yaml',
    '%YAML 1.1\n---\n[no, 2024-01-02, {<<: {a: 1}}, !!omap [a: 1]]',
    [[false, '2024-01-02', { a: 1 }, [{ a: 1 }]]],
  ],
  [
    'dates',
    'toml',
    'a = [2024-01-02, 03:04:05, 2024-01-02T03:04:05+01:00]',
    [{ a: ['2024-01-02', '03:04:05', '2024-01-02T03:04:05+01:00'] }],
  ],
  ['large numbers', 'toml', 'a = [9223372036854775807, -inf]', [{ a: [2n ** 63n - 1n, -Infinity] }]],
])('%s can be read as %s', (_, format, text, values) => {
  expect(valuesOf(format, text)).toEqual(values);
});

test.each<[PlainFormat, string]>([
  ['json', '{"__proto__": {"a": 1}}'],
  ['yaml', '<<: {__proto__: {a: 1}}'],
  ['toml', '[__proto__]\na = 1'],
])('__proto__ is an ordinary key in %s', (format, text) => {
  expect(JSON.stringify(valuesOf(format, text))).toBe('[{"__proto__":{"a":1}}]');
});

test.each<[PlainFormat, string | Uint8Array, string]>([
  ['json', '{\n"a": 2000,, ', 'syntax 2: is not valid JSON'],
  ['json', '{\n"a": fast}', 'syntax 2: is not valid JSON'],
  ['json', '{"a": 1\n\n', 'syntax 1: is not valid JSON'],
  ['json', ' ', 'syntax null: is empty, which is not valid JSON'],
  ['json', '{"a": 1,\n"\\u0061": 1}', 'syntax 2: has a duplicate key'],
  ['yaml', 'a: 1\nb: c: d', 'syntax 2: is not valid YAML'],
  ['yaml', 'a: 1\n---\n"b', 'syntax 3: is not valid YAML'],
  ['yaml', '1: a\n"1": b', 'syntax 2: has a duplicate key'],
  ['yaml', '<<: {}\n<<: {}', 'syntax 2: has a duplicate key'],
  ['yaml', 'a: &a\n  b: *a', 'syntax 2: has a cyclic alias'],
  ['yaml', '&a {<<: *a}', 'syntax 1: has a cyclic alias'],
  ['yaml', '&a 1\n---\n*a', 'syntax 3: has an alias without an anchor'],
  ['yaml', '<<: 1', 'syntax 1: merges something other than a mapping'],
  ['yaml', 'a: {{ b }}', 'syntax 1: has a mapping or a sequence as a key'],
  ['yaml', 'a: !!int b', 'syntax 1: has a scalar that does not fit its tag'],
  ['yaml', 'a: 1\nb: \u001b', 'syntax 2: has a control character'],
  ['toml', 'a = 1\na = 2', 'syntax 2: is not valid TOML'],
  ['text', Buffer.from('a\ncafé', 'latin1'), 'syntax 2: is not UTF-8 text; save it as UTF-8'],
  ['text', Buffer.from('\uFEFFa', 'utf16le'), 'syntax 1: is not UTF-8 text; save it as UTF-8'],
  ['yaml', Buffer.from('a: 1', 'utf16le'), 'syntax 1: is not UTF-8 text; save it as UTF-8'],
  ['json', Buffer.from('{}', 'utf16le').swap16(), 'syntax 1: is not UTF-8 text; save it as UTF-8'],
])('%s %j is refused with "%s"', (format, value, error) => {
  expect(errorOf(format, value)).toBe(error);
});

describe('limits:', () => {
  test.each(['json', 'yaml'] as const)('%s can be nested 128 levels deep', (format) => {
    expect(errorOf(format, nested(128))).toBeNull();
    for (const text of [nested(129), nested(100_000), '['.repeat(100_000)])
      expect(errorOf(format, text)).toMatch(/^limit .*128 levels/);
  });

  test('dotted keys and aliases count toward the depth', () => {
    expect(errorOf('toml', `${'a.'.repeat(20_000)}a = 1`)).toMatch(/^limit .*128 levels/);
    expect(errorOf('yaml', `- &a ${nested(100)}\n- ${nested(100).replace('[]', '[*a]')}`)).toMatch(
      /^limit .*128 levels/,
    );
  });

  test.each(['[*, *, *]', '{<<: [*, *, *]}'])(
    'nested aliases like %s are refused before they are expanded',
    (level) => {
      const levels = Array.from({ length: 40 }, (_, i) => `- &a${i + 1} ${level.replaceAll('*', `*a${i}`)}`);
      expect(errorOf('yaml', ['- &a0 {x: 1}', ...levels].join('\n'))).toMatch(/^limit \d+: has aliases that expand/);
    },
  );

  test('an anchor can be used thousands of times', () => {
    expect(errorOf('yaml', `- &a {x: 1}\n${'- *a\n'.repeat(3_000)}`)).toBeNull();
  });
});

test.each<[PlainFormat, string, Path, number]>([
  ['json', '\n{}', [], 2],
  ['json', '{"a": [[], {},\n{"b": 1},\n{"c": "]",\n"b":\n2}]}', ['a', 3, 'b'], 4],
  ['yaml', 'a:\r\n  - 1\r\n  - b:\r\n      c', ['a', 1, 'b'], 3],
  ['yaml', 'a: &a\n  x: 1\nb:\n  <<: *a', ['b', 'x'], 2],
])('in %s %j, the place %j is on line %i', (format, text, path, line) => {
  expect(parseValue(Buffer.from(text), format)[0]?.lineOf(path)).toBe(line);
});

describe('properties:', () => {
  const values = fc.jsonValue({ maxDepth: 4 }).map((value) => JSON.parse(JSON.stringify(value)) as unknown);

  test('a written value is read back, from JSON and from YAML', () => {
    const property = fc.property(values, (value) => {
      const expected = JSON.stringify([value]);
      expect(exactJson(valuesOf('json', JSON.stringify(value, null, 1)))).toBe(expected);
      expect(exactJson(valuesOf('yaml', stringify(value, { defaultStringType: 'QUOTE_DOUBLE' })))).toBe(expected);
    });
    fc.assert(property, { numRuns: 200 });
  });

  test('any sequence of tokens is read, or refused with a line that exists', () => {
    const tokens = fc.constantFrom(
      ...'{ } [ ] , : " \' \\ - ? # | > = . a 1 &a *a << !x !!set !!omap !!int --- ... "a" null é'.split(' '),
      ...[' ', ': ', '- ', '\n', '\n  ', '\r\n', '\t', '%YAML 1.1\n---\n'],
    );
    const property = fc.property(fc.array(tokens, { maxLength: 14, size: 'max' }), (parts) => {
      const text = parts.join('');
      for (const format of ['json', 'yaml', 'toml'] as const) {
        const line = Number(/^\w+ (\d+)/.exec(errorOf(format, text) ?? '')?.[1] ?? 1);
        expect(line).toBeLessThanOrEqual(text.split('\n').length);
      }
    });
    fc.assert(property, { numRuns: 500 });
  });
});
