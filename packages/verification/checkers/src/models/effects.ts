import { returnAt, type Effect, type Operation } from '../model.ts';

export interface TimedEffect extends Effect {
  readonly callAt: number;
  /** Infinite if the operation's outcome is unknown. */
  readonly returnAt: number;
}

export function timed(operation: Operation<unknown, unknown>, effect: Effect): TimedEffect {
  return { ...effect, callAt: operation.callAt, returnAt: returnAt(operation) };
}

/**
 * Returns true if removing `candidate` from any linearization of it and `rest` leaves a valid linearization. All
 * operations are on one register.
 *
 * If the candidate writes no value, the others are unaffected. If it writes v, its removal affects only an operation
 * that observes v and is ordered between it and the next write. No such operation exists if every observer of v either
 *
 * - returned before the candidate was called, and so is ordered before it; or
 * - was called after the return of a completed write that was itself called after the candidate returned, so that this
 *   write is ordered between them.
 *
 * Nothing changes from the next write on. An optional operation that would now find its expected value can be left out
 * of the linearization. Versions still increase, because removal only relaxes their constraints.
 *
 * This rule is sound, but it would shrink every stale read to a single read of a value that was never written, which
 * explains nothing. In the second case, therefore, another write of v that the observer could have read must remain.
 */
export function isDroppable(candidate: TimedEffect, rest: readonly TimedEffect[]): boolean {
  const { leaves } = candidate;
  if (leaves === 'nothing') return true;
  // An append cannot be dropped, because its text is part of the value that later reads return.
  if (leaves === 'any') return false;
  const later = rest.filter((other) => other.leaves !== 'nothing' && candidate.returnAt < other.callAt);
  // The later write that returns first hides the candidate's value from the most observers. A write of unknown outcome
  // hides it from none, because it may never happen.
  const shieldedFrom = Math.min(Number.POSITIVE_INFINITY, ...later.map((other) => other.returnAt));
  const earliestTwin = Math.min(
    ...rest.filter((other) => leavesValue(other, leaves.value)).map((other) => other.callAt),
  );
  return rest.every((other) => {
    if (other.observes === 'nothing') return true;
    if (other.observes !== 'any' && other.observes.value !== leaves.value) return true;
    return other.returnAt < candidate.callAt || (shieldedFrom < other.callAt && earliestTwin < other.returnAt);
  });
}

function leavesValue(effect: TimedEffect, value: string | null): boolean {
  return typeof effect.leaves === 'object' && effect.leaves.value === value;
}
