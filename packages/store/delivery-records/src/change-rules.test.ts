import { expect, test } from 'vitest';
import { changeRuleKey, changeRuleProblem, decodeChangeRule, encodeChangeRule } from './change-rules.ts';

const freeze = { kind: 'freeze', name: 'holidays', keys: ['**'], untilMs: 1_829_638_800 } as const;

test('a new freeze cannot end at a time in seconds', () => {
  expect(changeRuleProblem(freeze)).toContain('multiply');
  expect(changeRuleProblem({ ...freeze, untilMs: 1_000 * freeze.untilMs })).toBeNull();
});

test.each([
  [{ fromMs: 1_829_638_800, untilMs: 1_829_725_200_000 }, /^fromMs.*seconds/],
  [{ fromMs: 202_712_240_900, untilMs: 1_829_725_200_000 }, /^fromMs.*date/],
  [{ untilMs: 202_712_240_900 }, /^untilMs.*date/],
  [{ untilMs: 20_271_224_090_000 }, /^untilMs.*date/],
])('a new freeze cannot have the times %j', (times, problem) => {
  expect(changeRuleProblem({ ...freeze, ...times })).toMatch(problem);
});

test('such a freeze is still read if an earlier release has stored it', () => {
  expect(decodeChangeRule(changeRuleKey(freeze), encodeChangeRule(freeze))).toMatchObject(freeze);
});
