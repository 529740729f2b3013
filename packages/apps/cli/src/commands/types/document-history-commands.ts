/* The subcommands of `skerry doc` that concern a document's history. */
import { shellWord } from '@skerry/base';
import type { DocumentConflict, DocumentHistory, Response } from '@skerry/client';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { Command } from 'commander';
import { jsonText } from '../../shared/base/json.ts';
import { pathText } from './edits.ts';
import { formatJson, formatTable, visible } from '../../shared/output/format.ts';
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
import { describeFailure, printUpdate } from '../../shared/invocation/print-responses.ts';
import type { TypeContext } from './type.ts';

const warningPercent = 80;

/** Uses standard error, because scripts take all of standard output for the document. */
export function warnOfFullHistory({ terminal }: Invocation, key: string, history: DocumentHistory | undefined): void {
  if (history === undefined || history.percent < warningPercent) return;
  terminal.err(
    `Warning: the history is ${history.percent}% full, and a full document is read-only. To start a new history, run: skerry doc copy ${visible(shellWord(key))} NEW-KEY\n`,
  );
}

function readCommand(name: string, description: string): Command {
  return withReadFlags(withDeadline(withConnection(new Command(name))))
    .description(description)
    .argument('<key>');
}

export function infoCommand({ cli }: TypeContext): Command {
  const command = readCommand('info', "show how full a document's history is");
  return onInvocation<ReadFlags>(cli, command, async (invocation, flags, [key = '']) => {
    const { history = null, ...read } = invocation.checkOrigin(
      await invocation.db.document(key).get(readOptions(flags, invocation)),
    );
    return printRead(invocation, { ...read, value: history }, { name: 'history', text: historyText });
  });
}

function historyText({ percent, operations, operationsMax, bytes, bytesMax }: DocumentHistory): string {
  return `history ${percent}% full: ${operations} of ${operationsMax} operations, ${bytes} of ${bytesMax} bytes\n`;
}

export function conflictsCommand({ cli }: TypeContext): Command {
  const command = readCommand('conflicts', 'list the values that lost concurrent assignments in a document');
  return onInvocation<ReadFlags>(cli, command, async (invocation, flags, [key = '']) => {
    const read = invocation.checkOrigin(await invocation.db.document(key).conflicts(readOptions(flags, invocation)));
    return printRead(invocation, read, { name: 'conflicts', text: conflictsText });
  });
}

function conflictsText(conflicts: readonly DocumentConflict[]): string {
  if (conflicts.length === 0) return 'no conflicts\n';
  return formatTable(
    conflicts.flatMap(({ path, value, lost }) => lost.map((loser) => ({ path, value, loser }))),
    [
      { heading: 'PATH', cell: ({ path }) => pathText(path) },
      { heading: 'VALUE', cell: ({ value }) => jsonText(value) },
      { heading: 'LOST', cell: ({ loser }) => jsonText(loser) },
    ],
  );
}

function printRead<V>(
  { terminal, output }: Invocation,
  { value, ...read }: Response<V>,
  { name, text }: { readonly name: string; readonly text: (value: V) => string },
): ExitCode {
  const failed = describeFailure(read);
  if (output === 'json') terminal.out(formatJson({ ...read, [name]: value }));
  else if (failed !== null) terminal.err(`${failed.text}\n`);
  else if (value === null) terminal.err('not found\n');
  else terminal.out(text(value));
  return failed?.code ?? (value === null ? exitCode.refused : exitCode.valid);
}

export function copyCommand({ cli }: TypeContext): Command {
  const command = withExpiry(withWriteFlags(withDeadline(withConnection(new Command('copy')))), 'unchanged')
    .description("copy a document's content and deadline to a new key, without its history")
    .argument('<key>')
    .argument('<new-key>');
  return onInvocation<WriteFlags>(
    cli,
    command,
    directWrite(async (invocation, flags, [key = '', newKey = '']) => {
      const reading = readOptions(flags, invocation);
      const target = invocation.db.document(newKey);
      const source = invocation.checkOrigin(await invocation.db.document(key).get(reading));
      const present = await target.get(reading);
      const failed = describeFailure(source) ?? describeFailure(present);
      if (failed !== null) throw new CliError(`${failed.text}; nothing was copied`, failed.code);
      if (source.value === null) throw new CliError(`${visible(key)} does not exist`, exitCode.refused);
      if (present.value !== null)
        throw new CliError(
          `${visible(newKey)} already exists; choose another key, or delete it first`,
          exitCode.refused,
        );
      const { expiresAtMs } = source;
      const deadline = flags.expiresIn === undefined && expiresAtMs !== undefined && { expiresAtMs };
      const options = { ...deadline, ...writeOptions(flags, invocation) };
      const { value: _, ...written } = invocation.checkOrigin(await target.save(source.value, options));
      return printUpdate(invocation, { ...written, view: null });
    }),
  );
}
