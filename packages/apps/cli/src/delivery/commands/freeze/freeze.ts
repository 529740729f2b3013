import { durationMsOf } from '@skerry/base';
import { utcText } from '@skerry/delivery';
import type { Freeze } from '@skerry/delivery-records';
import { Command, InvalidArgumentError } from 'commander';
import { CliError, timestampOf } from '@skerry/processes';
import { freezeState } from '../../shared/rules/rule-text.ts';
import { listCommand, onSet, removeCommand, setCommand, type ScopeFlags } from '../../shared/rules/rule-commands.ts';
import type { CliContext } from '../../../shared/invocation/command.ts';

/** The value of `--from` or `--until`. */
interface Moment {
  readonly text: string;
  readonly timeMs: number;
  readonly isDuration: boolean;
}

interface FreezeFlags extends ScopeFlags {
  readonly from?: Moment;
  readonly until: Moment;
}

export function freezeCommand(context: CliContext): Command {
  const freeze = new Command('freeze').addHelpText(
    'after',
    `
During a freeze, nodes refuse every change of its keys, and a running rollout of them aborts. A freeze ends by itself. A change
in between needs --bypass REASON. See docs/protect.md.

Examples:
  skerry freeze set launch --keys 'prod/**' --until 2h -m "product launch"
  skerry freeze set holidays --keys 'prod/**' --from 2027-12-20T17:00+01:00 --until 2028-01-04T08:00+01:00
  skerry freeze ls
  skerry freeze rm launch`,
  );
  const set = setCommand('freeze')
    .option('--from <time>', 'when the freeze begins: a timestamp, or a duration from now (default: now)', parseMoment)
    .requiredOption('--until <time>', 'when keys can change again: a timestamp, or a duration from now', parseMoment)
    .addHelpText(
      'after',
      `
A timestamp without a zone is local time. A date means the start of that day, so --until 2028-01-04 allows changes on
January 4. The command prints both times in UTC.`,
    );
  onSet<FreezeFlags>(context, set, (scope, flags) => ({
    kind: 'freeze',
    ...scope,
    ...timesOf(flags),
  }));
  const list = listCommand<Freeze>(context, 'freeze', [
    { heading: 'STATE', cell: (rule) => freezeState(rule) },
    { heading: 'FROM', cell: ({ fromMs }) => (fromMs === null ? null : utcText(fromMs)) },
    { heading: 'UNTIL', cell: ({ untilMs }) => utcText(untilMs) },
  ]);
  return freeze.addCommand(set).addCommand(list).addCommand(removeCommand(context, 'freeze'));
}

function parseMoment(given: string): Moment {
  const text = given.trim();
  if (text === 'now') return { text, timeMs: Date.now(), isDuration: true };
  const durationMs = durationMsOf(text.replace(/\s+from now$/, ''));
  const time = durationMs === null ? timestampOf(text) : new Date(Math.ceil((Date.now() + durationMs) / 1_000) * 1_000);
  if (time === null || Number.isNaN(time.getTime()))
    throw new InvalidArgumentError(
      'It must be a timestamp such as 2027-12-20T17:00Z, a date such as 2027-12-20, or a duration such as 2h or 3d.',
    );
  return { text, timeMs: time.getTime(), isDuration: durationMs !== null };
}

function timesOf({ from: given, until }: FreezeFlags): Pick<Freeze, 'fromMs' | 'untilMs'> {
  const from = given?.text === 'now' ? undefined : given;
  const end = utcText(until.timeMs);
  if (from !== undefined && until.isDuration)
    throw new CliError(`--until ${until.text} could count from now or from --from; give it as a timestamp`);
  if (until.timeMs <= Date.now())
    throw new CliError(
      `--until ${end} is in the past; check the date and the time zone. To end a freeze, use skerry freeze rm`,
    );
  if (from !== undefined && from.timeMs >= until.timeMs)
    throw new CliError(`--from ${utcText(from.timeMs)} must be before --until ${end}`);
  return { fromMs: from?.timeMs ?? null, untilMs: until.timeMs };
}
