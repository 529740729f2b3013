import { mayRunCandidate, type InstanceState } from '../state/instance-state.ts';
import { isInProgress, type Start } from '../state/start.ts';
import type { Version } from '../values/version.ts';

/* Decides what a switch of an instance with a budget must wait for (I32). Nothing here has a side effect. */

export interface Circumstances {
  /** See {@link avoidedDigest}. */
  readonly avoided: string | null;
  /** The target has made a whole budget of instances unhealthy. */
  readonly isHarmful: boolean;
  /** The rollout of the open trial. */
  readonly trial: string | null;
  /** The health checks have missed often enough in a row. */
  readonly isUnhealthy: boolean;
  readonly restarts: () => boolean;
}

/**
 * - `start`: the switch waits for the running start to end.
 * - `slot`: it needs a slot.
 * - `reload`: it needs no slot, but one instance must survive it before the others follow.
 * - `harm`: it waits until the version is no longer harmful.
 */
export type Admission = 'now' | 'start' | 'slot' | 'reload' | 'harm';

export function admissionOf<T>(state: InstanceState<T>, target: Version, circumstances: Circumstances): Admission {
  const { start, application, good } = state;
  const { avoided, isHarmful, trial, isUnhealthy, restarts } = circumstances;
  if (start === null) return 'now';
  const isAvoided = target.digest === avoided;
  // A stream of changes must neither keep one instance in its slot, nor keep every version from becoming the good one.
  if (isInProgress(start) && (start.passingSinceMs !== null || isAvoided || isHarmful)) {
    const isLeavingCandidate = mayRunCandidate(application) && start.version.rollout !== trial;
    if (!isLeavingCandidate) return 'start';
  }
  if (!isAvoided && !isUp(start, isUnhealthy)) return 'now';
  if (isHarmful) return 'harm';
  if (isAvoided || restarts()) return 'slot';
  // A return and a repair reload values that the application has run before.
  const isKnown =
    target.digest === good?.version.digest || (start.kind !== 'down' && target.digest === start.version.digest);
  return isKnown ? 'now' : 'reload';
}

/** True if a restart would take a serving application down. */
export function isUp(start: Start, isUnhealthy: boolean): boolean {
  if (isUnhealthy) return false;
  if (start.kind === 'down') return start.isRunning === true;
  return start.kind === 'started' || start.wasUp || start.hasPassed;
}

/**
 * Returns the digest of the stored version if only one instance at a time may try it, because it did not start here or has a failure mark.
 * The last good version takes its place meanwhile, so an instance without one avoids nothing.
 */
export function avoidedDigest<T>(
  { good, refusal }: InstanceState<T>,
  digest: string,
  isMarked: boolean,
): string | null {
  if (good === null || good.version.digest === digest) return null;
  return isMarked || refusal?.digest === digest ? digest : null;
}
