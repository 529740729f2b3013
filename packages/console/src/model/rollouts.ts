import type { InstanceGroup, OpenRollout, RolloutSummary } from '@skerry/delivery';
import { countText, numberText } from './text.ts';

/** The kinds of instances, from the most to the least urgent. Each has a symbol, so that none depends on its color. */
export const instanceKinds = [
  { kind: 'unhealthy', symbol: '✕', label: 'unhealthy' },
  { kind: 'baking', symbol: '◐', label: 'baking' },
  { kind: 'candidate', symbol: '✓', label: 'healthy on the candidate' },
  { kind: 'stored', symbol: '○', label: 'healthy on stored values' },
] as const;

export type InstanceKind = (typeof instanceKinds)[number];

export function kindOf({ state, rollout }: InstanceGroup): InstanceKind['kind'] {
  if (state !== 'healthy') return state;
  return rollout === null ? 'stored' : 'candidate';
}

export function instanceCount(groups: readonly InstanceGroup[]): number {
  return groups.reduce((sum, { instances }) => sum + instances.length, 0);
}

/** A point on the progress line: a stage, or the promotion. */
export interface Step {
  readonly title: string;
  readonly state: 'passed' | 'running' | 'waiting' | 'stopped';
  readonly detail: string;
}

/** `open` is null once the rollout has ended. */
export function stepsOf(summary: RolloutSummary, open: OpenRollout | null): Step[] {
  const stages = summary.stages.map((stage, index) => ({
    title: stageTitle(stage),
    ...(open === null ? endedStage(summary, index + 1) : openStage(summary, open, index)),
  }));
  return [...stages, { title: 'Promotion', ...promotionStep(summary) }];
}

function stageTitle(stage: string): string {
  if (stage.startsWith('region:')) return `Region ${stage.slice('region:'.length)}`;
  return /^\d+$/.test(stage) ? countText(Number(stage), 'instance') : stage;
}

function openStage({ failure }: RolloutSummary, { stages, tally }: OpenRollout, index: number): Omit<Step, 'title'> {
  const { state = 'waiting', selected = null, total = null } = stages[index] ?? {};
  if (state === 'waiting' || selected === null || total === null) return { state, detail: state };
  if (state === 'passed') return { state, detail: `passed with ${numberText(selected)} of ${numberText(total)}` };
  if (failure !== null) return { state: 'stopped', detail: 'failed' };
  const gone = tally.gone === 0 ? '' : `, ${numberText(tally.gone)} gone`;
  return { state, detail: `running: ${numberText(tally.healthy)} of ${numberText(tally.selected)} healthy${gone}` };
}

function endedStage({ promotion, stage, failure }: RolloutSummary, number: number): Omit<Step, 'title'> {
  // A promotion can be forced, so it does not show that the stages passed.
  if (promotion !== null) return { state: 'passed', detail: 'ended' };
  if (stage === null) return { state: 'waiting', detail: 'no result' };
  if (number === stage) return { state: 'stopped', detail: failure === null ? 'aborted' : 'failed' };
  return number < stage ? { state: 'passed', detail: 'passed' } : { state: 'waiting', detail: 'not reached' };
}

function promotionStep({ state }: RolloutSummary): Omit<Step, 'title'> {
  switch (state) {
    case 'running':
      return { state: 'waiting', detail: 'waiting' };
    case 'held':
      return { state: 'running', detail: 'waits for an operator' };
    case 'promoted':
      return { state: 'passed', detail: 'stored for all readers' };
    case 'aborted':
      return { state: 'waiting', detail: 'not reached' };
    case 'undone':
      return { state: 'stopped', detail: 'undone' };
  }
}
