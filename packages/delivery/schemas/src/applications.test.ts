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

  test('a violation message mentions the rounding of fractions if rounding may have caused the violation', () => {
    expect(check('"uniqueItems": true', '[0.1, 0.10000000000000000001]')).toEqual([
      expect.stringContaining('must be unique; a number with a fraction is compared as a 64-bit float'),
    ]);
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

describe('the likely cause in an error message:', () => {
  const conflict = '\n<<<<<<< HEAD\na: 1\n=======\na: 2\n>>>>>>> main\n';

  test.each<[key: string, text: string, line: number, cause: string]>([
    ['a.json', '{\n"a": 1,\n}', 2, 'a trailing comma'],
    ['a.json', '[1,\r\n\r\n]', 1, 'a trailing comma'],
    ['a.json', '{},\n', 1, 'a trailing comma'],
    ['a.json', '{\n"a": "//", // hunter2\n"b": 1}', 2, 'a comment'],
    ['a.json', '/* hunter2 */ {}', 1, 'a comment'],
    ['a.json', '# hunter2\n{}', 1, 'a comment'],
    ['a.json', "{'a': 1}", 1, 'single quotes'],
    ['a.json', '{“a”: 1}', 1, 'typographic quotes'],
    ['a.json', '{"a": "hunter2”,\n"b": 1}', 1, 'typographic quotes'],
    ['a.json', '{"a":\u00a01}', 1, 'a no-break space (U+00A0)'],
    ['a.json', '\uFEFF\uFEFF{}', 1, 'a stray byte-order mark'],
    ['a.json', '{a: 1}', 1, 'a key has no quotes'],
    ['a.json', '{"a": True}', 1, 'true, false and null'],
    ['a.json', '{"a": NaN}', 1, 'no NaN'],
    ['a.json', '{"a": 0644}', 1, 'a leading zero'],
    ['a.json', '{"a": "C:\\data"}', 1, 'two backslashes'],
    ['a.json', '{"a": "x\ty"}', 1, 'a tab'],
    ['a.json', '{"a": "x\ny"}', 1, 'closing quote'],
    ['a.json', '{"a": 1}\n{"a": 2}', 2, 'a second value'],
    ['a.json', '{"a": {{ port }}}', 1, 'a template'],
    ['a.json', 'a: 1', 1, 'it looks like YAML; convert it'],
    ['a.json', '```json\n{}\n```', 1, 'a code fence'],
    ['a.json', 'version https://git-lfs.github.com/spec/v1\n', 1, 'git lfs pull'],
    [
      'shop/.env',
      '# note\nA=hunter2',
      1,
      "a .env file is checked as JSON, the default format; set the schema's format to dotenv",
    ],
    ['shop/.env.prod', 'A=hunter2', 1, 'a .env file is checked as JSON'],
    [
      'app.properties',
      'a.b: hunter2',
      1,
      "a .properties file is checked as JSON, the default format; set the schema's format to text",
    ],
    ['app.ini', '[db]\na=hunter2', 1, 'a .ini file is checked as JSON'],
    ['app.xml', '<a>hunter2</a>', 1, 'a .xml file is checked as JSON'],
    ['app.env', '', 1, 'a .env file is checked as JSON'],
    [
      'app',
      'a: hunter2',
      1,
      "it looks like YAML, but is checked as JSON, the default format; set the schema's format to yaml",
    ],
    ['app', 'export A=hunter2', 1, 'it looks like a .env, .properties or TOML file'],
    ['app.conf', '{"a": 1,}', 1, 'a trailing comma'],
    ['a.yaml', 'a: 1\nb:\u00a0hunter2\nc: 3', 2, 'a no-break space (U+00A0) after a colon'],
    ['a.yaml', 'a:\u00a01\r\nb: 2', 1, 'a no-break space (U+00A0) after a colon'],
    ['a.yaml', '"a":\u202f1\nb: 2', 1, 'a no-break space (U+202F) after a colon'],
    ['a.yaml', 'a:\n  - 1\n  -\u00a02', 3, 'after a dash'],
    ['a.yaml', 'a: 1\nb\uff1a2', 2, 'a full-width colon'],
    ['a.yaml', 'a:\n\tb: 1', 2, 'indented with a tab'],
    ['a.yaml', "l:\n  - t: 'a\n    b'\n", 2, 'indent its following lines'],
    ['a.yaml', 'a: "x\ny"\n', 1, 'indent its following lines'],
    ['a.yaml', 'a: [\n1,\n2\n]\n', 2, 'indent its following lines'],
    ['a.json', '{\n"a": 1\n"b": 2}', 2, 'a comma is missing'],
    ['a.json', '[{}\n  {}]', 1, 'a comma is missing'],
    ['a.json', '{"a": .5}', 1, 'a digit before'],
    ['a.json', '{"a": +5}', 1, 'a digit before'],
    ['a.yaml', 'a: 1\nb:2\nc: 3', 2, 'a colon has no space'],
    ['a.yaml', 'a: 1\nb=2', 2, '"=" after a key'],
    ['a.yaml', 'a: hunter2: x', 1, 'a colon and a space'],
    ['a.yaml', 'a: “x: y”', 1, 'typographic quotes'],
    ['a.yaml', 'a: @hunter2', 1, 'a reserved character'],
    ['a.yaml', 'a: *.example.com', 1, 'a reserved character'],
    ['a.yaml', 'a: {{ port }}', 1, 'a template'],
    ['a.yaml', 'a: "C:\\data"', 1, 'two backslashes'],
    ['a.toml', 'a = 1\nb =\u00a02', 2, 'a no-break space'],
    ['a.toml', 'a = 1\u00a0', 1, 'a no-break space'],
    ['a.toml', 'a = “hunter2”', 1, 'typographic quotes'],
    ['a.toml', 'a = hunter2', 1, 'a string has no quotes'],
    ['a.toml', '# note\ra = 1\r', 1, 'a carriage return only'],
    ['a.toml', 'a = True', 1, 'true and false'],
    ['a.toml', '; note\na = 1', 1, 'starts with #'],
    ['a.toml', 'a: 1', 1, 'a colon after a key'],
    ['a.toml', 'a = "C:\\data"', 1, 'two backslashes'],
    ...['a.json', 'a.yaml', 'a.toml'].map((key): [string, string, number, string] => [
      key,
      conflict,
      2,
      'a merge conflict',
    ]),
  ])('the refusal of %s %j names its line and cause, also for a secret', (...[key, text, line, cause]) => {
    const [message = ''] = messagesOf(key, text, { secret: true });
    expect(message).toContain(cause);
    expect(message).toMatch(new RegExp(`^${line}: (?!.*hunter2)`));
    expect(messagesOf(key, text)).toEqual([message]);
  });

  test.each([
    ['port:\u00a01', '1: the value must be an object; line 1 has a no-break space (U+00A0) after a colon'],
    ['db:\n  port:\u00a01', '1: /db must be an object; line 2 has a no-break space (U+00A0) after a colon'],
    ['db:\n\u00a0\u00a0port: 1', '1: /db must be an object; line 2 has a no-break space (U+00A0) in its indentation'],
    ['port: \u00a01', '1: /port must be an integer; line 1 has a no-break space (U+00A0) next to a key or value'],
    ['port: 1\u200b', '1: /port must be an integer; line 1 has an invisible character (U+200B)'],
    ['port: “1”', '1: /port must be an integer; line 1 has typographic quotes'],
    ['A=1\nB=2', '1: the value must be an object; it looks like a .env, .properties or TOML file'],
    ['port:1', '1: the value must be an object; line 1 has no space after its colon'],
    ['db:\n  port:1', '1: /db must be an object; line 2 has no space after its colon'],
  ])('the violation of the valid YAML %j names the cause', (text, message) => {
    const schema = '{type: object, properties: {port: {type: integer}, db: {type: object}}}';
    expect(messagesOf('a.yaml', text, { schema })).toEqual([expect.stringContaining(message)]);
  });

  test('a no-break space inside text, quotes or a comment is not named as the cause', () => {
    const text = 'port: x\ntitle: Note:\u00a010\u00a0km\nb: "\u00a0" # a:\u00a0b';
    expect(messagesOf('a.yaml', text, { schema: 'properties: {port: {type: integer}}' })).toEqual([
      '1: /port must be an integer',
    ]);
  });

  test('the error for a malformed schema names the cause too, such as a trailing comma', () => {
    expect(compileSchema('{"type": "string",\n}', { isNew: true })).toMatchObject({
      problem: expect.stringContaining('line 1: the schema is not valid JSON: it has a trailing comma'),
    });
  });
});
