import fc from 'fast-check';
import { expect, test } from 'vitest';
import { compileGoPattern, PatternError, StepBudget } from './go-pattern.ts';

const matches = (pattern: string, text: string): boolean => compileGoPattern(pattern, new StepBudget())(text);

test.each([
  ['^(data|stringData)$', 'stringData', 'metadata'],
  ['(?i)password', 'dbPASSWORD', 'passwd'],
  ['a(?i)b|c', 'C', 'Ab'],
  ['(?i:a)b', 'Ab', 'AB'],
  ['(?i)a(?-i)b', 'Ab', 'AB'],
  ['\\A(?P<name>[[:upper:]_]+)\\z', 'DB_KEY', 'DB_KEY\n'],
  ['(?m)^b$', 'a\nb\nc', 'ab'],
  ['(?s)a.b', 'a\nb', 'ab'],
  ['^[]\\w-]+$', ']a-', 'a.'],
  ['^\\pL\\x{1F600}\\x41\\-$', 'é😀A-', '1😀A-'],
  ['a{,2}', 'a{,2}', 'aa'],
])('%s has the meaning that it has in Go', (pattern, matching, other) => {
  expect([matches(pattern, matching), matches(pattern, other)]).toEqual([true, false]);
});

test.each(['(?=a)', '(a)\\1', '*a', 'a**', '(a', 'a)', '[a', '[b-a]', 'a{1001}', 'a{2,1}', '\\', '\\Qa\\E', '[[:x:]]'])(
  '%s is not evaluated',
  (pattern) => {
    expect(() => matches(pattern, 'a')).toThrow(PatternError);
  },
);

test('the syntax that Go and JavaScript share gives the results of RegExp', () => {
  const { pattern } = fc.letrec<{ pattern: string }>((tie) => ({
    pattern: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom('a', 'b', '.', '[^a]', '[a-c]', '\\W', '^', '$', '\\b', ''),
      fc.tuple(tie('pattern'), fc.constantFrom('', '|'), tie('pattern')).map((parts) => parts.join('')),
      fc
        .tuple(tie('pattern'), fc.constantFrom('', '*', '+?', '?', '{2}', '{1,2}', '{2,}'))
        .map(([inner, repeat]) => `(${inner})${repeat}`),
    ),
  }));
  const texts = fc.string({ unit: fc.constantFrom('a', 'b', ' '), maxLength: 6 });
  fc.assert(
    fc.property(pattern, texts, (source, text) => {
      expect(matches(source, text)).toBe(new RegExp(source).test(text));
    }),
    { numRuns: 1_000 },
  );
});
