import type { EndReason, InstanceGroup, OpenRollout, RolloutSummary } from '@skerry/delivery';
import { countText } from '@skerry/diagnosis';
import { numberText } from './text.ts';

/** The kinds of instances, from the most to the least urgent. Each has a symbol, so that none depends on its color. */
export const instanceKinds = [
  { kind: 'unhealthy', symbol: '✕', label: 'unhealthy' },
  { kind: 'unknown', symbol: '?', label: 'unknown' },
  { kind: 'ended', symbol: '!', label: 'still on the candidate of an ended rollout' },
  { kind: 'baking', symbol: '◐', label: 'baking' },
  { kind: 'candidate', symbol: '✓', label: 'healthy on the candidate' },
  { kind: 'stored', symbol: '○', label: 'healthy on stored values' },
] as const;

export type InstanceKind = (typeof instanceKinds)[number];

/** `openId` is the ID of the open rollout, or null. */
export function kindOf({ state, rollout, unknown }: InstanceGroup, openId: string | null): InstanceKind['kind'] {
  if (unknown) return 'unknown';
  if (state === 'unhealthy') return state;
  if (rollout !== null && rollout !== openId) return 'ended';
  if (state === 'baking') return state;
  return rollout === null ? 'stored' : 'candidate';
}

const reasonTexts: Readonly<Record<EndReason, string | null>> = {
  passed: 'all stages passed',
  forced: 'the promotion was forced, without checking the instances',
  held: null,
  undone: 'the promotion was undone',
  'instance-failed': 'an instance failed',
  'instance-disappeared': 'an instance disappeared without notice',
  'region-lost': 'the region of a selected instance was lost',
  deadline: 'the stage missed its deadline',
  'too-many-stops': 'too many selected instances stopped',
  'gate-failed': 'the gate failed',
  'gate-timeout': 'the gate timed out',
  hotfix: 'a key was changed outside the rollout',
  superseded: 'another rollout replaced it',
  'nobody-selected': 'no instance could be selected',
  'region-unreachable': 'the region of a stage was unreachable',
  untested: 'a change was untested',
  operator: 'an operator aborted it',
  unattended: 'it was unattended, and the next apply aborted it',
  'abort-open': 'an apply with --abort-open aborted it',
  reverted: 'a later commit reverted its change',
  restarted: 'a later apply started it again with stricter settings',
  frozen: 'a freeze began',
  purged: 'a value of its candidate was purged',
  unknown: null,
};

/**
 * Describes why a rollout ended. Returns null if it is open, or if its controller stored no reason. An unknown reason,
 * from a later release, is returned unchanged.
 */
export function reasonText(reason: EndReason | null): string | null {
  return reason !== null && Object.hasOwn(reasonTexts, reason) ? reasonTexts[reason] : reason;
}

/** False if the status already shows that a promotion would be refused. */
export function isPromotable({ state, failure }: RolloutSummary, open: OpenRollout): boolean {
  const { hotfix, stages, tally, settings } = open;
  if (failure !== null || hotfix !== null) return false;
  return state === 'held' || (stages.at(-1)?.state !== 'waiting' && tally.pending === 0 && !settings.hasGate);
}

export function instanceCount(groups: readonly InstanceGroup[]): number {
  return groups.reduce((sum, { instances }) => sum + instances.length, 0);
}

/** A point on the progress line: a stage, or the promotion. */
export interface Step {
  readonly title: string;
  readonly state: 'passed' | 'running' | 'stalled' | 'waiting' | 'stopped';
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

function openStage(
  { failure }: RolloutSummary,
  { stages, tally, unattended }: OpenRollout,
  index: number,
): Omit<Step, 'title'> {
  const { state = 'waiting', selected = null, total = null } = stages[index] ?? {};
  if (state === 'waiting' || selected === null || total === null) return { state, detail: state };
  if (state === 'passed') return { state, detail: `passed with ${numberText(selected)} of ${numberText(total)}` };
  if (failure !== null) return { state: 'stopped', detail: 'failed' };
  const others = (['gone', 'stopped'] as const).map((name) =>
    tally[name] === 0 ? '' : `, ${numberText(tally[name])} ${name}`,
  );
  const counts = `${numberText(tally.healthy)} of ${numberText(tally.selected)} healthy${others.join('')}`;
  return unattended ? { state: 'stalled', detail: `stalled: ${counts}` } : { state, detail: `running: ${counts}` };
}

function endedStage({ promotion, stage, failure, reason }: RolloutSummary, number: number): Omit<Step, 'title'> {
  if (reason === 'forced') return { state: 'waiting', detail: 'not checked' };
  // Show "passed" only if that is the recorded reason, because the promotion of an undone rollout may have been forced.
  if (promotion !== null) return { state: 'passed', detail: reason === 'passed' ? 'passed' : 'ended' };
  if (stage === null) return { state: 'waiting', detail: 'no result' };
  if (number === stage) return { state: 'stopped', detail: failure === null ? 'aborted' : 'failed' };
  return number < stage ? { state: 'passed', detail: 'passed' } : { state: 'waiting', detail: 'not reached' };
}

function promotionStep({ state, failure }: RolloutSummary): Omit<Step, 'title'> {
  switch (state) {
    case 'running':
      return { state: 'waiting', detail: failure === null ? 'waiting' : 'not reached' };
    case 'held':
      return failure === null
        ? { state: 'running', detail: 'waits for an operator' }
        : { state: 'stopped', detail: 'failed while held' };
    case 'promoted':
      return { state: 'passed', detail: 'stored for all readers' };
    case 'aborted':
      return { state: 'waiting', detail: 'not reached' };
    case 'undone':
      return { state: 'stopped', detail: 'undone' };
  }
}
