import type { DepartedInstances, FailedStart, Trouble } from '@skerry/delivery-records';
import { changeText } from '../../changes/lines.ts';
import { listText } from '../records/reasons.ts';
import type { LatestChange } from './latest-change.ts';

/* The sentences about trouble that the CLI and the console share. Escape them before you show them. */

export interface TroubleNote {
  readonly title: string;
  readonly text: string;
  /** What happens next, and what an operator can do. */
  readonly advice: string;
}

type TimeText = (timeMs: number) => string;

const namesShownMax = 3;
const reasonLengthMax = 160;

export function troubleNotes(
  { failedStarts, crashLooping, vanished, latestChange }: Trouble & { readonly latestChange?: LatestChange },
  timeText: TimeText,
): TroubleNote[] {
  const notes = [
    failedStarts && {
      title: 'Failed starts',
      text: failedStartsText(failedStarts),
      advice: 'The instances keep trying the stored version, one at a time, until you correct it or roll it back.',
    },
    crashLooping && {
      title: 'Crash-looping instances',
      text: departedText(crashLooping, 'repeatedly ended without a stop notice', (ms) => `last at ${timeText(ms)}`),
      advice: `${crashAdvice(crashLooping, latestChange)} This notice ends 10 minutes after the last exit.`,
    },
    vanished && {
      title: 'Vanished instances',
      text: departedText(vanished, 'ended or lost contact without a stop notice', (ms) => `since ${timeText(ms)}`),
      advice: 'Their applications may still run, but get no changes. Each new instance replaces one of them.',
    },
  ];
  return notes.filter((note) => note !== undefined);
}

/** The record outlasts the crashes, so the latest change may be their fix. An exit is recorded late, so an earlier one may be too. */
function crashAdvice({ latest }: DepartedInstances, change: LatestChange | undefined): string {
  const lastExitMs = latest.at(-1)?.timeMs ?? Infinity;
  return change !== undefined && change.line.timeMs > lastExitMs
    ? 'No exit has been recorded since the latest change, which may have fixed the cause.'
    : 'Read their logs, and check the changes before the first exit; a later change may be the fix.';
}

function failedStartsText(failed: readonly FailedStart[]): string {
  const reason = failed[0]?.reason ?? '';
  const shown = reason.length > reasonLengthMax ? `${reason.slice(0, reasonLengthMax)}…` : reason;
  return `the stored version did not start on ${listText(failed.map(({ name }) => name))}: ${shown}`;
}

function departedText({ count, latest }: DepartedInstances, event: string, timeText: TimeText): string {
  const names = latest
    .slice(-Math.min(count, namesShownMax))
    .map(({ name, timeMs }) => `${name} (${timeText(timeMs)})`);
  const more = count > names.length ? ` and ${count - names.length} more` : '';
  return `${count} ${event}${names.length === 0 ? '' : `: ${names.join(', ')}${more}`}`;
}

/** Describes the change without its time. */
export function latestChangeText({ line, source, isPartial }: LatestChange): string {
  if (source === 'versions') return `${listText(line.keys)} was written; the history does not have this change`;
  return changeText(line) + (isPartial ? ' (and possibly more keys)' : '');
}
