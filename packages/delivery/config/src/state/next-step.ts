import {
  activeOf,
  failureOf,
  heldVersions,
  mayRunCandidate,
  type Checked,
  type InstanceState,
} from './instance-state.ts';
import type { Retries } from './retries.ts';
import type { Layered } from '../values/stored-versions.ts';
import type { Version } from '../values/version.ts';

/* Chooses the step that brings the application closer to the version that it should run. Nothing here has a side effect. */

/** What the stored keys and the rollouts require of the application. */
export interface Goal {
  /** The version to run: the stored one with any pending writes, or a candidate over it. */
  readonly wanted: Version;
  /** That version without the candidate, while a candidate that is not promoted hides it. */
  readonly hidden: Version | null;
}

/** Everything besides the state that the choice depends on. */
export interface Situation {
  /** Null until stored values have arrived, as is `goal`. */
  readonly stored: Pick<Layered, 'version' | 'revision'> | null;
  readonly goal: Goal | null;
  readonly retries: Pick<Retries, 'isPaused' | 'reasonOf'>;
  readonly isVerifyDue: boolean;
  /** True if the application does not have the version of an earlier process yet, so that stored values take precedence. */
  readonly isInitialFallback?: boolean;
  /** Present if the instance has a budget. */
  readonly budget?: BudgetSituation | undefined;
}

interface BudgetSituation {
  /** The digest of a stored version that did not start here or elsewhere, or is held back for another reason. The last good version is the one to wait on. */
  readonly avoided: string | null;
  /** The digest of the only version whose activation may begin. */
  readonly admitted: string | null;
  /** Present if an activation starts a process. While `isEarly` is true, the first start waits for the stored values. */
  readonly command: { readonly isEarly: boolean } | null;
}

export type NextStep<T> =
  | { readonly kind: 'check'; readonly version: Version }
  | { readonly kind: 'activate'; readonly target: Checked<T> }
  | { readonly kind: 'keep'; readonly target: Checked<T>; readonly revision: string | null }
  | { readonly kind: 'withdraw' }
  | { readonly kind: 'verify' };

/** Returns null if there is nothing to do now. No other step may be running. */
export function nextStep<T>(state: InstanceState<T>, situation: Situation): NextStep<T> | null {
  const { lifecycle, application, good } = state;
  const { budget } = situation;
  if (lifecycle !== 'open') {
    if (lifecycle === 'closed' || budget?.command || !mayRunCandidate(application)) return null;
    return good === null ? { kind: 'withdraw' } : { kind: 'activate', target: good };
  }
  const due = dueStep(state, situation);
  const isHeldBack = budget !== undefined && due?.kind === 'activate' && due.target.version.digest !== budget.admitted;
  return (
    (isHeldBack ? null : due) ?? stepToKeep(state, situation) ?? (situation.isVerifyDue ? { kind: 'verify' } : null)
  );
}

/** The step toward the wanted version of an open instance, whether or not its budget lets an activation begin now. */
export function dueStep<T>(state: InstanceState<T>, situation: Situation): NextStep<T> | null {
  const { application, good, checked } = state;
  const command = situation.budget?.command ?? null;
  if (command?.isEarly === true && situation.goal === null) return null;
  // An earlier process may have left a candidate behind, which must not wait for the check of newer values. A command is not
  // running yet, and would have to start twice.
  const isFirst =
    good !== null && checked === null && activeOf(application) === null && failureOf(application) === null;
  if (isFirst && command === null && situation.isInitialFallback !== true) return { kind: 'activate', target: good };
  return stepToStandby(state, situation) ?? stepToWanted(state, situation);
}

/** A failed withdrawal is recorded under the wanted version, so that another version ends its backoff. */
export function withdrawalKey(goal: Goal | null): string {
  return goal?.wanted.digest ?? '';
}

/**
 * While a candidate runs, checks and keeps each new stored version as the version to return to. This happens before
 * the application sees any of the new values. With a budget, only a version that has started is good enough for that.
 */
function stepToStandby<T>(state: InstanceState<T>, situation: Situation): NextStep<T> | null {
  const version = situation.goal?.hidden ?? null;
  if (version === null || version.pending === true || state.good === null || state.start !== null) return null;
  const revision = revisionToKeep(state, situation, version);
  if (revision === null) return null;
  const target = checkedAs(state, version);
  return target === null ? stepToCheck(situation, version) : { kind: 'keep', target, revision };
}

function stepToWanted<T>(state: InstanceState<T>, situation: Situation): NextStep<T> | null {
  const { goal, retries } = situation;
  if (goal === null) return stepBack(state, situation);
  const { wanted } = goal;
  const target = checkedAs(state, wanted);
  // While the wanted version is being retried, the application must not stay on a dropped or half-activated candidate.
  // A return because of an invalid pending write would also take back the earlier, valid ones.
  const keepsPending = wanted.pending === true && isOnStored(state);
  const needsGood =
    target === null
      ? retries.reasonOf('check', wanted.digest) !== null && !keepsPending
      : retries.reasonOf('activate', wanted.digest) !== null && mayRunCandidate(state.application);
  const isWaitingOnGood = wanted.digest === situation.budget?.avoided && !isOnStored(state);
  const fallback = needsGood || isWaitingOnGood ? stepBack(state, situation) : null;
  return fallback ?? (target === null ? stepToCheck(situation, wanted) : stepToActivate(state, situation, target));
}

function isOnStored<T>({ application, start }: InstanceState<T>): boolean {
  return application.kind === 'stored' && start?.kind !== 'down';
}

function stepBack<T>(state: InstanceState<T>, situation: Situation): NextStep<T> | null {
  if (state.good !== null) return stepToActivate(state, situation, state.good);
  const isPaused = situation.retries.isPaused('withdraw', withdrawalKey(situation.goal));
  return mayRunCandidate(state.application) && !isPaused ? { kind: 'withdraw' } : null;
}

function stepToCheck({ retries }: Situation, version: Version): NextStep<never> | null {
  return retries.isPaused('check', version.digest) ? null : { kind: 'check', version };
}

function stepToActivate<T>(state: InstanceState<T>, { retries }: Situation, target: Checked<T>): NextStep<T> | null {
  const { digest } = target.version;
  const isActive = digest === activeOf(state.application)?.version.digest && state.start?.kind !== 'down';
  return isActive || retries.isPaused('activate', digest) ? null : { kind: 'activate', target };
}

function stepToKeep<T>(state: InstanceState<T>, situation: Situation): NextStep<T> | null {
  if (state.start !== null) return stepToKeepStarted(state, situation);
  const target = activeOf(state.application);
  if (target === null || target.version !== situation.stored?.version) return null;
  const revision = revisionToKeep(state, situation, target.version);
  return revision === null ? null : { kind: 'keep', target, revision };
}

/** With a budget, keeps the last version that has started, although newer values may be stored by now. */
function stepToKeepStarted<T>(state: InstanceState<T>, situation: Situation): NextStep<T> | null {
  const { good, keptDigest } = state;
  const stored = situation.stored?.version;
  if (good === null || stored === undefined) return null;
  const { digest, rollout } = good.version;
  if (digest === stored.digest) {
    const revision = revisionToKeep(state, situation, stored);
    return revision === null ? null : { kind: 'keep', target: { version: stored, value: good.value }, revision };
  }
  const isDue = rollout === null && digest !== keptDigest && !situation.retries.isPaused('keep', digest);
  return isDue ? { kind: 'keep', target: good, revision: null } : null;
}

/** The revision of the stored version, unless it is already kept or its retry is not due. */
function revisionToKeep<T>(state: InstanceState<T>, { stored, retries }: Situation, version: Version): string | null {
  const isDue = stored !== null && stored.revision !== state.keptRevision && !retries.isPaused('keep', version.digest);
  return isDue ? stored.revision : null;
}

/** The version with the result of its check, if the same values have passed one. */
function checkedAs<T>(state: InstanceState<T>, version: Version): Checked<T> | null {
  const known = heldVersions(state).find((one) => one.version.digest === version.digest);
  return known === undefined ? null : { version, value: known.value };
}
