import { allSteps, conditionsOf, type KeyInterval, type ProgramStep } from '@skerry/api';
import { singlePutKeyOf } from './shape.ts';

/**
 * The intervals that only their lock region may write. A condition guards the writes of every branch, so that a client in another region
 * is refused whichever branch the local copy would choose. Without conditions, only writes that name a lease or session are guarded.
 */
export function guardedIntervals(steps: readonly ProgramStep[]): KeyInterval[] {
  if (singlePutKeyOf(steps) !== null) return [];
  const all = allSteps(steps);
  const isConditional = all.some((step) => conditionsOf(step).length > 0);
  const intervals: KeyInterval[] = [];
  for (const step of all) {
    if (step.kind === 'delete' && isConditional) intervals.push(step.interval);
    else if (step.kind === 'lock' || (step.kind === 'put' && (isConditional || step.lease !== undefined)))
      intervals.push({ key: step.key });
  }
  return intervals;
}
