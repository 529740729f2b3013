import { prepare, type ApplyOptions } from '../apply.ts';
import type { ChangeSet } from '../change-set.ts';
import { findClashes } from '../clashes.ts';
import { DeliveryError } from '../errors.ts';
import type { Commit } from '../record.ts';
import { listText } from '../rollout/reasons.ts';
import { bakeMsDefault, deadlineMarginMs, type RolloutSettings } from '../rollout/settings.ts';
import type { Store } from '../store.ts';
import { commitText } from './checkout.ts';
import { storedViolations } from './plan-target.ts';
import type { RolloutChoices, Target } from './repository-types.ts';
import type { RepositoryPlan, TargetPlan } from './run-types.ts';

/* The decisions of a run that need no cluster. */

/** Fills in the defaults. Returns null without stages. */
export function rolloutSettingsOf(choices: RolloutChoices): RolloutSettings | null {
  const { stages = [], bakeMs = bakeMsDefault, tolerate = { count: 0 }, hold = false, untested } = choices;
  if (stages.length === 0) return null;
  return {
    stages,
    bakeMs,
    deadlineMs: choices.deadlineMs ?? bakeMs + deadlineMarginMs,
    tolerate,
    hasGate: choices.gate !== undefined,
    hold,
    ...(untested !== undefined && { untested }),
    ...(choices.includeUnhealthy === true && { includeUnhealthy: true }),
  };
}

/** A repository refuses untested changes unless it is told otherwise. */
export function settingsOf({ rollout }: Target): RolloutSettings | null {
  return rolloutSettingsOf({ ...rollout, untested: rollout.untested ?? 'refuse' });
}

/** The options with which a target is applied. A target may have no files, as long as that deletes nothing. */
export function optionsFor<Options extends ApplyOptions>({ plan }: TargetPlan, options: Options): Options {
  const deletes = plan.entries.some(({ file, action }) => file === null && action !== 'orphan');
  return deletes ? options : { ...options, allowMassDelete: true };
}

/** Returns the transactions that would apply a target directly, and throws the {@link DeliveryError} with which it would be refused. */
export function prepareTarget(db: Pick<Store, 'limits'>, planned: TargetPlan, options: ApplyOptions): ChangeSet[] {
  const { target, plan } = planned;
  const parts = prepare(db, plan, optionsFor(planned, options));
  if (options.drift !== 'keep') return parts;
  const details = [
    ...findClashes(plan, 'keep').map(({ message }) => message),
    ...(options.skipSchema === true ? [] : storedViolations(target, plan, 'drift')),
  ];
  if (details.length > 0) throw new DeliveryError('INVALID', 'the drift cannot be kept', details);
  return parts;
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
