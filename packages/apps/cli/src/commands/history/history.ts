import type { HistoryStatus } from '@skerry/client';
import { Command } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { reportIfHomeIsDown } from '../../shared/history/home.ts';
import { formatJson, formatTable } from '../../shared/output/format.ts';
import type { CallFlags } from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onInvocation,
  withConnection,
  withDeadline,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';

export function historyCommand(context: CliContext): Command {
  const history = new Command('history').addHelpText(
    'after',
    `
History is on in new regions; skerry history enable turns it on in others. These commands apply to the home region only.
To list the changes of a key, use skerry kv history.

Examples:
  skerry history status
  skerry history status prod/
  skerry history enable --home region-2`,
  );
  for (const make of [statusCommand, enableCommand, disableCommand]) history.addCommand(make(context));
  return history;
}

function subcommand(name: string, description: string): Command {
  return withDeadline(withConnection(new Command(name))).description(description);
}

function statusCommand(context: CliContext): Command {
  const command = subcommand('status', 'show whether history is on, how far back it goes, and its size').argument(
    '[prefix]',
    'show how far back it goes for the keys with this prefix, instead of for all keys',
  );
  return onInvocation<CallFlags>(context, command, async (invocation, flags, [under = '']) => {
    reportIfHomeIsDown(invocation);
    return printStatus(
      invocation,
      await invocation.db.historyStatus({ ...callOptions(flags, invocation.terminal), under }),
    );
  });
}

function enableCommand(context: CliContext): Command {
  const command = subcommand('enable', 'start recording history');
  return onInvocation<CallFlags>(context, command, async (invocation, flags) => {
    reportIfHomeIsDown(invocation);
    return printStatus(invocation, await invocation.db.setHistory(true, callOptions(flags, invocation.terminal)));
  });
}

function disableCommand(context: CliContext): Command {
  const command = subcommand('disable', 'stop recording history, and drop all of it').option(
    '-y, --yes',
    'do not ask for confirmation; required without a terminal',
  );
  return onInvocation<CallFlags & { yes?: boolean }>(context, command, async (invocation, flags) => {
    const { db, terminal } = invocation;
    reportIfHomeIsDown(invocation);
    const reply = flags.yes === true ? 'yes' : await terminal.ask(`Drop all history of ${db.home}? [y/N] `);
    if (reply === null)
      throw new CliError(`refused: this drops all history of ${db.home}. To do that, add --yes`, exitCode.refused);
    if (!/^\s*y(es)?\s*$/i.test(reply)) throw new CliError('refused: nothing was changed', exitCode.refused);
    return printStatus(invocation, await db.setHistory(false, callOptions(flags, terminal)));
  });
}

function printStatus({ db, terminal, output }: Invocation, status: HistoryStatus): ExitCode {
  const { enabled, partitions } = status;
  if (output === 'json') {
    terminal.out(formatJson({ region: db.home, enabled, partitions }));
    return exitCode.valid;
  }
  const recording = partitions.filter((partition) => partition.enabled);
  const state = enabled
    ? 'enabled'
    : recording.length === 0
      ? 'disabled'
      : `enabled in ${recording.length} of ${partitions.length} partitions`;
  terminal.out(`history is ${state} in ${db.home}\n`);
  if (recording.length > 0)
    terminal.out(
      formatTable(recording, [
        { heading: 'PARTITION', cell: ({ partition }) => partition, alignRight: true },
        { heading: 'REVISION', cell: ({ revision }) => revision, alignRight: true },
        { heading: 'OLDEST', cell: ({ oldestRevision }) => oldestRevision, alignRight: true },
        { heading: 'SINCE', cell: ({ oldestMs }) => (oldestMs ? new Date(oldestMs).toISOString() : null) },
        { heading: 'BYTES', cell: ({ bytes }) => bytes, alignRight: true },
      ]),
    );
  return exitCode.valid;
}
