import { utf8Encode } from '@skerry/base';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { changeRuleOf, type Freeze, type Protection } from './change-rules.ts';
import { KeyPatterns } from './key-patterns.ts';
import { someKeyMatches } from './pattern-sets.ts';
import { patternWarnings } from './pattern-warnings.ts';
import { decodeRuleLogEntry, encodeRuleLogEntry } from './rule-log.ts';
import { safeguardText } from './safeguard-text.ts';
import { safeguardWarnings, schemaWarnings, weakeningsOf } from './weakenings.ts';

const nowMs = 100_000;
const freeze = (fields: Partial<Freeze>) =>
  changeRuleOf({ kind: 'freeze', name: 'f', keys: ['a/**'], untilMs: 200_000, ...fields });
const protection = (fields: Partial<Protection>) =>
  changeRuleOf({ kind: 'protection', name: 'p', keys: ['a/**'], ...fields });
const expected = (text: string | null): unknown[] => (text === null ? [] : [expect.stringContaining(text)]);

test.each<[Partial<Freeze>, Partial<Freeze>, string | null]>([
  [
    {},
    { fromMs: 300_000, untilMs: 400_000 },
    'ends the freeze f on a/**, which was in force until 1970-01-01T00:03:20Z',
  ],
  [{}, { fromMs: 150_000, untilMs: 400_000 }, 'ends the freeze'],
  [{}, { untilMs: 50_000 }, 'ends the freeze'],
  [{}, { untilMs: 150_000 }, 'now ends at 1970-01-01T00:02:30Z instead of'],
  [{ fromMs: 120_000 }, { fromMs: 150_000 }, 'now begins at'],
  [{ fromMs: 150_000 }, { untilMs: 120_000 }, 'cancels the freeze'],
  [{ fromMs: 10_000 }, { fromMs: 90_000, untilMs: 300_000, message: 'longer' }, null],
  [{ untilMs: 50_000 }, { keys: ['b'], fromMs: 300_000, untilMs: 400_000 }, null],
])('replacing the freeze %j with %j reports %j', (before, after, text) => {
  expect(weakeningsOf({ before: freeze(before), after: freeze(after) }, nowMs)).toEqual(expected(text));
});

test.each<[Partial<Protection>, Partial<Protection>, string | null]>([
  [{}, { keys: ['a/*'] }, "no longer covers all of 'a/**'"],
  [{ keys: ['a/**', 'b/**'] }, {}, "no longer covers 'b/**'"],
  [{ keys: ['a/*/x'] }, { except: ['a/b/*'] }, "now leaves out 'a/b/*'"],
  [{ minRolloutMs: 120_000 }, {}, 'rollout time drops from 2m to 0s'],
  [{ minBakeMs: 60_000 }, { minBakeMs: 1_000 }, 'bake time drops from 1m to 1s'],
  [{ stages: ['1', '25%'] }, { stages: ['1', '50%'] }, 'no longer has to begin with the stages 1,25%'],
  [{ stages: ['1'] }, {}, 'stages 1'],
  [{ stages: ['1'] }, { stages: ['1', '25%'], minBakeMs: 1 }, null],
  [{}, { keys: ['a/*', 'a/*/**'] }, null],
  [{ except: ['a/b/**'] }, { except: ['a/b/c', 'z'] }, null],
])('replacing the protection %j with %j reports %j', (before, after, text) => {
  expect(weakeningsOf({ before: protection(before), after: protection(after) }, nowMs)).toEqual(expected(text));
});

const schema = { name: 's', keys: ['a/**'], format: null, secret: false, schema: null };

test.each([
  [{ secret: true }, {}, 'no longer hidden'],
  [{ schema: 'type: object' }, {}, 'no longer checks a JSON Schema'],
  [{ schema: 'required: [a]' }, { schema: 'required: []' }, 'may accept values'],
  [{ format: 'sops' }, { format: 'text', secret: true }, 'no longer have to be encrypted'],
  [{}, { format: 'text' }, 'the format is text'],
  [{}, { keys: ['a/**.yaml'] }, 'no longer covers all'],
  [{}, { schema: 'timeoutMs: 1' }, 'no JSON Schema keyword'],
  [{}, { schema: '{"$ref": "#/a"}' }, null],
  [{}, { schema: 'anyOf: [true]' }, null],
  [{}, { schema: 'maxLength: 3' }, null],
  [{}, { schema: 'additionalProperties: false', secret: true }, null],
] as const)('replacing the schema %j with %j reports %j', (before, after, text) => {
  expect(schemaWarnings({ ...schema, ...before }, { ...schema, ...after })).toEqual(expected(text));
});

test('a freeze whose end is given in seconds is reported to have no effect', () => {
  expect(safeguardWarnings({ before: null, after: freeze({ untilMs: 200 }) }, nowMs)).toEqual(expected('in the past'));
});

test.each([
  [['prod/shop/**/*.yaml'], undefined, "add 'prod/shop/*.yaml'"],
  [['**/a.json'], [], "add 'a.json'"],
  [['a/**/b/**/c', 'a/b/**/c'], undefined, "add 'a/**/b/c'"],
  [['prod/**/*.yaml', 'prod/*.yaml'], undefined, null],
  [['prod/**.yaml', 'a**/b'], undefined, null],
  [['prod/'], undefined, "use 'prod/**'"],
  [['prod/*'], undefined, 'only one segment'],
  [['prod/*'], ['prod/a/b'], 'only one segment'],
  [['prod/*'], ['prod/a'], null],
])('the first of the patterns %j, among the paths %j, gets the warning %j', (patterns, paths, text) => {
  const own = patternWarnings(patterns, paths).filter((warning) => warning.startsWith(`'${patterns[0]}'`));
  expect(own).toEqual(expected(text));
});

test('the comparison of patterns agrees with trying all short keys', () => {
  const keys = [''];
  for (const key of keys) if (key.length < 5) keys.push(`${key}a`, `${key}/`, `${key}z`);
  const matching = (patterns: readonly string[]): ((key: string) => boolean) => {
    const trie = new KeyPatterns<true>();
    for (const pattern of patterns) trie.add(pattern, true);
    return (key) => trie.match(key).length > 0;
  };
  const pattern = fc.string({ unit: fc.constantFrom('a', '/', '*', '**'), minLength: 1, maxLength: 2 });
  const patterns = fc.array(pattern, { maxLength: 2 });
  fc.assert(
    fc.property(patterns, patterns, patterns, (first, second, outside) => {
      const [inFirst, inSecond, isOutside] = [matching(first), matching(second), matching(outside)];
      const exists = keys.some((key) => inFirst(key) && inSecond(key) && !isOutside(key));
      expect(someKeyMatches({ inside: [first, second], outside })).toBe(exists);
    }),
  );
});

test('an entry of the rule log with any field replaced is ignored or can be described', () => {
  const changes = [{ before: freeze({}), after: protection({ stages: ['1'] }) }];
  const entry = { author: 'ann', region: 'north', changes };
  expect(decodeRuleLogEntry(encodeRuleLogEntry(entry))).toEqual(entry);
  const fields = fc.constantFrom(
    'kind',
    'name',
    'keys',
    'except',
    'untilMs',
    'stages',
    'message',
    'before',
    'changes',
    '0',
  );
  fc.assert(
    fc.property(fields, fc.jsonValue({ maxDepth: 1 }), (field, other) => {
      const marked = JSON.stringify(entry, (name, value: unknown) => (name === field ? '@' : value));
      const text = marked.replaceAll('"@"', () => JSON.stringify(other));
      for (const change of decodeRuleLogEntry(utf8Encode(text))?.changes ?? []) {
        expect(weakeningsOf(change, nowMs)).toBeInstanceOf(Array);
        expect(safeguardText(change.after ?? change.before!)).toMatch(/^the /);
      }
    }),
  );
});
