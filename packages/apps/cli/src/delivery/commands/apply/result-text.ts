import type { RolloutOutcome, TargetResult } from '@skerry/delivery';
import { countOf } from '../../../shared/output/format.ts';

export function stateText({ state }: Pick<TargetResult, 'state'>): string {
  return state === 'not-started' ? 'not started' : state;
}

/** The rollout of a target, unless it is still running and so has no outcome to report. */
export function outcomeOf({ rollout }: TargetResult): RolloutOutcome | null {
  return rollout?.state === 'running' ? null : rollout;
}

/** The writes that are known to have happened, or null if there are none. */
export function writtenText({ written, schemasChanged, state }: TargetResult): string | null {
  const keys = `${state === 'failed' ? 'at least ' : ''}${countOf(written, 'key')}`;
  const changed = [...(written > 0 ? [keys] : []), ...(schemasChanged ? ['the schemas'] : [])];
  return changed.length === 0 ? null : `changed ${changed.join(' and ')}`;
}
