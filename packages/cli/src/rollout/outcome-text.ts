import type { FailedInstance, RolloutOutcome } from '@skerry/delivery';
import { countOf } from '../files/report.ts';
import { visible } from '../output.ts';

const namesShownMax = 10;

export function namesText(names: readonly string[]): string {
  const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more` : '';
  return visible(names.slice(0, namesShownMax).join(', ')) + more;
}

/** A prefix as one word of a shell command. */
export function shellWord(prefix: string): string {
  return /^[\w./][\w./-]*$/.test(prefix) ? prefix : `'${visible(prefix).replaceAll("'", `'\\''`)}'`;
}

export function failureText({ name, region, reason, afterMs }: FailedInstance): string {
  const after =
    afterMs === null || afterMs === 0
      ? ''
      : ` after ${afterMs < 1_000 ? `${Math.round(afterMs)} ms` : `${Math.round(afterMs / 1_000)} s`}`;
  return visible(`${name}${region === null ? '' : ` (${region})`} failed${after}: ${reason}`);
}

export function outcomeText(outcome: RolloutOutcome): string {
  const { failure, abort, state, leftOut, untested } = outcome;
  const lines: string[] = [];
  if (failure !== null) lines.push(`  ${failureText(failure)}`);
  else if (abort !== null)
    lines.push(`  reason: ${visible(abort.reason)}${abort.author === null ? '' : ` (${visible(abort.author)})`}`);
  if (state !== 'aborted' && leftOut.length > 0) lines.push(`left out as unreachable: ${namesText(leftOut)}`);
  if (untested.length > 0) lines.push(`no selected instance ran: ${namesText(untested)}`);
  return [...lines, endingText(outcome)].map((line) => `${line}\n`).join('');
}

function endingText(outcome: RolloutOutcome): string {
  const { state, selected, unselected, keyCount, abort } = outcome;
  const prefix = shellWord(outcome.prefix);
  if (state === 'aborted') {
    const others = unselected === 0 ? '' : `, and ${countOf(unselected, 'instance')} never received the change`;
    return `aborted: ${selected === 0 ? 'no instance received the change' : returnedText(outcome) + others}`;
  }
  if (state === 'held' || state === 'running')
    return `held: the change is on ${countOf(selected, 'instance')}. Finish with: skerry rollout promote ${prefix}`;
  const raced = abort === null ? '' : `. An abort came too late; revert with: skerry rollout undo ${prefix}`;
  return `${state}: changed ${countOf(keyCount, 'key')}, after ${countOf(selected, 'instance')} ran the change${raced}`;
}

/** An instance counts as reverted only once it has reported that. */
function returnedText({ selected, returned }: RolloutOutcome): string {
  const [first = ''] = returned;
  if (returned.length === selected)
    return `${selected === 1 ? `${visible(first)} is` : `${selected} instances are`} back on the previous version`;
  return `${returned.length} of ${countOf(selected, 'selected instance')} reported being back on the previous version. If the others are in a partitioned region, run skerry rollout abort there too`;
}
