import { expect, test } from 'vitest';
import { changeRuleKey, changeRuleProblem, decodeChangeRule, encodeChangeRule } from './change-rules.ts';

const freeze = { kind: 'freeze', name: 'holidays', keys: ['**'], untilMs: 1_829_638_800 } as const;

test('a new freeze cannot end at a time in seconds', () => {
  expect(changeRuleProblem(freeze)).toContain('multiply');
  expect(changeRuleProblem({ ...freeze, untilMs: 1_000 * freeze.untilMs })).toBeNull();
});

test('such a freeze is still read if an earlier release has stored it', () => {
  expect(decodeChangeRule(changeRuleKey(freeze), encodeChangeRule(freeze))).toMatchObject(freeze);
});
