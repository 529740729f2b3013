import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { readReceipt, resolveTicket } from './outcomes.ts';
import type { CallFlags } from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onInvocation,
  parseHandle,
  withConnection,
  withDeadline,
  withWaitRegions,
  type CliContext,
} from '../../shared/invocation/command.ts';
import { notAppliedText, printReceipt, printWrite } from '../../shared/invocation/print-responses.ts';

export function receiptCommand(context: CliContext): Command {
  const receipt = new Command('receipt').addHelpText(
    'after',
    `
States:
  accepted    the write is durable and is waiting for a quorum
  promoted    the write became the key's value
  merged      the write was merged into the key's value
  superseded  a later write won; see skerry conflicts ls
  rejected    the write could not be applied
  unknown     the responding node has no record of the write

Example:
  skerry receipt wait RECEIPT --timeout 5000`,
  );
  const show = withDeadline(withConnection(new Command('show')))
    .description('print the current state of a quorum-less write')
    .argument('<receipt>');
  const wait = withWaitRegions(withDeadline(withConnection(new Command('wait'))))
    .description('wait until a quorum-less write leaves the accepted state, and print its state')
    .argument('<receipt>');
  for (const [command, waitUntilKnown] of [
    [show, false],
    [wait, true],
  ] as const) {
    receipt.addCommand(
      onInvocation<CallFlags>(context, command, async (invocation, flags, [given = '']) => {
        const name = parseHandle(given);
        if (!name.includes(':'))
          throw new CliError(
            `${name} is not a receipt. A write with --local prints a receipt such as region-1:0:5f0c9a7be214-1`,
            exitCode.refused,
          );
        const result = await readReceipt(invocation.db, name, {
          ...callOptions(flags, invocation.terminal),
          waitUntilKnown,
        });
        return printReceipt(invocation, result);
      }),
    );
  }
  return receipt;
}

export function resolveCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('resolve'))).argument(
    '<ticket>',
    'ticket printed by the command that timed out',
  );
  return onInvocation<CallFlags>(context, command, async (invocation, flags, [ticket = '']) => {
    const result = await resolveTicket(invocation.db, parseHandle(ticket), callOptions(flags, invocation.terminal));
    if (result.succeeded === false) invocation.terminal.err('The transaction ran else, and not then.\n');
    // A ticket does not name its key, so any value may be secret.
    if (result.outcome !== 'notApplied' || invocation.output === 'json')
      return printWrite(invocation, result, result.value !== null);
    // This call has not timed out. Scripts still get the exit code that the write would have had.
    invocation.terminal.err(`${notAppliedText}\n`);
    return exitCode.timeout;
  });
}
