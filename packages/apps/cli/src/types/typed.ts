import { Command, InvalidArgumentError } from 'commander';
import type { ExitCode } from '@skerry/processes';
import type { Change, TypedValueType, ViewResult } from '../cluster/database.ts';
import { lines, shownText, type Shown } from '../output/shown.ts';
import {
  readOptions,
  withReadFlags,
  withWriteFlags,
  writeOptions,
  type ReadFlags,
  type WriteFlags,
} from '../session/call-flags.ts';
import { onSession, withConnection, withDeadline, type CliContext, type Session } from '../session/command.ts';
import { directWrite } from '../session/direct-write.ts';
import { printUpdate, printView } from '../session/print-responses.ts';

/** Helpers that the commands of all value types share. */

/** Builds the `get` subcommand of a type. */
export function readCommand(context: CliContext, type: TypedValueType, description: string): Command {
  const command = withReadFlags(withDeadline(withConnection(new Command('get'))))
    .description(description)
    .argument('<key>');
  return onRead(context, command, type);
}

export function onRead(context: CliContext, command: Command, type: TypedValueType): Command {
  return onSession<ReadFlags>(context, command, async (session, flags, [key = '']): Promise<ExitCode> => {
    const result = await session.db.read(key, type, readOptions(flags, session));
    return printView(session, result, (shown) => bare(shown, session));
  });
}

/** Formats only the value. Multiple values are printed one per line. */
function bare(shown: Shown, { terminal }: Session): string | Promise<string> {
  if (shown.type === 'set') return lines(shown.elements);
  if (shown.type !== 'multiRegister') return shownText(shown).then((text) => `${text}\n`);
  terminal.err(`context ${shown.context}\n`);
  return lines(shown.values);
}

export function withUpdateFlags(name: string, description: string): Command {
  return withWriteFlags(withDeadline(withConnection(new Command(name))))
    .description(description)
    .argument('<key>');
}

export function onUpdate<More extends object>(
  context: CliContext,
  command: Command,
  changeOf: (session: Session, args: readonly string[], flags: WriteFlags & More) => Change | Promise<Change>,
): Command {
  return onSession<WriteFlags & More>(
    context,
    command,
    directWrite(async (session, flags, args) => {
      const change = await changeOf(session, args, flags);
      return printUpdate(session, await session.db.update(args[0] ?? '', change, writeOptions(flags, session)));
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
