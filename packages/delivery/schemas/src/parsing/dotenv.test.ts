import fc from 'fast-check';
import { expect, test } from 'vitest';
import { portabilityWarnings } from '../portability/index.ts';
import { ParseError } from './document.ts';
import { parseValue } from './parse.ts';

function variablesOf(text: string | Uint8Array): unknown {
  return parseValue(Buffer.from(text), 'dotenv')[0]?.value;
}

/** The line and the text of the error, as it is shown for a secret. */
function errorOf(text: string | Uint8Array): string | null {
  try {
    variablesOf(text);
    return null;
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    return `${error.line}: ${error.explained(true)}`;
  }
}

function warningsOf(text: string): string[] {
  return portabilityWarnings(Buffer.from(text), 'dotenv').map(({ line, message }) => `${line}: ${message}`);
}

test.each<[written: string, value: string, warning: string | null]>([
  ['', '', null],
  ['two words', 'two words', null],
  ['grüße 🌍', 'grüße 🌍', null],
  ['a=b==', 'a=b==', null],
  ['{"a":"b"}', '{"a":"b"}', null],
  ['5$', '5$', null],
  ['""', '', null],
  ['" a # b "', ' a # b ', null],
  [String.raw`"a\nb"`, 'a\nb', null],
  [String.raw`'a\nb $HOME "c"'`, String.raw`a\nb $HOME "c"`, null],
  ['5 # seconds', '5 # seconds', 'start a comment'],
  ['#fff', '#fff', 'start a comment'],
  [' a ', ' a ', 'remove the spaces'],
  ['$HOME/${USER}', '$HOME/${USER}', 'expands nothing'],
  ['"$(id)"', '$(id)', 'expands nothing'],
  ['`id`', '`id`', 'expands nothing'],
  [String.raw`a\nb`, 'a\nb', 'as a newline'],
  [String.raw`a\\nb`, 'a\\\nb', 'as a newline'],
  ['a\r\\nb', 'a\r\nb', 'as a newline'],
  [String.raw`C:\temp`, String.raw`C:\temp`, 'unquoted backslash'],
  [String.raw`"a\t\"b"`, String.raw`a\t\"b`, 'knows only'],
  ['"a" # b', '"a" # b', 'keeps the quotes'],
  ['"a" ', '"a" ', 'keeps the quotes'],
  ['"', '"', 'keeps the quotes'],
  [`"a'`, `"a'`, 'keeps the quotes'],
  ['"a" "b"', 'a" "b', 'second double quote'],
  ["'it's'", "it's", 'second single quote'],
])('A=%j is read as %j, and the warning says: %s', (written, value, warning) => {
  for (const newline of ['\n', '\r\n']) {
    const text = `# note${newline}A=${written}${newline}`;
    expect(variablesOf(text)).toEqual({ A: value });
    expect(warningsOf(text)).toEqual(warning === null ? [] : [expect.stringMatching(`^2: .*${warning}`)]);
  }
});

test('a byte-order mark, comments, empty lines, indentation and "export" are not part of any variable', () => {
  const text = '\uFEFFA=1\r\n\r\n \t\n  # B=2\n\texport  C=3\r\r\nexport=4\n__proto__=5\ndb.pool-size=6';
  expect(JSON.stringify(variablesOf(text))).toBe('{"A":"1","C":"3","export":"4","__proto__":"5","db.pool-size":"6"}');
  expect(warningsOf(text)).toEqual([
    expect.stringMatching(/^1: .*byte-order mark, which many dotenv parsers/),
    expect.stringMatching(/^8: shells and systemd drop/),
  ]);
  expect(variablesOf('')).toEqual({});
});

test.each<[string, string | Uint8Array, RegExp]>([
  ['a line without "="', 'A=1\nhunter2\n', /^2: .*NAME=VALUE/],
  ['an export without a value', 'export hunter2\n', /^1: .*NAME=VALUE/],
  ['spaces around "="', 'A = hunter2\n', /^1: .*NAME=VALUE/],
  ['YAML', 'A: hunter2\n', /^1: .*NAME=VALUE/],
  ['an empty name', '=hunter2\n', /^1: .*NAME=VALUE/],
  ['a comment of INI', '; hunter2\n', /^1: .*NAME=VALUE/],
  ['a value on two lines', 'A="a\nhunter2"\n', /^2: .*NAME=VALUE/],
  ['a second byte-order mark', 'A=1\n\uFEFFB=hunter2\n', /^2: .*NAME=VALUE/],
  ['a merge conflict', '<<<<<<< HEAD\nA=hunter2\n', /^1: .*NAME=VALUE/],
  ['carriage returns as newlines', '# note\rA=hunter2\r', /^1: .*carriage return only/],
  ['a NUL byte', 'A=1\nB=hunter2\0\n', /^2: .*NUL byte/],
  ['Latin-1', Buffer.from('A=1\nB=hunter2é\n', 'latin1'), /^2: is not UTF-8/],
  ['UTF-16', Buffer.from('\uFEFFA=hunter2\n', 'utf16le'), /^1: is not UTF-8/],
  ['UTF-16 without a byte-order mark', Buffer.from('A=hunter2\n', 'utf16le'), /^1: .*save the file as UTF-8/],
  ['a name twice', 'hunter2=1\nB=2\nexport hunter2=1\n', /^3: sets a variable that line 1 has already set/],
])('a file with %s is refused, and the error quotes nothing', (_, text, error) => {
  expect(errorOf(text)).toMatch(error);
  expect(errorOf(text)).not.toContain('hunter2');
});

test('a file that does not parse gets a warning at the line of its error', () => {
  expect(warningsOf('A=1\n\nB = 2\n')).toEqual([expect.stringMatching(/^3: the agent's --env-from would refuse/)]);
});

test('the limits of an environment count bytes', () => {
  const largest = `A=${'é'.repeat(65_534)}x`;
  expect([Buffer.byteLength(largest), errorOf(largest)]).toEqual([131_071, null]);
  expect(errorOf(`${largest}x`)).toMatch(/^1: has a variable of 128 KiB or more/);
  const many = Array.from({ length: 11 }, (_, index) => `A${index}=${'x'.repeat(100_000)}\n`);
  expect([errorOf(many.slice(1).join('')), errorOf(many.join(''))]).toEqual([
    null,
    expect.stringMatching(/^11: has more than 1 MiB/),
  ]);
});

test('any value on one line is literal in single quotes', () => {
  const unit = fc.oneof(
    fc.constantFrom(...'\'"\\n#$ =\t\u2028'.split('')),
    fc.string({ unit: 'grapheme', maxLength: 1 }),
  );
  fc.assert(
    fc.property(fc.string({ unit }), (value) => {
      expect(variablesOf(`A='${value}'\r\n`)).toEqual({ A: value });
    }),
  );
});
