import type { SkerryError } from '@skerry/client';
import { partsOf, prepare, type ApplyOptions } from '../apply.ts';
import { otherTypeText, requireValidFiles, type ChangeSet } from '../change-set.ts';
import { findClashes } from '../clashes.ts';
import { DeliveryError, errorReason } from '../errors.ts';
import type { Plan } from '../plan-types.ts';
import type { Commit } from '../record.ts';
import type { Head } from '../rollout/starting/abandoned.ts';
import { requiredStaging } from '../rollout/decisions/fixed-stages.ts';
import { listText, RolloutRefusal } from '../rollout/records/reasons.ts';
import {
  bakeMsDefault,
  deadlineMarginMs,
  protectedStages,
  type RolloutSettings,
  type Stage,
} from '../rollout/records/settings.ts';
import { requireRulesAllowRollout } from '../rollout/starting/start.ts';
import { requireNotRejected } from '../rollout/starting/verdicts.ts';
import { bindingRules, bypassFor, findProtection, type RuleDecisions } from '../rules.ts';
import type { Store } from '../store.ts';
import { commitText } from './checkout.ts';
import { foreignRefusal } from './foreign-values.ts';
import { storedViolations } from './plan-target.ts';
import type { RolloutChoices, Target } from './repository-types.ts';
import type { RepositoryApplyOptions, RepositoryPlan, Skip, TargetPlan, TargetReason } from './run-types.ts';

/* The decisions of a run that need no cluster. */

/** Fills in the defaults. Returns null without stages. */
export function rolloutSettingsOf(choices: RolloutChoices): RolloutSettings | null {
  const { stages = [], bakeMs = bakeMsDefault, tolerate = { count: 0 }, hold = false, untested = 'refuse' } = choices;
  if (stages.length === 0) return null;
  return {
    stages,
    bakeMs,
    deadlineMs: choices.deadlineMs ?? bakeMs + deadlineMarginMs,
    tolerate,
    hasGate: choices.gate !== undefined,
    hold,
    untested,
    ...(choices.includeUnhealthy === true && { includeUnhealthy: true }),
    ...(choices.minInstances !== undefined && { minInstances: choices.minInstances }),
  };
}

export type StageDecisions = RuleDecisions & Pick<RepositoryApplyOptions, 'noStages'>;

/** Under a protection, a plan without stages of its own gets the default ones if they conform, or else the fixed ones, and the minimum bake time. */
export function choicesFor(plan: Plan, choices: RolloutChoices, decisions: StageDecisions): RolloutChoices {
  if (decisions.noStages === true) return {};
  if (findProtection(plan, decisions) === null) return choices;
  const required = requiredStaging(bindingRules(plan, decisions));
  const { stages = [], bakeMs } = choices;
  if (stages.length > 0) return { ...choices, bakeMs: bakeMs ?? Math.max(bakeMsDefault, required.bakeMs) };
  const allowsDefault = required.stages.every((stage) => 'count' in stage && stage.count === 1);
  return {
    ...choices,
    stages: allowsDefault ? protectedStages : required.stages,
    bakeMs: bakeMs ?? (required.bakeMs > 0 ? required.bakeMs : bakeMsDefault),
  };
}

/** The stages in which a plan is applied. */
export function stagesOf(plan: Plan, choices: RolloutChoices, decisions: StageDecisions): readonly Stage[] {
  return choicesFor(plan, choices, decisions).stages ?? [];
}

export function settingsOf(
  { target: { rollout }, plan }: TargetPlan,
  decisions: StageDecisions,
): RolloutSettings | null {
  return rolloutSettingsOf(choicesFor(plan, rollout, decisions));
}

export function headOfPlan({ commit, checkout }: Pick<RepositoryPlan, 'commit' | 'checkout'>): Head | undefined {
  return commit === null
    ? undefined
    : { hash: commit.hash, descendsFrom: checkout?.descendsFrom ?? (async () => false) };
}

/** The options with which a target is applied. A target may have no files, as long as that deletes nothing. */
export function optionsFor<Options extends ApplyOptions>(
  { target, plan, origin }: TargetPlan,
  options: Options,
): Options {
  const deletes = plan.entries.some(({ file, action }) => file === null && action !== 'orphan');
  const { isExcluded, statedInstances = null } = target;
  const bypass = bypassFor(plan, options);
  return { ...options, origin, isExcluded, statedInstances, bypass, ...(!deletes && { allowMassDelete: true }) };
}

type TargetDecisions = ApplyOptions & Pick<RepositoryApplyOptions, 'allowOlder' | 'noStages' | 'retry'>;

/** Returns the transactions that would apply a target directly, and throws the {@link DeliveryError} with which it would be refused. */
export function prepareTarget(db: Pick<Store, 'limits'>, planned: TargetPlan, options: TargetDecisions): ChangeSet[] {
  // An invalid file stops the whole run, so it takes precedence over the reasons to skip one target.
  requireValidFiles(planned.plan, options);
  const problems = storedProblemsOf(planned, options);
  if (problems.length > 0) throw new DeliveryError('STORED_STATE', 'the stored state prevents this apply', problems);
  const foreign = options.allowOlder === true ? null : foreignRefusal(planned);
  if (foreign !== null) throw foreign;
  const [{ plan }, own, settings] = [planned, optionsFor(planned, options), settingsOf(planned, options)];
  if (settings === null) {
    const parts = prepare(db, plan, own);
    requireNotRejected(parts, planned.verdicts ?? [], options);
    return parts;
  }
  requireRulesAllowRollout(db, plan, { ...own, settings });
  return partsOf(db, plan, own);
}

function storedProblemsOf(planned: TargetPlan, options: TargetDecisions): string[] {
  const { target, plan, storedProblems = [] } = planned;
  const problems = [...storedProblems];
  if (options.drift === 'keep') {
    problems.push(...findClashes(plan, 'keep').map(({ message }) => message));
    if (options.skipSchema !== true) problems.push(...storedViolations(target, plan, 'drift'));
  } else if (options.drift === 'overwrite') {
    // A direct apply can delete a key of another type, but a rollout could not restore it.
    const isStaged = settingsOf(planned, options) !== null;
    const others = plan.entries.filter(({ action, stored }) => action === 'drift' && stored?.value === null);
    problems.push(...others.filter(({ file }) => file !== null || isStaged).map(otherTypeText));
  }
  return [...new Set(problems)];
}

/** The refusals that concern one target, and leave the other services to proceed. */
const skipReasons: ReadonlySet<string> = new Set([
  'drift',
  'open',
  'changed',
  'missing-instances',
  'rejected',
  'diverged',
  'other-manifest',
  'no-commit',
  'stored-state',
  'frozen',
]);

export function reasonOf(error: DeliveryError | SkerryError): TargetReason {
  return error instanceof RolloutRefusal ? error.reason : errorReason(error.code);
}

/** Returns null if the error does more than skip its target. */
export function skipOf(error: DeliveryError): Skip | null {
  const reason = reasonOf(error);
  return skipReasons.has(reason) ? { reason, message: [error.message, ...error.details.slice(0, 3)].join('; ') } : null;
}

/** Explains that the checkout is behind what was applied, or returns null if it is not. */
export function olderCommitText({ targets, commit }: Pick<RepositoryPlan, 'targets' | 'commit'>): string | null {
  const ahead = targets.filter(({ order }) => order === 'older');
  const applied = ahead[0]?.plan.record?.commit;
  if (commit === null || applied === undefined) return null;
  const quoted = (one: Commit): string => JSON.stringify(commitText(one));
  const prefixes = listText(ahead.map(({ target }) => target.prefix));
  return `the commit ${quoted(commit)} is older than ${quoted(applied)}, which was applied to ${prefixes}. Update the checkout, or pass --allow-older to revert the newer changes`;
}

/**
 * True if two targets are the same service in different entries: they have variables in common and agree on all of those, or neither
 * has any.
 */
export function haveSameVariables({ variables: a }: Target, { variables: b }: Target): boolean {
  const common = Object.keys(a).filter((name) => Object.hasOwn(b, name));
  if (common.length === 0) return Object.keys(a).length + Object.keys(b).length === 0;
  return common.every((name) => a[name] === b[name]);
}
