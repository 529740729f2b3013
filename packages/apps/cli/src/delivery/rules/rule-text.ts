import { utcText } from '@skerry/delivery';
import { isInForce, type ChangeRule, type Freeze } from '@skerry/delivery-records';
import { durationText } from '../../output/duration.ts';

export function freezeState(freeze: Freeze, nowMs: number = Date.now()): 'scheduled' | 'active' | 'ended' {
  if (isInForce(freeze, nowMs)) return 'active';
  return nowMs < freeze.untilMs ? 'scheduled' : 'ended';
}

/** Says what a rule does. Its patterns and its message are not escaped. */
export function ruleText(rule: ChangeRule): string {
  const { kind, name, keys, except, message } = rule;
  const scope = keys.join(', ') + (except.length === 0 ? '' : ` except ${except.join(', ')}`);
  return `the ${kind} ${name} on ${scope}: ${effectText(rule)}${message === null ? '' : ` (${message})`}`;
}

function effectText(rule: ChangeRule): string {
  if (rule.kind === 'freeze')
    return `no changes ${rule.fromMs === null ? '' : `from ${utcText(rule.fromMs)} `}until ${utcText(rule.untilMs)}`;
  const { minRolloutMs, stages, minBakeMs } = rule;
  const lasting = minRolloutMs === 0 ? '' : ` of at least ${durationText(minRolloutMs)}`;
  const fixed = [
    ...(stages === undefined ? [] : [`begins with the stages ${stages.join(',')}`]),
    ...(minBakeMs === undefined ? [] : [`bakes for at least ${durationText(minBakeMs)}`]),
  ];
  return `changes need a rollout${lasting}${fixed.length === 0 ? '' : ` that ${fixed.join(' and ')}`}`;
}

/** The rule, and for a freeze also its state, and its times in UTC. */
export function ruleJson(rule: ChangeRule): object {
  if (rule.kind === 'protection') return rule;
  const from = rule.fromMs === null ? null : utcText(rule.fromMs);
  return { ...rule, state: freezeState(rule), from, until: utcText(rule.untilMs) };
}
