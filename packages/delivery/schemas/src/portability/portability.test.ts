import type { PlainFormat } from '@skerry/protocol';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseValue } from '../parsing/parse.ts';
import { yamlTokens } from '../parsing/yaml-tokens.ts';
import { formatOfContent, portabilityWarnings, warningsMax } from './index.ts';

/** The warnings of a valid value, each after its line. */
function warningsOf(format: PlainFormat, text: string): string[] {
  parseValue(Buffer.from(text), format);
  return portabilityWarnings(Buffer.from(text), format).map(({ line, message }) => `${line}: ${message}`);
}

test.each([
  ['0644', '420', '644', ', or 420 or 644 without them'],
  ['-010', '-8', '-10', ', or -8 or -10 without them'],
  ['0648', 'a string', '648', ', or 648 without them'],
  ['NO', 'false', 'a string', ', or false without them'],
  ['on', 'true', 'a string', ', or true without them'],
  ['y', 'true', 'a string', ', or true without them'],
  ['22:22', '1342', 'a string', ', or 1342 without them'],
  ['1:30.5', '90.5', 'a string', ', or 90.5 without them'],
  ['1_000', '1000', 'a string', ', or 1000 without them'],
  ['0b11', '3', 'a string', ', or 3 without them'],
  ['-0x1F', '-31', 'a string', ', or -31 without them'],
  ['0o17', 'a string', '15', ', or 15 without them'],
  ['1e3', 'a string', '1000', ', or 1000 without them'],
  ['1e-9', 'a string', '1e-9', ', or 1.0e-9 without them'],
  ['123e4567', 'a string', 'Infinity', ''],
  ['2024-01-02', 'a timestamp', 'a string', ''],
  ['2024-01-02 03:04:05 +1', 'a timestamp', 'a string', ''],
])('YAML 1.1 reads %s as %s, and 1.2 as %s', (...[source, older, newer, other]) => {
  const warning = `2: YAML 1.1 reads ${source} as ${older}, and YAML 1.2 as ${newer}; write "${source}" in quotes${other}`;
  for (const form of ['a: @', '- @ # note', '{a: [&b @]}']) {
    expect(warningsOf('yaml', `---\r\n${form.replace('@', source)}\r\n`)).toEqual([warning]);
    expect(warningsOf('yaml', `%YAML 1.1\n---\n${form.replace('@', source)}`)).toEqual([]);
  }
  expect(
    warningsOf('yaml', `- "@"\n- '@'\n- !!str @\n- !Ref &a @\n- |-\n  @\n- x @ # @`.replaceAll('@', source)),
  ).toEqual([]);
  expect(portabilityWarnings(Buffer.from(source), 'yaml')[0]?.secretMessage).toMatch(
    /^YAML 1.1 and 1.2 parsers read an unquoted value \D+$/,
  );
});

test.each<[PlainFormat, string, string]>([
  [
    'json',
    '\uFEFF{}',
    '1: the value starts with a byte-order mark, which many JSON parsers refuse; save it as UTF-8 without',
  ],
  ['toml', '\uFEFFa = 1', '1: the value starts with a byte-order mark'],
  ['toml', 'a = 1\nb = {\n  c = 1,\n  d = 2\n}', '2: a newline or comment in an inline table needs TOML 1.1'],
  ['toml', 'a = [{b = 1 # note\n}]', '1: a newline or comment in an inline table'],
  [
    'toml',
    'a = {b = 1, }',
    '1: a trailing comma in an inline table needs TOML 1.1, so parsers of TOML 1.0 refuse it; remove it',
  ],
  ['toml', 'a = """\n\\e"""', '2: the escape \\e needs TOML 1.1, so parsers of TOML 1.0 refuse it; write \\u001B'],
  ['toml', '["\\x41"]', '1: the escape \\xHH'],
  ['toml', 'a = 07:32', '1: a time without seconds'],
  ['toml', 'a = [1979-05-27 07:32-07:00]', '1: a time without seconds'],
  ['yaml', 'a: 1\nNO: Norway', '2: YAML 1.1 reads the key NO as false, and YAML 1.2 as a string; write "NO" in quotes'],
  ['yaml', 'on: push', '1: YAML 1.1 reads the key on as true'],
  ['yaml', 'a: !!int 0644', '1: YAML 1.1 reads 0644 as 420'],
  ['yaml', 'a: 2026-02-30', '1: YAML 1.1 reads 2026-02-30 as a timestamp, but it does not exist'],
  ['yaml', 'a: =', '1: PyYAML refuses ='],
  ['yaml', 'a: -.5', '1: PyYAML and js-yaml read -.5 as a string'],
  ['yaml', 'a: 0X1F', "1: Go's parsers read 0X1F as a number"],
  ['yaml', 'a: 1\rb:\t2\rc:\t3', '2: PyYAML refuses a tab'],
  ['yaml', 'a: &x 1\nb: &x 2', '2: PyYAML refuses an anchor that is defined twice'],
  ['yaml', 'a: &x.y 1', '1: Go and Python refuse this name of an anchor'],
  ['yaml', 'a: [http://x/?y]', '1: between brackets'],
  ['yaml', 'a: [b:]', '1: Go reads this colon'],
  ['yaml', 'a: {b:, c: 1}', '1: Go reads this colon'],
  ['yaml', '{"a"\n: 1}', '2: Go and Python refuse a colon'],
  ['yaml', 'a: !!int "0644"', '1: YAML 1.1 reads an integer with a leading zero'],
  ['yaml', 'a: "\\/"', "1: Go's parsers refuse the escape \\/"],
  ['yaml', 'a: "\\ud83d\\ude00"', "1: Go's parsers refuse escaped surrogate pairs"],
  ['yaml', 'a: "x\u0085y"', '1: YAML 1.1 reads U+0085 as a line break'],
  ['yaml', 'a: |\n \tx', "2: Go's parsers refuse a block of text that starts with a tab"],
  ['yaml', '%YAML 1.2\n---\na: 1', "1: Go's parsers refuse every directive except"],
  ['yaml', 'a: 1\n...\nb: 2', '3: Go and Python refuse a document that follows'],
  ['yaml', 'db:\n  port:\u00a01', '2: the line has a no-break space (U+00A0) after a colon'],
])('%s %j is valid, with the warning "%s"', (format, text, warning) => {
  expect(warningsOf(format, text)).toEqual([expect.stringContaining(warning)]);
});

test.each<[PlainFormat, string]>([
  ['yaml', '\uFEFF[0, 07, 0x1F, 1.10, 1.0e+3, .5, .inf, ~, true, False, 80:80, 0:22, 1.2.3, 10.0.0.1, none, oN, 1s]'],
  ['yaml', 'on:\n  push:\njobs: {}'],
  ['yaml', '{x: 1, y: 2, n: 3}'],
  ['yaml', 'a: &a {b: 1}\nc:\n  <<: *a\n  url: http://x/?y # \t\n  d: "\t\\\\/"\n...\n---\n- &a 1\n'],
  ['toml', 'a = {b = [\n1,\n], c = """\n"""}\nd = \'\\e\' # {\ne = "\\\\e"\nf = [07:32:00, 1979-05-27T07:32:00-07:00]'],
  ['json', '{"a": "\uFEFF", "b": 1e3}'],
  ['text', '\uFEFFNO'],
])('%s %j has no warning', (format, text) => {
  expect(warningsOf(format, text)).toEqual([]);
});

test('the number of portability warnings for one value is limited, and the last warning says that more follow', () => {
  const warnings = warningsOf('yaml', '- no\n'.repeat(100));
  expect(warnings.slice(warningsMax)).toEqual([expect.stringMatching(/^21: more warnings follow/)]);
});

test.each([
  ['\uFEFF{}', 'json'],
  ['# note\nmode: 0644', 'yaml'],
  ['[a]\nb = 07:32', 'toml'],
  ['AT=07:32\nNAME=x', null],
  ['NO', null],
])('the content %j has the format %s', (text, format) => {
  expect(formatOfContent(Buffer.from(text))).toBe(format);
});

test('the portability check handles arbitrary text, and its YAML tokens concatenate to the input', () => {
  const parts = fc.constantFrom(
    ...'{ } [ ] , : " \' """ \\ - ? # | = no &a *a !x --- ... %YAML'.split(' '),
    ' ',
    ': ',
    '\n',
    '\n  ',
    '\t',
  );
  const property = fc.property(fc.array(parts, { maxLength: 14, size: 'max' }), (each) => {
    const text = each.join('');
    expect(Array.from(yamlTokens(text), ({ source }) => source).join('')).toBe(text);
    for (const format of ['yaml', 'toml'] as const)
      for (const { line } of portabilityWarnings(Buffer.from(text), format))
        expect(line).toBeLessThanOrEqual(text.split('\n').length);
  });
  fc.assert(property, { numRuns: 300 });
});
