import fc from 'fast-check';
import { expect, it } from 'vitest';
import { KeyPatterns, patternProblem, prefixesOf } from './key-patterns.ts';

function matching(patterns: readonly string[], key: string): string[] {
  const all = new KeyPatterns<string>();
  for (const pattern of patterns) all.add(pattern, pattern);
  return [...all.match(key)].sort();
}

it.each([
  ['shop/*/app.yaml', 'shop/prod/app.yaml', true],
  ['shop/*/app.yaml', 'shop//app.yaml', true],
  ['shop/*/app.yaml', 'shop/../app.yaml', true],
  ['shop/*/app.yaml', 'shop/a/b/app.yaml', false],
  ['shop/**.json', 'shop/.hidden/a\nb.json', true],
  ['shop/**.json', 'shop/a.json5', false],
  ['a?[b]{c}.\\d', 'a?[b]{c}.\\d', true],
  ['a.c', 'abc', false],
  ['😀*', '😀x', true],
  ['**', 'skerry/other', true],
  ['**', 'skerry/lock/a@global/token', false],
  ['**', 'skerry/election/a', false],
  ['**', 'skerry/last-log/a', false],
  ['**', '\0skerry/delivery/apply/a/\0', false],
])('the pattern %j and the key %j match: %s', (pattern, key, isMatch) => {
  expect(matching([pattern], key)).toEqual(isMatch ? [pattern] : []);
});

it('many patterns match as their regular expressions do, and only under their prefixes', () => {
  const textOf = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 7 });
  const expression = (pattern: string) =>
    new RegExp(`^${pattern.replaceAll(/\*+/g, (stars) => (stars === '*' ? '[^/]*' : '.*'))}$`);
  fc.assert(
    fc.property(fc.uniqueArray(textOf('a', 'b', '/', '*')), textOf('a', 'b', '/'), (patterns, key) => {
      const expected = patterns.filter((pattern) => expression(pattern).test(key)).sort();
      expect(matching(patterns, key)).toEqual(expected);
      expect(prefixesOf(expected).filter((prefix) => key.startsWith(prefix))).toHaveLength(
        Math.min(1, expected.length),
      );
    }),
    { numRuns: 1_000 },
  );
});

it('matching finishes for a pattern that would make a regular expression backtrack for years', () => {
  const pattern = `${'**a'.repeat(8)}b`;
  expect(patternProblem(pattern)).toBeNull();
  expect(matching([pattern], 'a'.repeat(1_024))).toEqual([]);
  expect(patternProblem(`*${pattern}*`)).toContain('wildcards');
});
