import { forEachLimited } from '@skerry/base';
import { changeSetOf } from '../change-set.ts';
import { DeliveryError } from '../errors.ts';
import { checkWay, restoredKeys, type TakeoverOptions } from '../rollout/starting/abandoned.ts';
import { predictAdmission } from '../rollout/starting/admission.ts';
import { readKnownReach } from '../rollout/fleet/affected-instances.ts';
import { freezeWarnings, healthWarnings, predictNestedReaders, rolloutMsOf } from '../rollout/starting/forecast.ts';
import { requireNoRollout } from '../rollout/records/guard.ts';
import { findOwnRollout } from '../rollout/starting/resume.ts';
import { addedSafeguards, combineSettings } from '../rollout/decisions/safeguards.ts';
import type { RolloutSettings } from '../rollout/records/settings.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../rollout/records/store.ts';
import { earlierVerdicts, verdictWarning } from '../rollout/starting/verdicts.ts';
import { haveSameVariables, prepareTarget, settingsOf, skipOf } from './decisions.ts';
import type { RepositoryApplyOptions, TargetPlan } from './run-types.ts';

/* A plan shows drift and invalid files. This module adds what else an apply would find, without writing. */

/** The options of an apply that decide whether it skips a target. */
export type SkipDecisions = Pick<
  RepositoryApplyOptions,
  'drift' | 'allowOlder' | 'allowMassDelete' | 'retry' | 'bypass' | 'noStages'
>;

interface PredictionOptions extends RolloutOptions, Pick<TakeoverOptions, 'head'> {
  /** If false, the result has only the warnings that an apply would not give by itself. */
  readonly predict: boolean;
  readonly skipsWith?: SkipDecisions | undefined;
  /** The regions with which the plan could not catch up. */
  readonly unreachable: readonly string[];
  /** How many targets are read at a time. */
  readonly concurrency: number;
}

/** `rolloutMs` is the estimated duration of the target's rollout. It is absent unless an apply would change keys. */
type Prediction = TargetPlan & { readonly rolloutMs?: number };

export async function withPredictions(
  db: RolloutClient,
  targets: readonly TargetPlan[],
  options: PredictionOptions,
): Promise<TargetPlan[]> {
  const results: Prediction[] = [...targets];
  await forEachLimited(
    [...targets.entries()],
    { limit: options.concurrency, signal: options.signal },
    async ([at, planned]) => {
      const verdicts = await earlierVerdicts(db, planned.plan, { ...options, commit: options.head?.hash });
      const isInvalid = planned.plan.problems.length > 0;
      const predicted = isInvalid
        ? planned
        : await (options.predict ? predictTarget : predictSkip)(db, { ...planned, verdicts }, options);
      const named = predicted.skip?.reason === 'rejected' ? [] : verdicts.map(verdictWarning);
      results[at] = {
        ...predicted,
        verdicts,
        warnings: [...predicted.warnings, ...named],
      };
    },
  );
  const skipped = results.filter(({ skip }) => skip !== undefined);
  const predictions = results.map((planned) => withSkipWarning(planned, skipped));
  return withFreezeWarnings(predictions, (options.wallClock ?? Date.now)());
}

/** The entries of a manifest run one after the other, so a target begins when the longest rollout of the previous entry has ended. */
function withFreezeWarnings(predictions: readonly Prediction[], nowMs: number): TargetPlan[] {
  let [entry, beginMs, latestEndMs] = [-1, nowMs, nowMs];
  return predictions.map(({ rolloutMs, ...planned }) => {
    if (rolloutMs === undefined || planned.skip !== undefined) return planned;
    if (planned.target.entry !== entry) [entry, beginMs] = [planned.target.entry, latestEndMs];
    const endMs = beginMs + rolloutMs;
    latestEndMs = Math.max(latestEndMs, endMs);
    return { ...planned, warnings: [...planned.warnings, ...freezeWarnings(planned.plan, { nowMs, endMs })] };
  });
}

/** A target with changes also waits for the earlier targets of its service. */
function withSkipWarning(planned: Prediction, skipped: readonly TargetPlan[]): Prediction {
  const { target, plan, warnings } = planned;
  const earlier = skipped.find((one) => one.target.entry < target.entry && haveSameVariables(one.target, target));
  const hasChanges = plan.schemas !== undefined || plan.entries.some(({ action }) => action !== 'orphan');
  const waits = earlier &&
    hasChanges && { reason: 'earlier-skipped' as const, message: `${earlier.target.prefix} would be skipped` };
  const skip = planned.skip ?? waits;
  return skip
    ? { ...planned, skip, warnings: [...warnings, `apply would skip this target: ${skip.message}`] }
    : planned;
}

async function predictTarget(db: RolloutClient, planned: TargetPlan, options: PredictionOptions): Promise<Prediction> {
  const store = new RolloutStore(db, planned.plan.prefix, options);
  const hasOpenRollout = (await refusalOf(() => requireNoRollout(db, store.prefix, options))) !== null;
  const warnings = [...planned.warnings];
  const estimate: { rolloutMs?: number } = {};
  const refusal = await refusalOf(async () => {
    const decisions = { drift: 'overwrite', wallClock: options.wallClock ?? Date.now } as const;
    const changes = prepareTarget(db, planned, decisions).flatMap((part) => part.changes);
    const settings = changes.length === 0 ? null : settingsOf(planned, decisions);
    const own = hasOpenRollout && settings !== null ? await ownRolloutText(store, planned, settings) : null;
    if (own !== null) return void warnings.push(own);
    if (hasOpenRollout) {
      await checkWay(db, store.prefix, { ...options, restores: restoredKeys(planned.plan, planned.target) });
      warnings.push('a rollout is open but has failed, or was abandoned or reverted, so apply would abort it');
    }
    if (changes.length === 0) return;
    const { plan } = planned;
    const { affected } = await (settings === null
      ? readKnownReach(store, { plan, changes, settings: {} })
      : predictAdmission(store, { plan, changes, settings }, options));
    warnings.push(...healthWarnings(affected, settings));
    await predictNestedReaders(store, plan, changes);
    estimate.rolloutMs = settings === null ? 0 : rolloutMsOf(plan, settings, affected.length);
  });
  const skip = refusal && skipOf(refusal);
  if (refusal !== null && skip === null) warnings.push(`apply would refuse this plan: ${refusal.message}`);
  return { ...planned, ...estimate, warnings, hasOpenRollout, ...(skip && { skip }) };
}

/** An apply reports drift and open rollouts itself, so this leaves them out. */
async function predictSkip(db: RolloutClient, planned: TargetPlan, options: PredictionOptions): Promise<TargetPlan> {
  const { skipsWith } = options;
  if (skipsWith === undefined) return planned;
  const { plan } = planned;
  const decisions = { ...skipsWith, wallClock: options.wallClock ?? Date.now };
  const refusal = await refusalOf(async () => {
    const changes = prepareTarget(db, planned, decisions).flatMap((part) => part.changes);
    const settings = settingsOf(planned, decisions);
    if (changes.length === 0 || settings === null) return;
    await requireNoRollout(db, plan.prefix, options);
    const store = new RolloutStore(db, plan.prefix, options);
    await predictAdmission(
      store,
      { plan, changes, settings },
      { ...options, retry: skipsWith.retry, isAboutToWait: true },
    );
  });
  const skip = refusal && skipOf(refusal);
  return skip === null || skip.reason === 'drift' || skip.reason === 'open' ? planned : { ...planned, skip };
}

const ownRolloutTexts = {
  attended: 'is running',
  unattended: 'is unattended, and apply would resume it',
  held: 'is held',
};

/** Returns null if the open rollout has another change. */
async function ownRolloutText(
  store: RolloutStore,
  { plan }: TargetPlan,
  settings: RolloutSettings,
): Promise<string | null> {
  const changeSet = changeSetOf(
    plan,
    { drift: 'keep', allowMassDelete: true },
    { author: null, message: null, timeMs: 0 },
  );
  const own = changeSet && (await findOwnRollout(store, { plan, changeSet }));
  if (own === null) return null;
  const combined = own.state === 'attended' ? own.start : combineSettings(own.start, settings);
  if (typeof combined === 'string') return `a rollout of this change is open with another value of ${combined}`;
  const added = addedSafeguards(own.start, combined);
  return added.length === 0
    ? `a rollout of this change ${ownRolloutTexts[own.state]}`
    : `a rollout of this change is open, and apply would start it again to obey the manifest's ${added.join(', ')}`;
}

async function refusalOf(attempt: () => Promise<unknown>): Promise<DeliveryError | null> {
  try {
    await attempt();
    return null;
  } catch (error) {
    if (error instanceof DeliveryError) return error;
    throw error;
  }
}
