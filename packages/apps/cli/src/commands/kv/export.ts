import { Command, Option } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { fileOutput, terminalOutput } from '../../shared/base/output-file.ts';
import { ExportFolder } from './export-folder.ts';
import { exactPrefixHelp, requireSeparator } from './prefix-join.ts';
import { TransferReport } from '../../shared/files/report.ts';
import { countOf, visible } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import { isLocal, withLocal, type LocalFlags } from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onLongInvocation,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';
import { formatLine, storedBytes, storedOf } from '../types/records.ts';
import { pages } from './list.ts';

/** The number of keys and values per request. */
const pageLimit = 100;
/** Lines are written in chunks of about this length. */
const pieceLength = 256 * 1_024;

const deadlineLoss =
  'a file cannot hold a deadline, so an import would make the key permanent; use --format jsonl, or --without-deadlines';

interface ExportFlags extends ConnectionFlags, DeadlineFlags, LocalFlags {
  readonly prefix: string;
  readonly exactPrefix?: boolean;
  readonly withoutDeadlines?: boolean;
  readonly overwrite?: boolean;
  readonly sync?: boolean;
  readonly verbose?: boolean;
  readonly format?: 'folder' | 'jsonl';
}

export function exportCommand(context: CliContext): Command {
  const command = withLocal(
    withDeadline(withConnection(new Command('export'))),
    'read from a single node, without a quorum; the result may be stale',
  )
    .description('export keys to a directory (one file per key) or to a JSON Lines file')
    .argument('<target>', 'directory (created if needed), file (with --format jsonl), or - for standard output')
    .addOption(
      new Option(
        '--format <format>',
        '"folder": one file per key (default); "jsonl": one line per key (default for -)',
      ).choices(['folder', 'jsonl']),
    )
    .option(
      '--prefix <prefix>',
      'export only keys with this prefix; a directory export strips it from the file names',
      '',
    )
    .option('--exact-prefix', exactPrefixHelp)
    .option('--without-deadlines', 'write keys with a deadline to a directory, although their files have none')
    .option('--overwrite', 'overwrite existing files')
    .option('--sync', 'update the files that an earlier --sync wrote, and remove those of deleted keys')
    .option('-v, --verbose', 'list the skipped keys')
    .addHelpText(
      'after',
      `
--format jsonl preserves full key names, value types, binary values, deadlines and Consul's flags.
Load the file with skerry kv import.

A directory export writes registers unchanged, counters and flags as a line of text, and other types as JSON. Importing
those files creates registers without a deadline. The export skips a key, and exits with code 4, if the key is not a
valid relative path, if its path conflicts with another key, or if its file already exists with different content.
It also skips a key with a deadline, unless --without-deadlines or --sync is given.

--sync lists the files that it wrote in .skerry-sync, in the directory. It never removes any other file, or a file that
was edited since, and replaces such a file only with --overwrite.

Only the owner can read the exported files.

Examples:
  skerry kv export keys.jsonl --format jsonl
  skerry kv export - --prefix app/ | gzip > app.jsonl.gz
  skerry kv export ./copy --prefix etc/
  skerry kv export ./conf --prefix app/ --sync`,
    );
  return onLongInvocation<ExportFlags>(context, command, (invocation, flags, [target = '']) => {
    const format = flags.format ?? (target === '-' ? 'jsonl' : 'folder');
    if (format === 'jsonl' && flags.sync === true) throw new CliError('--sync applies only to a directory export');
    if (format === 'jsonl') return exportLines(invocation, flags, target);
    if (target === '-') throw new CliError('a directory cannot be written to standard output; use --format jsonl');
    return exportToFolder(invocation, flags, target);
  });
}

async function exportToFolder(invocation: Invocation, flags: ExportFlags, target: string): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const copy = new TransferReport('exported');
  const syncPrefix = flags.sync === true ? flags.prefix : null;
  const folder = new ExportFolder(target, { overwrite: flags.overwrite === true, syncPrefix, copy });
  if (syncPrefix !== null) {
    copy.removed = 0;
    // Removal comes first, because a new key may need the path of a deleted one as a directory.
    const wanted = await allPaths(invocation, flags);
    if (wanted !== null) await folder.removeStale(wanted);
    else copy.skip({ name: target, reason: 'no files were removed, because the node is behind and may lack keys' });
  }
  await eachKey(invocation, flags, copy, async (entry) => {
    const path = entry.key.slice(flags.prefix.length);
    requireSeparator(flags, path);
    // A later --sync removes the file of an expired key.
    if (entry.expiresAtMs === undefined || flags.withoutDeadlines === true || syncPrefix !== null)
      await folder.write(path, entry);
    else copy.skip({ name: entry.key, reason: deadlineLoss });
  });
  folder.finish();
  const code = copy.print(terminal, { output, verbose: flags.verbose === true });
  if (flags.format === undefined && /\.(jsonl|ndjson)$/.test(target))
    terminal.err(
      `${visible(target)} is a directory with one file per key; use --format jsonl to write a single file\n`,
    );
  if (folder.typed > 0 && output !== 'json')
    terminal.err(
      `${countOf(folder.typed, 'value')} of types other than register became plain text; use --format jsonl to ` +
        'preserve types\n',
    );
  return code;
}

/** The keys without their prefix, or null if the listing may be incomplete. */
async function allPaths(invocation: Invocation, flags: ExportFlags): Promise<ReadonlySet<string> | null> {
  const { terminal } = invocation;
  const options = { ...callOptions(flags, terminal), consistent: !isLocal(flags), keysOnly: true, limit: 1_000 };
  const paths = new Set<string>();
  for await (const { entries, behind } of pages(invocation, flags.prefix, options)) {
    if (behind === true) return null;
    for (const { key } of entries) paths.add(key.slice(flags.prefix.length));
  }
  return paths;
}

async function exportLines(invocation: Invocation, flags: ExportFlags, target: string): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const isPiped = target === '-';
  const copy = new TransferReport('exported');
  const file = isPiped ? terminalOutput(terminal) : await fileOutput(target, flags.overwrite === true);
  try {
    let text = formatLine({ kind: 'begin' });
    await eachKey(invocation, flags, copy, async (entry) => {
      const stored = storedOf(entry);
      if (stored === null) return;
      copy.copied(storedBytes(stored));
      text += formatLine({ kind: 'key', key: entry.key, stored, expiresAtMs: entry.expiresAtMs });
      if (text.length < pieceLength) return;
      await file.write(text);
      text = '';
    });
    await file.write(text + formatLine({ kind: 'end' }));
    await file.end();
  } catch (error) {
    await file.abort();
    // The reader closed the pipe (`| head`).
    if (isPiped && terminal.outClosed) return exitCode.valid;
    throw error;
  }
  // When standard output carries the export, print the summary to standard error.
  return copy.print(isPiped ? { ...terminal, out: (data) => terminal.err(String(data)) } : terminal, {
    output,
    verbose: true,
  });
}

type Entry = Parameters<typeof storedOf>[0];

async function eachKey(
  invocation: Invocation,
  flags: ExportFlags,
  copy: TransferReport,
  take: (entry: Entry) => Promise<void>,
): Promise<void> {
  const { terminal } = invocation;
  const spinner = new Spinner(terminal);
  const options = { ...callOptions(flags, terminal), consistent: !isLocal(flags), keysOnly: false, limit: pageLimit };
  try {
    for await (const { entries } of pages(invocation, flags.prefix, options)) {
      for (const entry of entries) await take(entry);
      spinner.show(`Exporting: ${countOf(copy.keys, 'key')}, ${copy.bytes} bytes`);
    }
  } finally {
    spinner.end();
  }
}
