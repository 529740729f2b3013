import {
  fixedStagesOf,
  fixesStages,
  namesakeKeys,
  stageText,
  stagingConflict,
  type Protection,
  type Stage,
  type Staging,
} from '@skerry/delivery-records';
import { DeliveryError } from '../../errors.ts';
import type { PlanRule } from '../../plan-types.ts';
import { coverText } from '../../rules.ts';
import { listText } from '../records/reasons.ts';
import type { Gaps, Outsider } from './gaps.ts';

/* The stages and the bake time that protections fix (I31). The nodes enforce them, but only when a rollout starts or is promoted. */

type Fixing = PlanRule & { readonly rule: Protection };

/** The protections that fix stages or a bake time, those with the most stages first. */
function fixingIn(rules: readonly PlanRule[]): Fixing[] {
  const countOf = ({ rule }: Fixing): number => rule.stages?.length ?? 0;
  return rules.filter((one): one is Fixing => fixesStages(one.rule)).sort((a, b) => countOf(b) - countOf(a));
}

/** The least that satisfies all these rules, if anything does. It has no stages, or the bake time 0, if no rule fixes that setting. */
export function requiredStaging(rules: readonly PlanRule[]): Staging {
  const fixing = fixingIn(rules);
  return {
    stages: fixing[0] === undefined ? [] : fixedStagesOf(fixing[0].rule),
    bakeMs: Math.max(0, ...fixing.map(({ rule }) => rule.minBakeMs ?? 0)),
  };
}

/** Refuses settings that conflict with a protection. `remedy` completes the error's text. */
export function requireFixedStages(rules: readonly PlanRule[], staging: Staging, remedy: string): void {
  const fixing = fixingIn(rules);
  const [longest] = fixing;
  if (longest === undefined) return;
  const stages = fixedStagesOf(longest.rule);
  const other = fixing.find(({ rule }) => stagingConflict(rule, { stages, bakeMs: Infinity }) !== null);
  if (other !== undefined) {
    const described = (one: Fixing): string => `${coverText(one)} with the stages ${listOf(fixedStagesOf(one.rule))}`;
    throw new DeliveryError(
      'PROTECTED',
      `${described(longest)}, and ${described(other)}. No rollout can begin with both, so change one of the rules, or pass --bypass REASON`,
    );
  }
  for (const one of fixing) {
    const conflict = stagingConflict(one.rule, staging);
    if (conflict !== null)
      throw new DeliveryError('PROTECTED', `${coverText(one)}, so a rollout needs ${conflict}. ${remedy}`);
  }
}

/** A key that no stage can test would reach all its instances at once, so `untested: warn` does not accept it under fixed stages. */
export function requireStagesReach(rules: readonly PlanRule[], gaps: Gaps): void {
  for (const { rule, keys } of fixingIn(rules)) {
    const untested = keys.filter((key) => gaps.keys.includes(key));
    if (untested.length > 0)
      throw new DeliveryError(
        'PROTECTED',
        `${coverText({ rule, keys: untested })}, which fixes the stages, but no stage can select an instance that would run the change. Apply it under the prefix of those instances, pass --include-unhealthy if they are unhealthy, or pass --bypass REASON`,
      );
  }
}

/** No stage can select an instance of an outer or an inner prefix, so all those that read a key would get it at the promotion. */
export function requireNoNestedReaders(
  rules: readonly PlanRule[],
  prefix: string,
  outsiders: readonly Outsider[],
): void {
  const nested = outsiders.filter((one) => one.prefix.startsWith(prefix) || prefix.startsWith(one.prefix));
  const reads = ({ report }: Outsider, key: string): boolean => namesakeKeys(report.reads, key).length > 0;
  for (const { rule, keys } of fixingIn(rules)) {
    const read = keys.filter((key) => nested.some((one) => reads(one, key)));
    if (read.length === 0) continue;
    const readers = nested.filter((one) => read.some((key) => reads(one, key)));
    const names = listText(readers.map((one) => `${one.report.name} (under ${one.prefix})`));
    throw new DeliveryError(
      'PROTECTED',
      `${coverText({ rule, keys: read })}, which fixes the stages, but a rollout of ${prefix} cannot select these instances, which read the change: ${names}. Register all its instances under one prefix and apply it there, or pass --bypass REASON`,
    );
  }
}

function listOf(stages: readonly Stage[]): string {
  return stages.map(stageText).join(',');
}
