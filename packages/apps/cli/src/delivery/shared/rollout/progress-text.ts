import { durationText } from '@skerry/base';
import { groupsText, type Headcount, type RolloutProgress } from '@skerry/delivery';
import { countOf, visible } from '../../../shared/output/format.ts';
import { listLine, namesText, tallyText } from './outcome-text.ts';

export function awaitingText({ expected }: Headcount): string {
  return `an instance has just stopped: waiting up to the deadline for ${countOf(expected, 'instance')} to be ready`;
}

export function stagePosition({ stage, stageCount }: RolloutProgress): string {
  return `stage ${stage} of ${stageCount}`;
}

/** Returns the permanent output lines for a progress event. A `tally` event, which only updates counts, has none. */
export function progressLines(progress: RolloutProgress): string[] {
  const { event, selected, total, leftOut, added, stopped } = progress;
  switch (event) {
    case 'stage':
      return [
        `${stagePosition(progress)}: ${selected} of ${countOf(Math.max(total, selected), 'instance')}`,
        ...listLine('  left out as unreachable', leftOut),
      ];
    case 'tally':
      return [];
    case 'added':
      return [`  added ${namesText(added)}${stopped === 0 ? '' : ` (${stopped} stopped so far)`}`];
    case 'queue':
      return [`  ${visible(groupsText(progress.queue ?? []))}`];
    case 'gate':
      return ['  running the gate'];
    case 'passed':
      return [
        selected === 0 ? '  passed, because the change affects none of its instances' : `  ${tallyText(progress)}`,
      ];
    case 'protection':
      return [
        `waiting ${durationText(Math.ceil((progress.waitMs ?? 0) / 1_000) * 1_000)}, because a protection requires a longer rollout`,
      ];
    case 'namesakes':
      return ['instances share a name: waiting up to 17 s in case one was restarted'];
    case 'shared':
      return [
        'warning: another controller ran within the last 15 s; if it still does, either one can advance the rollout',
      ];
  }
}
