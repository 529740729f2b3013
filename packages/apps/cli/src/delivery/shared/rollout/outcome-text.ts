import {
  backlogText,
  describeGaps,
  listText,
  shellWord as quoted,
  type FailedInstance,
  type Gaps,
  type RolloutOutcome,
  type RolloutSummary,
  type Tally,
} from '@skerry/delivery';
import { countOf, visible } from '../../../shared/output/format.ts';

const namesShownMax = 10;

export function namesText(names: readonly string[]): string {
  return visible(listText(names));
}

/** A prefix as one word of a shell command. */
export function shellWord(prefix: string): string {
  return visible(quoted(prefix));
}

export function failureText({ name, region, reason, afterMs }: FailedInstance): string {
  const after =
    afterMs === null || afterMs === 0
      ? ''
      : ` after ${afterMs < 1_000 ? `${Math.round(afterMs)} ms` : `${Math.round(afterMs / 1_000)} s`}`;
  return visible(`${name}${region === null ? '' : ` (${region})`} failed${after}: ${reason}`);
}

export function tallyText({ healthy, selected, waiting, gone, stopped }: Tally): string {
  const others = Object.entries({ waiting, gone, stopped }).filter(([, count]) => count > 0);
  return [`${healthy} of ${selected} healthy`, ...others.map(([label, count]) => `${count} ${label}`)].join(', ');
}

export function gapLines(gaps: Gaps): string[] {
  return describeGaps(gaps).map((line) => `warning: ${visible(line)}`);
}

/** Reports that an apply has aborted the rollout that was in its way. */
export function takeoverText({ id, failure, abort }: RolloutSummary): string {
  return `aborted the open rollout ${visible(id)}: ${failure === null ? visible(abort?.reason ?? '') : failureText(failure)}`;
}

export function outcomeText(outcome: RolloutOutcome): string {
  return `${outcomeLines(outcome).join('\n')}\n`;
}

export function outcomeLines(outcome: RolloutOutcome): string[] {
  const { failure, abort, state, backlog, prefix } = outcome;
  const lines: string[] = [];
  if (failure !== null) lines.push(`  ${failureText(failure)}`);
  else if (abort !== null)
    lines.push(`  reason: ${visible(abort.reason)}${abort.author === null ? '' : ` (${visible(abort.author)})`}`);
  lines.push(...(state === 'aborted' ? aftermathLines(outcome) : proofLines(outcome)), endingText(outcome));
  if (backlog.count > 0)
    lines.push(`${visible(backlogText(backlog))}. Check with: skerry rollout status ${shellWord(prefix)}`);
  return lines;
}

function proofLines(outcome: RolloutOutcome): string[] {
  const { leftOut, untested, gaps, unchecked, stopped } = outcome;
  const unused = untested.filter((key) => !gaps.keys.includes(key));
  return [
    ...listLine('left out as unreachable', leftOut),
    ...listLine('stopped during the rollout', [...new Set(stopped)]),
    ...listLine('no selected instance ran', unused),
    ...listLine('no health check', unchecked),
    ...gapLines(gaps),
    ...vanishedLines(outcome),
  ];
}

function vanishedLines({ vanished, prefix }: RolloutOutcome): string[] {
  if (vanished === undefined) return [];
  const subject = countOf(vanished.count, 'vanished instance');
  return [`warning: ${subject} may keep the old values; see skerry rollout status ${shellWord(prefix)}`];
}

function aftermathLines({ returning, stuck, unknown, stopped }: RolloutOutcome): string[] {
  const shown = stuck.slice(0, namesShownMax).map(({ name, reason }) => `  ${visible(`${name} is stuck: ${reason}`)}`);
  return [
    ...listLine('  stopped', [...new Set(stopped)]),
    ...listLine('  returning', returning),
    ...shown,
    ...listLine(
      '  also stuck',
      stuck.slice(shown.length).map(({ name }) => name),
    ),
    ...listLine('  state unknown', unknown),
  ];
}

export function listLine(label: string, names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`${label}: ${namesText(names)}`];
}

function endingText(outcome: RolloutOutcome): string {
  const { state, selected, unselected, healthy, keyCount, abort, reason } = outcome;
  const prefix = shellWord(outcome.prefix);
  if (state === 'aborted') {
    const others = unselected === 0 ? '' : `, and ${countOf(unselected, 'instance')} never received the change`;
    return `aborted: ${selected === 0 ? 'no instance received the change' : returnedText(outcome) + others}${hintText(outcome)}`;
  }
  if (state === 'held' || state === 'running')
    return `held: ${selected === 0 ? 'no instance has run the change' : `the change is on ${countOf(healthy, 'instance')}`}. Finish with: skerry rollout promote ${prefix}`;
  const raced = abort === null ? '' : `. An abort came too late; revert with: skerry rollout undo ${prefix}`;
  const changed = `${state}: changed ${countOf(keyCount, 'key')}`;
  if (reason === 'forced')
    return `${changed} by force, with ${countOf(healthy, 'instance')} healthy on the change${raced}`;
  if (healthy > 0) return `${changed}, after ${countOf(healthy, 'instance')} ran the change${raced}`;
  // No instance is known to be healthy. Either none ran the change, or another controller made the promotion.
  return outcome.untested.length === keyCount ? `${changed}, which no instance has run${raced}` : changed + raced;
}

/** Describes the instances after an abort. An instance counts as reverted only after it has reported its return. */
function returnedText({ selected, returned, returning, stuck, unknown, stopped }: RolloutOutcome): string {
  const [first = ''] = returned;
  if (returned.length === selected)
    return `${selected === 1 ? `${visible(first)} is` : `${selected} instances are`} back on the previous version`;
  const counts = { 'healthy on stored values': returned, returning, stuck, unknown, stopped };
  const parts = Object.entries(counts).flatMap(([label, { length }]) => (length === 0 ? [] : [`${length} ${label}`]));
  // An instance that is restarted can be selected again.
  const { size } = new Set([...returned, ...returning, ...stuck.map(({ name }) => name), ...unknown, ...stopped]);
  const processes = size < selected ? `, in ${selected} processes` : '';
  // An instance that has disappeared may have died before the change arrived.
  return `the change ${unknown.length === 0 ? 'reached' : 'was sent to'} ${countOf(size, 'instance')}${processes} (${parts.join(', ')})`;
}

function hintText({ returning, stuck, unknown, prefix, cutOff, reason }: RolloutOutcome): string {
  if (cutOff.length > 0)
    return `. If ${namesText(cutOff)} is only partitioned, run skerry rollout abort ${shellWord(prefix)} there too`;
  const isUnfinished = returning.length + stuck.length + unknown.length > 0;
  if (isUnfinished) return `. Check with: skerry rollout status ${shellWord(prefix)}`;
  return reason === 'frozen' ? '. Apply the change after the freeze, or pass --bypass REASON' : '';
}
