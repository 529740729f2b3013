import { createReadStream, statSync, type Stats } from 'node:fs';
import { readProblem } from '@skerry/base';
import { Command, Option } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { excluding } from '../../shared/files/directory-walk.ts';
import type { EntryEncoding } from './entry-encoding.ts';
import { excludeOption } from '../../shared/files/exclude.ts';
import { importFile } from './import-file.ts';
import { importFolder, maxBytesDefault } from './import-folder.ts';
import { exactPrefixHelp } from './prefix-join.ts';
import { TransferReport } from '../../shared/files/report.ts';
import {
  bypassOption,
  isLocal,
  schemaOption,
  withBypass,
  withSkipSchema,
  type BypassFlags,
  type SchemaFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onLongInvocation,
  parseCount,
  parseSize,
  withConnection,
  withDeadline,
  withWaitRegions,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { groupOptions, sharedGroups } from '../../shared/invocation/help.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

interface ImportFlags extends ConnectionFlags, DeadlineFlags, SchemaFlags, BypassFlags {
  readonly prefix: string;
  readonly exactPrefix?: boolean;
  readonly bytes?: boolean;
  readonly local?: boolean;
  readonly maxBytes?: number;
  readonly concurrency?: number;
  readonly exclude?: readonly string[];
  readonly withHistory?: boolean;
  readonly withLeased?: boolean;
  readonly base64?: boolean;
  readonly base64Values?: boolean;
  readonly plain?: boolean;
  readonly emptyValues?: boolean;
  readonly verbose?: boolean;
}

/** The default concurrency for files, which must be read first, and for lines, which are already in memory. */
const filesMax = 32;
const linesMax = 256;

export function importCommand(context: CliContext): Command {
  const command = withSkipSchema(withWaitRegions(withDeadline(withConnection(new Command('import')))))
    .description('import keys from a directory (one key per file) or from an export of Skerry, Consul or etcd')
    .argument('<source>', 'directory, export file, or - for standard input')
    .option('--prefix <prefix>', 'prepend this prefix to each key; it usually ends with a slash', '')
    .option('--exact-prefix', exactPrefixHelp)
    .addOption(excludeOption())
    .option(
      '--with-history',
      'include .git, .hg and .svn directories, which contain old file contents and often credentials',
    )
    .option('--with-leased', 'include keys with an etcd lease or a Consul session; they become permanent')
    .addOption(
      new Option('--base64', 'the keys and values of the file are base64, as etcd prints them').conflicts([
        'base64Values',
        'plain',
      ]),
    )
    .addOption(new Option('--base64-values', 'only the values are base64, as Consul prints them').conflicts('plain'))
    .option('--plain', 'the keys and values are plain text, even if they look like base64')
    .option('--empty-values', 'entries without a value are empty; etcd prints them as it does with --keys-only')
    .option('--bytes', 'include files that are not UTF-8 text')
    .option('--max-bytes <count>', `skip files larger than this (default: ${maxBytesDefault})`, parseSize)
    .option(
      '--concurrency <count>',
      `number of concurrent writes (default: ${filesMax} for a directory, ${linesMax} for a file)`,
      parseCount,
    )
    .option('--local', 'write without a quorum (consistent=false)')
    .option('-v, --verbose', 'list the skipped and excluded items, and after a failure the imported keys')
    .addHelpText(
      'after',
      `
A file may be the output of skerry kv export --format jsonl, consul kv export, or etcdctl get -w json. It may be
compressed with gzip, xz, zstd or bzip2. The format is detected from the content. If a filter has left only
"key" and "value", give the encoding with --base64, --base64-values or --plain. Keys keep their deadlines, and keys
whose deadline has passed are left out and counted.

A directory import skips files that are too large, unreadable or not UTF-8, counts them by reason, and exits with
code 4. Special files, and files larger than an explicit --max-bytes, are also counted but leave the exit code at 0.
Symbolic links are followed if they stay inside the directory. A mounted ConfigMap is imported under its key names.

To load a file written by skerry backup save, use skerry backup restore.

Examples:
  skerry kv import /etc --prefix etc/ --exclude '*.bak' --exclude /ssl/
  skerry kv import keys.jsonl
  consul kv export | skerry kv import -
  etcdctl get --prefix '' -w json | skerry kv import -`,
    );
  groupOptions(withBypass(command), {
    'Write the keys:': ['--prefix', '--exact-prefix', '--concurrency', '--skip-schema', '--bypass', '--verbose'],
    'Import a directory:': ['--exclude', '--with-history', '--bytes', '--max-bytes'],
    'Import from etcd or Consul:': ['--with-leased', '--base64', '--base64-values', '--plain', '--empty-values'],
    [sharedGroups.consistency]: ['--local'],
  });
  return onLongInvocation<ImportFlags>(
    context,
    command,
    directWrite(async (invocation, flags, [source = '']) => {
      const { db, checkOrigin, terminal, output } = invocation;
      const verbose = flags.verbose === true;
      const copy = new TransferReport('imported', { keepsAllNames: verbose });
      try {
        await importFrom(source, { ...invocation, copy }, flags);
      } catch (error) {
        copy.printUnfinished(terminal, { verbose });
        throw error;
      }
      const code = copy.print(terminal, { output, verbose });
      // An import skips values that it finds unchanged, although an earlier run may not have replicated them.
      if (flags.waitRegions !== undefined && !checkOrigin(await db.replicated(callOptions(flags, terminal))).valid)
        throw new CliError('timeout: the keys are imported, but too few regions have confirmed them', exitCode.timeout);
      return code;
    }),
  );
}

async function importFrom(
  source: string,
  parts: Invocation & { readonly copy: TransferReport },
  flags: ImportFlags,
): Promise<void> {
  const { terminal } = parts;
  const call = {
    ...callOptions(flags, terminal),
    ...schemaOption(flags),
    ...bypassOption(flags),
    consistent: !isLocal(flags),
  };
  const { prefix, exactPrefix, maxBytes, concurrency } = flags;
  const encoding = encodingOf(flags);
  const kind = source === '-' ? null : statOf(source);
  if (kind === null || !kind.isDirectory()) {
    if (flags.exclude !== undefined || flags.withHistory === true || maxBytes !== undefined)
      throw new CliError('--exclude, --with-history and --max-bytes apply only to directories');
    const input = (signal: AbortSignal): AsyncIterable<Uint8Array> =>
      kind === null ? terminal.input(signal) : createReadStream(source, { highWaterMark: 1_024 * 1_024, signal });
    const totalBytes = kind?.isFile() === true ? kind.size : null;
    const withLeased = flags.withLeased === true;
    return importFile(input, parts, {
      name: kind === null ? 'standard input' : source,
      call,
      prefix,
      exactPrefix,
      concurrency: concurrency ?? linesMax,
      totalBytes,
      withLeased,
      encoding,
      allowsEmpty: flags.emptyValues === true,
    });
  }
  if (flags.withLeased === true) throw new CliError('--with-leased applies only to exports of Consul or etcd');
  if (encoding !== undefined) throw new CliError(`--${encoding} applies only to files`);
  if (flags.emptyValues === true) throw new CliError('--empty-values applies only to files');
  return importFolder(source, parts, {
    call,
    prefix,
    exactPrefix,
    maxBytes,
    bytes: flags.bytes === true,
    concurrency: concurrency ?? filesMax,
    isExcluded: await excluding(flags.exclude ?? []),
    withHistory: flags.withHistory === true,
  });
}

function encodingOf({ base64, base64Values, plain }: ImportFlags): EntryEncoding | undefined {
  if (base64 === true) return 'base64';
  if (base64Values === true) return 'base64-values';
  return plain === true ? 'plain' : undefined;
}

function statOf(path: string): Stats {
  try {
    return statSync(path);
  } catch (error) {
    throw new CliError(`cannot read ${path}: ${readProblem(error)}`);
  }
}
