import { expect, test } from 'vitest';
import { GoPatterns, PatternError } from './go-pattern.ts';

const matches = (pattern: string, text: string): boolean => new GoPatterns().matches(pattern, text);

test.each([
  ['^(data|stringData)$', 'stringData', 'metadata'],
  ['(?i)password', 'dbPASSWORD', 'passwd'],
  ['\\A(?P<name>[[:upper:]_]+)\\z', 'DB_KEY', 'DB_KEY\n'],
  ['^\\Qa.b\\E$', 'a.b', 'a-b'],
  ['^[a-f]{2,64}_[a-z]{1,256}(_key){1,2}$', 'ab_c_key', 'a_c_key'],
])('%s has the meaning that it has in Go', (pattern, matching, other) => {
  expect([matches(pattern, matching), matches(pattern, other)]).toEqual([true, false]);
});

test.each(['(?=a)', '(a)\\1', '(a', 'a{1001}'])('%s is refused, as in Go', (pattern) => {
  expect(() => matches(pattern, 'a')).toThrow(/error parsing regexp/);
  expect(() => matches(pattern, 'a')).toThrow(PatternError);
});

// The final parenthesis is a syntax error, which the compiler would report.
test.each([
  ['many repetitions', '.{0,1000}'.repeat(100)],
  ['a repeated group', `(${'.'.repeat(100)}){1000}`],
  ['nested groups', `((${'.'.repeat(100)}){30}){30}`],
  ['a group that an empty quotation divides from its count', `(${'.'.repeat(100)})\\Q\\E{1000}`],
  ['many classes', '\\pL'.repeat(1_000)],
])('a pattern with %s is refused before it is compiled', (_, pattern) => {
  expect(() => matches(`${pattern})`, '')).toThrow(/more than 5000000 steps/);
});

test('a repetition counts in full for every character of the text', () => {
  expect(matches('a{1}b', 'a'.repeat(10_000))).toBe(false);
  expect(() => matches('a{1000}b', 'a'.repeat(10_000))).toThrow(PatternError);
});

test('the texts of a file share one limit, and so do its patterns', () => {
  const run = (caseOf: (at: number) => [pattern: string, text: string]) => (): void => {
    const patterns = new GoPatterns();
    for (let at = 0; at < 1_000; at++) patterns.matches(...caseOf(at));
  };
  expect(run((at) => ['^(data|stringData)$', `key-${at}`])).not.toThrow();
  expect(run((at) => ['a{1000}', `key-${at}`])).toThrow(PatternError);
  expect(run((at) => [`^(data|stringData${at})$`, ''])).toThrow(PatternError);
});
