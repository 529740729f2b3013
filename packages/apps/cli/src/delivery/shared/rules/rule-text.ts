import { isInForce, utcText, type ChangeRule, type Freeze } from '@skerry/delivery-records';

export function freezeState(freeze: Freeze, nowMs: number = Date.now()): 'scheduled' | 'active' | 'ended' {
  if (isInForce(freeze, nowMs)) return 'active';
  return nowMs < freeze.untilMs ? 'scheduled' : 'ended';
}

/** The rule, and for a freeze also its state, and its times in UTC. */
export function ruleJson(rule: ChangeRule): object {
  if (rule.kind !== 'freeze') return rule;
  const from = rule.fromMs === null ? null : utcText(rule.fromMs);
  return { ...rule, state: freezeState(rule), from, until: utcText(rule.untilMs) };
}
