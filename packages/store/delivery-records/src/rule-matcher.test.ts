import fc from 'fast-check';
import { expect, it } from 'vitest';
import { inInterval, prefixInterval } from '@skerry/api';
import { changeRuleOf, changeRuleProblem, isInForce, type ChangeRuleInput } from './change-rules.ts';
import { RuleMatcher } from './rule-matcher.ts';

function matcherOf(keys: readonly string[], except: readonly string[] = []): RuleMatcher {
  return new RuleMatcher([changeRuleOf({ kind: 'protection', name: 'a', keys, except })]);
}

it.each([
  ['', true],
  ['pro', true],
  ['prod/shop/', true],
  ['prod/shop/switch.json', true],
  ['prod/shop/tmp/', false],
  ['prod0', false],
  ['shop/a/', true],
  ['shop/a/b/', false],
  ['single', true],
  ['single/', false],
  ['skerry/lock/', false],
])('the prefix %j can contain a covered key: %s', (prefix, expected) => {
  const matcher = matcherOf(['prod/**', 'shop/*/app', 'single', 'skerry/**'], ['prod/*/switch.json', 'prod/*/tmp/**']);
  expect(matcher.overlapping(prefixInterval(prefix))).toHaveLength(Number(expected));
});

it('a range that contains a covered key overlaps its rule', () => {
  const textOf = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 4 });
  const [patterns, key] = [fc.array(textOf('a', '/', '*', '**'), { maxLength: 2 }), textOf('a', 'b', '/', '0')];
  const interval = fc.oneof(key.map(prefixInterval), fc.record({ key, end: key }));
  fc.assert(
    fc.property(fc.tuple(patterns, patterns), interval, fc.array(key, { minLength: 30 }), (rule, range, keys) => {
      const matcher = matcherOf(...rule);
      const inside = [...keys, ...keys.map((one) => range.key + one)].filter((one) => inInterval(one, range));
      const hasCovered = inside.some((one) => matcher.covering(one).length > 0);
      expect(matcher.overlapping(range).length).toBeGreaterThanOrEqual(Number(hasCovered));
    }),
    { numRuns: 500 },
  );
});

it('a freeze is in force from its beginning until just before its end', () => {
  const freeze = changeRuleOf({ kind: 'freeze', name: 'a', keys: ['a'], fromMs: 10, untilMs: 20 });
  expect([9, 10, 19, 20].map((nowMs) => isInForce(freeze, nowMs))).toEqual([false, true, true, false]);
});

it.each<[object, string]>([
  [{ name: 'a/b' }, 'name'],
  [{ kind: 'thaw' }, 'kind'],
  [{ keys: [] }, 'at least one'],
  [{ keys: 'prod/**' }, 'list'],
  [{ except: [''] }, 'is empty'],
  [{ message: 'x'.repeat(513) }, '512 bytes'],
  [{ untilMs: undefined }, 'untilMs'],
  [{ untilMs: 2 ** 53 - 1 }, 'untilMs'],
  [{ fromMs: 20 }, 'end after'],
  [{ kind: 'protection', minRolloutMs: -1 }, 'minRolloutMs'],
  [{ kind: 'protection', minBakeMs: '1m' }, 'minBakeMs'],
  [{ kind: 'protection', stages: '1,25%' }, 'list of strings'],
  [{ kind: 'protection', stages: null }, 'list of strings'],
  [{ kind: 'protection', stages: [1] }, 'list of strings'],
  [{ kind: 'protection', stages: ['0'] }, 'positive count'],
  [{ kind: 'protection', stages: ['50%', '25%'] }, 'larger than the one before'],
])('a rule with %j is invalid', (fields, problem) => {
  const rule = { kind: 'freeze', name: 'a', keys: ['a'], untilMs: 20, ...fields } as ChangeRuleInput;
  expect(changeRuleProblem(rule)).toContain(problem);
});
