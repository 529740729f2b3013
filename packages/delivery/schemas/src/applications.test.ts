/* The verdicts in these tables were compared with PyYAML 6, tomllib of Python 3.11, go-yaml v2 and v3, two TOML parsers of Go, and js-yaml 4. */
import { formatOfKey } from '@skerry/protocol';
import { describe, expect, test } from 'vitest';
import { JobRunner } from './job-runner.ts';
import { compileSchema } from './json-schema/compile.ts';

const runner = new JobRunner({ cachedCharactersMax: 1e6, runWithin: (_, work) => work(), nowMs: () => 0 });

/** The violations of a value whose key selects its format, each after its line. */
function messagesOf(key: string, text: string, { schema = 'true', secret = false } = {}): string[] {
  const checks = [{ name: 'name', format: formatOfKey(key), schemaId: schema }];
  const { violations } = runner.validate({
    kind: 'validate',
    values: [{ key, bytes: Buffer.from(text), checks, secret }],
    texts: new Map([[schema, schema]]),
    limits: { compileMs: 1, parseMs: 1, workMs: 1 },
  });
  return violations.flat().map(({ line, message }) => `${line}: ${message}`);
}

describe('characters and syntax that the parsers of applications reject:', () => {
  test.each(['007F', '0080', '0092', '009F', 'FFFE', 'FFFF'])('U+%s is refused anywhere in YAML', (code) => {
    for (const form of ['b: x@y', 'b: "x@y"', "b: 'x@y'", '# x@y', 'x@y: 1'])
      expect(messagesOf('a.yaml', `a: 1\n${form.replace('@', String.fromCharCode(parseInt(code, 16)))}`)).toEqual([
        expect.stringContaining(`2: the value has a control character: YAML does not allow U+${code};`),
      ]);
  });

  test.each([
    ['a.yaml', 'b: x\u0085y', 'read U+0085 as a line break'],
    ['a.yaml', 'b: 1 # x\u2028y', 'read U+2028 as a line break'],
    ['a.yaml', 'b: "\\ud800"', 'half of a surrogate pair'],
    ['a.yaml', 'b: !!binary aGk', 'not base64'],
    ['a.yaml', 'b: !!timestamp x', 'does not fit its tag'],
    ['a.yaml', 'b: !!timestamp 2026-02-30', 'does not exist'],
    ['a.yaml', 'b: !!str [1]', 'does not fit its tag: "!!str"'],
    ['a.yaml', 'b: !!map x', 'does not fit its tag: "!!map"'],
    ['a.yaml', ': 1', 'a colon without a key'],
    ['a.yaml', 'b: {true: 1, True: 2}', 'a duplicate key'],
    ['a.yaml', 'b: {1: 1, 0x1: 2}', 'a duplicate key'],
    ['a.yaml', '%YAML 2.0\n---\n1', 'an unknown version'],
    ...[
      '2026-02-30',
      '2025-02-29',
      '1900-02-29',
      '2026-04-31T00:00:00Z',
      '[{c = 2026-06-31 10:00:00}]',
      '0000-01-01',
    ].map((date) => ['a.toml', `b = ${date}`, 'has a date or time that does not exist']),
    ['a.toml', 'b = 2026- 1-01', 'a malformed date'],
    ['a.toml', 'b = 9223372036854775808', 'signed 64-bit range'],
    ['a.toml', 'b = 0xffff_ffff_ffff_ffff', 'signed 64-bit range'],
    ['a.toml', 'b = 1e999', 'too large for a 64-bit float'],
    ['a.json', '[-1e999]', 'too large for a 64-bit float'],
  ])('%s %j is refused on its line', (key = '', text = '', problem = '') => {
    const [message, ...others] = messagesOf(key, `\n${text}`);
    expect([message?.slice(0, 2), message, others]).toEqual(['2:', expect.stringContaining(problem), []]);
  });

  test.each([
    ['a.yaml', 'a: "\\u0092 \\x7f \\ud83d\\ude00 \u0085"\nb: é\u00a0😀\uFFFD'],
    ['a.yaml', 'a: !!binary |\n  aGk=\nb: !!timestamp 2024-02-29\nc: !!map\nd: 2026-02-30\n"": 1\n007: 1\n7: 1'],
    ['a.toml', 'a = [2024-02-29, 2000-02-29 23:59:59.5-23:59, -9223372036854775808, 1e-5, 0xdead_beef, inf]'],
    [
      'a.toml',
      "2026-02-30 = \"2026-02-30\" # 2026-02-30\nb = {2026-02-30 = '''\n= 2026-02-30''''}\n[2026-02-31]\n[[x.2026-02-30]]",
    ],
    ['a.json', '["1e999", "\u0092", 1e-999]'],
  ])('%s %j is accepted', (key, text) => {
    expect(messagesOf(key, text)).toEqual([]);
  });

  test('a stored schema that contains a rejected character still compiles', () => {
    expect(compileSchema('description: it\u0092s', { isNew: false }).kind).toBe('compiled');
  });
});

describe('what the manual says about YAML:', () => {
  test.each([
    ['[0644, NO, 22:22, 1_000, 0b11, y, 1:30.5]', '[420, false, 1342, 1000, 3, true, 90.5]'],
    ['[1e3, e3, 08:30, 0648, 0o17, ., 2024-01-02]', '["1e3", "e3", "08:30", "0648", "0o17", ".", "2024-01-02"]'],
    ['[1_234_567_890_123_456_789, -0x7fffffffffffffff]', '[1234567890123456789, -9223372036854775807]'],
  ])('after %%YAML 1.1, %s is read as %s', (text, json) => {
    expect(messagesOf('a.yaml', `%YAML 1.1\n---\n${text}`, { schema: `{"const": ${json}}` })).toEqual([]);
  });

  test('after %YAML 1.1, a date must exist', () => {
    expect(messagesOf('a.yaml', '%YAML 1.1\n---\na: 2026-02-30')).toEqual([
      '3: the value has a date or time that does not exist: "2026-02-30"',
    ]);
  });

  test('a standard tag sets the type, and any other tag is ignored and makes a scalar a string', () => {
    const text = '[!!str 1, !!int "2", !Ref 3, !If [4], !Sub {a: 5}, !!binary aGk=, !!timestamp 2024-01-02]';
    const schema = '{"const": ["1", 2, "3", [4], {"a": 5}, "aGk=", "2024-01-02"]}';
    expect(messagesOf('a.yaml', text, { schema })).toEqual([]);
  });
});

describe.each(['a.json', 'a.yaml', 'a.toml'])('integers above 2^53 in %s:', (key) => {
  const [low, high] = ['1234567890123456789', '1234567890123456790'];
  const check = (rules: string, value: string): string[] => {
    const text = key === 'a.toml' ? `a = ${value}` : `{"a": ${value}}`;
    const [json, yaml] = [`{"properties": {"a": {${rules}}}}`, `properties: {a: {${rules}}}`].map((schema) => {
      expect(compileSchema(schema, { isNew: true }).kind).toBe('compiled');
      return messagesOf(key, text, { schema }).map((message) => message.replace(/^\w+: /, ''));
    });
    expect(yaml).toEqual(json);
    return json ?? [];
  };

  test.each([
    [
      '"uniqueItems": true',
      `[${low}, ${high}]`,
      `[${low}, ${low}]`,
      '/a/1 repeats item 0, but the items must be unique',
    ],
    [`"enum": [${low}]`, low, high, `/a must be ${low}`],
    [`"const": [-${low}]`, `[-${low}]`, `[-${high}]`, `/a must be [-${low}]`],
    [`"not": {"const": ${low}}`, high, low, `/a must not be ${low}`],
    [`"type": "integer", "maximum": ${low}`, low, high, `/a must be at most ${low}`],
    [`"type": "number", "minimum": ${high}`, high, low, `/a must be at least ${high}`],
    [`"exclusiveMaximum": ${high}`, low, high, `/a must be less than ${high}`],
    [
      '"exclusiveMinimum": 9007199254740992',
      '9007199254740993',
      '9007199254740992',
      '/a must be greater than 9007199254740992',
    ],
    ['"multipleOf": 10', high, low, '/a must be a multiple of 10'],
    [`"multipleOf": ${low}`, '2469135780246913578', high, `/a must be a multiple of ${low}`],
    ['"const": 1e18', '1000000000000000000', '1000000000000000001', '/a must be 1000000000000000000'],
    ['"maximum": 1e30', '1e30', '1.1e30', '/a must be at most 1e+30'],
    [`"type": "string", "maxLength": ${low}`, '"x"', low, '/a must be a string'],
  ])('{%s} accepts %s and refuses %s', (...[rules, valid, invalid, message]) => {
    expect([check(rules, valid), check(rules, invalid)]).toEqual([[], [message]]);
  });
});

test('the meta-schema of draft 04 tells large integers in an enum apart', () => {
  const kindOf = (last: number): string =>
    compileSchema(
      `$schema: http://json-schema.org/draft-04/schema#\nenum: [9007199254740992, 900719925474099${last}]`,
      { isNew: true },
    ).kind;
  expect([kindOf(3), kindOf(2)]).toEqual(['compiled', 'refused']);
});

describe('a syntax error', () => {
  test.each<[key: string, text: string, place: string, reason: string]>([
    ['a.json', '{\n"a": 1,\n}', '3: the value is not valid JSON in column 1', 'Quoted object key expected'],
    ['a.json', '\uFEFF{\r\n"a": hunter2}', '2: the value is not valid JSON in column 6', 'Object value expected'],
    ['a.json', '{"a": "hunter2\n\n', '1: the value is not valid JSON in column 15', 'Invalid character'],
    ['a.json', '{\n"a": 1\n\n', '2: the value is not valid JSON in column 7', 'Quoted object key or end of object'],
    ['a.yaml', 'a:\r\n\tb: hunter2', '2: the value is not valid YAML in column 1', 'Tabs are not allowed'],
    ['a.yaml', 'a: 1\rb: @hunter2', '2: the value is not valid YAML in column 4', 'Plain value cannot start'],
    ['a.toml', 'a = 1\nb = hunter2', '2: the value is not valid TOML in column 5', 'invalid value'],
  ])("in %s %j has the parser's place and reason, and for a secret only the place", (...[key, text, place, reason]) => {
    expect(messagesOf(key, text)).toEqual([expect.stringContaining(`${place}: ${reason}`)]);
    expect(messagesOf(key, text, { secret: true })).toEqual([place]);
  });

  test('does not quote a value that begins with *, which may be a password that no schema marks as secret', () => {
    expect(messagesOf('a.yaml', 'a: *!hunter2')).toEqual([
      '1: the value has an alias without an anchor: put quotes around a value that begins with *',
    ]);
  });

  test('in a schema has its line and column', () => {
    expect(compileSchema('{"type": "string",\n}', { isNew: true })).toMatchObject({
      problem: expect.stringContaining('line 2: the schema is not valid JSON in column 1: Quoted object key expected'),
    });
  });
});
