import {
  fixesStages,
  readPromotionRemarks,
  readStaging,
  rolloutKeys,
  stagingConflict,
  type Protection,
} from '@skerry/delivery-records';
import { findNestedReaders } from './nested-instances.ts';
import type { RecordReader, Stored } from './record-reader.ts';
import { protectedBy, type Covered, type ErrorAnswer, type Objection } from './refusals.ts';

/*
 * Enforces the stages and the bake time that protections fix. The instances take the bake time from the start, and a controller begins a
 * stage only after the previous one has passed, so the records show how far a rollout has come. The node does not detect forged records.
 */

/** The write of a rollout's start or promotion. */
export interface RolloutEvent {
  readonly prefix: string;
  readonly id: string;
  readonly value: Uint8Array;
}

type StagedPromotion = RolloutEvent & { readonly start: Stored };

/** Refuses a start that conflicts with any protection of its keys. */
export async function startRefusal(
  { prefix, id, value }: RolloutEvent,
  protections: readonly Covered<Protection>[],
  reader: RecordReader,
): Promise<ErrorAnswer | null> {
  const fixing = protections.filter(({ rule }) => fixesStages(rule));
  const [first] = fixing;
  if (first === undefined) return null;
  const conflict = conflictRefusal(value, fixing, 'change its --stages or --bake, or the manifest');
  if (conflict !== null) return conflict;
  // Another candidate would otherwise inherit the stages that have passed.
  if ((await reader.get(rolloutKeys(prefix).stage(id, 1))) !== null)
    return protectedBy(first, {
      reason: 'stages',
      why: 'so a rollout cannot change once it has begun; start a new one',
    });
  const nested = await findNestedReaders(prefix, fixing, reader);
  return nested && protectedBy(nested.covered, { reason: 'stages', why: nested.why });
}

/** `remedy` completes the error's text. */
function conflictRefusal(
  start: Uint8Array | null,
  fixing: readonly Covered<Protection>[],
  remedy: string,
): ErrorAnswer | null {
  const staging = readStaging(start);
  for (const covered of fixing) {
    const conflict = staging === null ? 'valid stages and a bake time' : stagingConflict(covered.rule, staging);
    if (conflict !== null)
      return protectedBy(covered, { reason: 'stages', why: `so a rollout needs ${conflict}; ${remedy}` });
  }
  return null;
}

/** Refuses a promotion that would give a key to the instances without the stages that its protections fix. */
export async function skippedStageRefusal(
  promotion: StagedPromotion,
  protections: readonly Covered<Protection>[],
  reader: RecordReader,
): Promise<ErrorAnswer | null> {
  const { prefix, id, start, value } = promotion;
  const fixing = protections.filter(({ rule }) => fixesStages(rule));
  const [longest] = fixing.toSorted((a, b) => stageCountOf(b.rule) - stageCountOf(a.rule));
  if (longest === undefined) return null;
  const keys = rolloutKeys(prefix);
  const untestedKeys = new Set(readPromotionRemarks(value)?.untested);
  const untested = fixing.find(({ interval }) => untestedKeys.has(interval.key));
  const count = stageCountOf(longest.rule);
  // The rollout may be older than the rule, or may have been started with a bypass.
  const refusal =
    conflictRefusal(start.value, fixing, 'abort this rollout, and apply the change again') ??
    ((await hasPassed(promotion, count, reader)) ? null : protectedBy(longest, unpassed(count))) ??
    (untested === undefined ? null : protectedBy(untested, notBaked)) ??
    (await lateInstancesRefusal(prefix, fixing, reader));
  // A controller that has lost a race expects a failed condition, and the cleanup may have deleted the stages.
  return refusal === null || (await hasAny([keys.abort(id), keys.promotion(id)], reader)) ? null : refusal;
}

/** Instances may have registered under a nested prefix since the start. */
async function lateInstancesRefusal(
  prefix: string,
  fixing: readonly Covered<Protection>[],
  reader: RecordReader,
): Promise<ErrorAnswer | null> {
  const nested = await findNestedReaders(prefix, fixing, reader);
  return nested && protectedBy(nested.covered, { reason: 'skipped-stage', why: nested.why });
}

/** A minimum bake time without stages would mean nothing if a promotion could skip the first stage. */
function stageCountOf({ stages }: Protection): number {
  return stages?.length ?? 1;
}

async function hasPassed(
  { prefix, id, start, value }: StagedPromotion,
  count: number,
  reader: RecordReader,
): Promise<boolean> {
  const keys = rolloutKeys(prefix);
  const isLast = count >= (readStaging(start.value)?.stages.length ?? 0);
  // No record marks the end of the last stage, unless the rollout is held. A controller that is not forced has waited for it.
  const isJudged = isLast && readPromotionRemarks(value)?.forced === false;
  return hasAny([keys.stage(id, isJudged ? count : count + 1), keys.held(id)], reader);
}

async function hasAny(keys: readonly string[], reader: RecordReader): Promise<boolean> {
  return (await Promise.all(keys.map((key) => reader.get(key)))).some((stored) => stored !== null);
}

function unpassed(count: number): Objection {
  const stages = count === 1 ? 'its first stage' : `its first ${count} stages`;
  return {
    reason: 'skipped-stage',
    why: `so a rollout must pass ${stages} before its promotion, also a forced one; continue it with skerry rollout resume`,
  };
}

const notBaked: Objection = {
  reason: 'skipped-stage',
  why: 'so an instance must bake its new value in a stage, but none has; resume or abort the rollout',
};
