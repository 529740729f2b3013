import { Command, InvalidArgumentError } from 'commander';
import type { ExitCode } from '@skerry/processes';
import type { ViewResult } from '../../shared/cluster/results.ts';
import { lines, shownText, type Shown } from '../../shared/output/shown.ts';
import {
  readOptions,
  withReadFlags,
  withWriteFlags,
  writeOptions,
  type ReadFlags,
  type WriteFlags,
} from '../../shared/invocation/call-flags.ts';
import { onInvocation, withConnection, withDeadline, type Invocation } from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { withExpiry } from '../../shared/invocation/expiry-flags.ts';
import { printUpdate, printView } from '../../shared/invocation/print-responses.ts';
import type { Change } from './change.ts';
import type { TypeContext } from './type.ts';

/** Helpers that the commands of all value types share. */

/** Builds the `get` subcommand of a type. */
export function readCommand(context: TypeContext, description: string): Command {
  const command = withReadFlags(withDeadline(withConnection(new Command('get'))))
    .description(description)
    .argument('<key>');
  return onRead(context, command);
}

export function onRead(context: TypeContext, command: Command): Command {
  return onInvocation<ReadFlags>(context.cli, command, async (invocation, flags, [key = '']): Promise<ExitCode> => {
    const result = invocation.checkOrigin(await context.type.read(invocation.db, key, readOptions(flags, invocation)));
    return printView(invocation, result, (shown) => bare(shown, invocation));
  });
}

/** Formats only the value. Multiple values are printed one per line. */
function bare(shown: Shown, { terminal }: Invocation): string | Promise<string> {
  if (shown.type === 'set') return lines(shown.elements);
  if (shown.type !== 'multiRegister') return shownText(shown).then((text) => `${text}\n`);
  terminal.err(`context ${shown.context}\n`);
  return lines(shown.values);
}

export function withUpdateFlags(name: string, description: string): Command {
  return withExpiry(withWriteFlags(withDeadline(withConnection(new Command(name)))), 'unchanged')
    .description(description)
    .argument('<key>');
}

export function onUpdate<More extends object>(
  context: TypeContext,
  command: Command,
  changeOf: (invocation: Invocation, args: readonly string[], flags: WriteFlags & More) => Change | Promise<Change>,
): Command {
  return onInvocation<WriteFlags & More>(
    context.cli,
    command,
    directWrite(async (invocation, flags, args) => {
      const change = await changeOf(invocation, args, flags);
      const result = invocation.checkOrigin(
        await context.type.update(invocation.db, { key: args[0] ?? '', change }, writeOptions(flags, invocation)),
      );
      const code = await printUpdate(invocation, result);
      if (result.outcome === 'refused' && invocation.output === 'table')
        await context.type.explainRefusal?.(invocation, change, result);
      return code;
    }),
  );
}

export function parseAmount(text: string): bigint {
  if (/^[+-]?\d+$/.test(text)) return BigInt(text.replace('+', ''));
  throw new InvalidArgumentError('It must be an integer.');
}

/** Converts the value in a client response to the form that commands print. */
export function viewResult<V>(
  { value, ...rest }: Omit<ViewResult, 'view'> & { readonly value: V | null },
  shown: (value: V) => Shown | null,
): ViewResult {
  return { ...rest, view: value === null ? null : shown(value) };
}
