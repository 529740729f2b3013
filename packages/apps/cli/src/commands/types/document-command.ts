import { createReadStream } from 'node:fs';
import { readProblem, readText } from '@skerry/base';
import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { jsonText, parseJson } from '../../shared/base/json.ts';
import { watchUntilAborted } from '../../shared/cluster/client-invocation.ts';
import { applyEdit, parseDelete, parseEdit } from './edits.ts';
import { expiryJson, removalText } from '../../shared/output/expiry.ts';
import { formatJson, visible } from '../../shared/output/format.ts';
import { shownText, type Shown } from '../../shared/output/shown.ts';
import {
  readAtMost,
  readOptions,
  withReadFlags,
  withWriteFlags,
  writeOptions,
  type ReadFlags,
  type WriteFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  onInvocation,
  parseCount,
  parseSize,
  withConnection,
  withDeadline,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { withExpiry } from '../../shared/invocation/expiry-flags.ts';
import { printUpdate, printView } from '../../shared/invocation/print-responses.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';
import type { Change } from './change.ts';
import { conflictsCommand, copyCommand, infoCommand, warnOfFullHistory } from './document-history-commands.ts';
import type { TypeContext } from './type.ts';

/** Nodes limit a document to 100,000 operations, so larger input is most likely the wrong file. */
const inputBytesMaxDefault = 4 * 1_024 * 1_024;

interface SetFlags extends WriteFlags {
  readonly file?: string;
  readonly base?: string;
  readonly maxBytes: number;
}

export function docCommand(context: TypeContext): Command {
  const doc = new Command('doc').addHelpText(
    'after',
    `
Examples:
  skerry doc set app/note '{"title":"Shopping","lines":["bread"]}'
  skerry doc edit app/note title=Groceries 'lines[]=milk'
  skerry doc edit app/note 'lines[0][0:0]=rye ' count:=2
  skerry doc get app/note`,
  );
  for (const make of [getCommand, setCommand, editCommand, watchCommand, infoCommand, conflictsCommand, copyCommand])
    doc.addCommand(make(context));
  return doc;
}

function getCommand(context: TypeContext): Command {
  const command = withReadFlags(withDeadline(withConnection(new Command('get'))))
    .description('print a document as JSON; exit code 2 if the key does not exist')
    .argument('<key>');
  return onInvocation<ReadFlags>(context.cli, command, async (invocation, flags, [key = '']) => {
    const result = invocation.checkOrigin(await context.type.read(invocation.db, key, readOptions(flags, invocation)));
    if (invocation.output !== 'json') warnOfFullHistory(invocation, key, result.history);
    return printView(invocation, result, async (shown) => {
      // Control characters are printed as JSON escapes, so that they cannot affect the terminal.
      const lines = jsonText(await contentOf(shown), 2).split('\n');
      return lines.map((line) => `${visible(line)}\n`).join('');
    });
  });
}

function setCommand(context: TypeContext): Command {
  const command = withExpiry(withWriteFlags(withDeadline(withConnection(new Command('set')))), 'unchanged')
    .description('set a document to a JSON object, changing only the parts that differ')
    .argument('<key>')
    .argument('[json]', 'a JSON object, or - to read it from standard input')
    .option('--file <path>', 'read the JSON object from this file')
    .option('--base <path>', 'a file with the document as you read it; only your differences from it are written')
    .option('--max-bytes <count>', 'size limit of the file or standard input', parseSize, inputBytesMaxDefault)
    .addHelpText(
      'after',
      `
The command compares objects by field, lists by item, and strings by character, so concurrent edits to other
parts are preserved. If several clients create a document concurrently, their documents and lists are merged.
To replace a string as a whole, use skerry doc edit KEY PATH=TEXT.`,
    );
  return onInvocation<SetFlags>(
    context.cli,
    command,
    directWrite(async (invocation, flags, [key = '', json]) => {
      const content = parseObject(await readDocument(invocation, json, flags));
      const { base: file } = flags;
      const base = file !== undefined && {
        base: parseObject(await readDocument(invocation, undefined, { ...flags, file })),
      };
      const change = { type: 'document', content, ...base } as const;
      const result = invocation.checkOrigin(
        await context.type.update(invocation.db, { key, change }, writeOptions(flags, invocation)),
      );
      return printUpdate(invocation, result);
    }),
  );
}

function editCommand(context: TypeContext): Command {
  const command = withExpiry(withWriteFlags(withDeadline(withConnection(new Command('edit')))), 'unchanged')
    .description('edit parts of a document, creating it if it does not exist')
    .argument('<key>')
    .argument('[edits...]', 'PATH=TEXT, PATH:=JSON, PATH[]=TEXT or PATH[FROM:TO]=TEXT')
    .option('--delete <path>', 'delete the value at this path; repeatable', (path, all: string[]) => [...all, path], [])
    .addHelpText(
      'after',
      `
Edits:
  title=Hello         set a string; if two clients set it concurrently, one value wins
  count:=3            set any JSON value
  tags[]=new          append to a list, creating it if needed; tags[]:=JSON appends a JSON value
  body[0:5]=Howdy     replace characters 0 to 4; body[5:5]=, inserts a comma; concurrent edits merge
  a.b[0]["x.y"]=1     use a nested path

All edits in one command are applied as a single change.`,
    );
  return onInvocation<WriteFlags & { delete: readonly string[] }>(
    context.cli,
    command,
    directWrite(async (invocation, flags, [key = '', ...args]) => {
      const edits = [...args.map(parseEdit), ...flags.delete.map(parseDelete)];
      if (edits.length === 0)
        throw new CliError('no edits given: specify an edit such as title=Hello, or --delete PATH');
      const change: Change = {
        type: 'document',
        edit: (draft, text) => {
          for (const each of edits) applyEdit(draft, each, text);
        },
      };
      const result = invocation.checkOrigin(
        await context.type.update(invocation.db, { key, change }, writeOptions(flags, invocation)),
      );
      return printUpdate(invocation, result);
    }),
  );
}

function watchCommand(context: TypeContext): Command {
  const command = withConnection(new Command('watch'))
    .description('print a document as one line of JSON, and again after each change, until interrupted')
    .argument('<key>')
    .option('--count <count>', 'exit after this many lines', parseCount);
  return onInvocation<ConnectionFlags & { count?: number }>(
    context.cli,
    command,
    async (invocation, flags, [key = '']) => {
      const { terminal, output } = invocation;
      let left = flags.count ?? Infinity;
      for await (const { events } of watchUntilAborted(invocation, key, { cursor: '', signal: terminal.interrupted })) {
        for (const event of events) {
          const { value, view, version } = event;
          if (left-- <= 0) return exitCode.valid;
          if (value !== null && view?.type !== 'document')
            throw new CliError(`${key} is now a ${view?.type ?? 'register'}, not a document`, exitCode.refused);
          if (output === 'json')
            terminal.out(
              formatJson({
                document: view === undefined ? null : await contentOf(view),
                version,
                ...expiryJson(event),
              }),
            );
          else terminal.out(view === undefined ? `${removalText(event)}\n` : `${visible(await shownText(view))}\n`);
        }
        if (left <= 0) break;
      }
      return exitCode.valid;
    },
  );
}

async function contentOf(shown: Shown): Promise<unknown> {
  return shown.type === 'document' ? shown.read() : null;
}

async function readDocument(
  invocation: Invocation,
  argument: string | undefined,
  { file, maxBytes }: SetFlags,
): Promise<string> {
  if ((argument === undefined) === (file === undefined))
    throw new CliError('doc set needs exactly one document: a JSON argument, - for standard input, or --file PATH');
  if (file === undefined && argument !== '-') return argument ?? '';
  const name = file ?? 'standard input';
  try {
    const bytes = await readAtMost(file === undefined ? invocation.terminal.input() : createReadStream(file), maxBytes);
    if (bytes !== null) return readText(bytes);
  } catch (error) {
    throw new CliError(`cannot read ${name}: ${readProblem(error)}`);
  }
  throw new CliError(
    `${name} exceeds ${maxBytes} bytes, which is too large for a document. To allow more, raise --max-bytes`,
  );
}

function parseObject(text: string): Record<string, unknown> {
  let value: unknown;
  try {
    value = parseJson(text);
  } catch (error) {
    throw new CliError(`the document is ${(error as Error).message}`);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new CliError('a document must be a JSON object, such as {"title":"Hello"}');
  return value as Record<string, unknown>;
}
