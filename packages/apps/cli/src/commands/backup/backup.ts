import { shellWord } from '@skerry/base';
import type { ChangeRule } from '@skerry/delivery-records';
import { Command, Option } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import { accessCounts, missingAccess, restoreAccess } from './access.ts';
import {
  deliveryTexts,
  deliveryUnder,
  hasSchemas,
  restoreDelivery,
  ruleCounts,
  type SavedDelivery,
} from './delivery-records.ts';
import { findAllNodes } from './all-nodes.ts';
import { collectionPaths, saveAllNodes } from './collect.ts';
import { askAboutExpiring, type ExpiringChoice } from './expiring-keys.ts';
import { isEmpty, requireEmptyCluster } from './empty-cluster.ts';
import { backupInput, rereadableInput } from './input.ts';
import { mergeBackups } from './merge.ts';
import {
  readBackup,
  type BackupAccess,
  type BackupRecord,
  type BackupHeader,
  type BackupInput,
  type BackupKey,
  type BackupSchema,
} from './read.ts';
import {
  restore,
  type RestoreMode,
  type RestoreOptions,
  type RestoreCounts,
  skipEarlierRevisions,
  restoreLockRegions,
} from './restore.ts';
import { backupChunks } from './save.ts';
import { gapsOf, localBackupChunks } from './save-local.ts';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { fileOutput, terminalOutput } from '../../shared/base/output-file.ts';
import type { Terminal } from '../../shared/base/terminal.ts';
import { countOf, formatJson, visible, type OutputFormat } from '../../shared/output/format.ts';
import { keyFromArgument } from '../../shared/output/key-text.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import type { LockAssignment } from '../../shared/regions/lock-rules.ts';
import { SchemaApi } from '../../delivery/shared/rules/schema-api.ts';
import {
  bypassOption,
  schemaOption,
  withBypass,
  withSkipSchema,
  type BypassFlags,
  type SchemaFlags,
} from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  collect,
  onRun,
  runInvocation,
  settingsOf,
  withConnection,
  withDeadline,
  withOutput,
  type CliContext,
  type DeadlineFlags,
  type Invocation,
} from '../../shared/invocation/command.ts';
import { directWrite } from '../../shared/invocation/direct-write.ts';
import { groupOptions } from '../../shared/invocation/help.ts';
import { requireHome, runInHomeRegion } from '../../shared/invocation/one-region.ts';
import { allEndpointsOf, resolveOutput, type ConnectionFlags } from '../../shared/invocation/settings.ts';

const withAccessHelp = 'include roles, token hashes, issuers and identity rules';
const withoutHelp = 'leave out the write to this key at which replicas have halted; repeatable';

export function backupCommand(context: CliContext): Command {
  const backup = new Command('backup').addHelpText(
    'after',
    `
Examples:
  skerry backup save monday.jsonl
  skerry backup save - | gzip > monday.jsonl.gz
  skerry backup verify monday.jsonl.gz
  gunzip < monday.jsonl.gz | skerry backup verify -
  skerry backup restore monday.jsonl --mode merge
  skerry backup restore monday.jsonl --mode rewind --prefix app/`,
  );
  for (const make of [saveCommand, collectCommand, mergeCommand, verifyCommand, listCommand, restoreCommand])
    backup.addCommand(make(context));
  return backup;
}

interface SaveFlags extends ConnectionFlags {
  readonly prefix: string;
  readonly local?: boolean;
  readonly overwrite?: boolean;
  readonly withAccess?: boolean;
}

function saveCommand(context: CliContext): Command {
  const command = withConnection(new Command('save'))
    .description("save a snapshot of the region's keys to a file that only its owner can read")
    .argument('<file>', 'output file, or - for standard output')
    .option('--prefix <prefix>', 'save only keys with this prefix', '')
    .option('--local', "save one node's state and its pending writes; works without a quorum")
    .option('--with-access', withAccessHelp)
    .option('--overwrite', 'overwrite the file if it exists')
    .addHelpText(
      'after',
      `
A backup contains values of all types, their versions and deadlines, schemas, apply records, lock regions and the
conflict ledger.
It includes every consistent write acknowledged before it, and each transaction entirely or not at all. The region stays
available.

With --local, it has what the first endpoint that responds has, including pending quorum-less writes. That works
without a quorum, and on a halted node. It can lack recent writes and contain half of a cross-partition transaction.
If the node hosts only some partitions, the command names the others, and exits with code 4.`,
    );
  return onRun<SaveFlags>(context, command, (flags, [file = '']) => {
    const { terminal } = context;
    const destination = { file, overwrite: flags.overwrite, terminal, output: resolveOutput(flags, terminal.env) };
    if (flags.local !== true)
      return runInvocation(context, flags, (invocation) =>
        writeBackup(backupChunks(invocation, flags, context.credentials), destination, 'saved'),
      );
    const settings = settingsOf(context, flags);
    return writeBackup(localBackupChunks(settings, flags, terminal.interrupted), destination, 'saved');
  });
}

interface MergeFlags extends ConnectionFlags {
  readonly without?: readonly string[];
  readonly allowIncomplete?: boolean;
  readonly overwrite?: boolean;
}

function mergeCommand(context: CliContext): Command {
  const command = withOutput(new Command('merge'))
    .description("merge several nodes' local backups into one, as replication would have merged their data")
    .argument('<file>', 'output file, or - for standard output')
    .argument('<backups...>', 'files of skerry backup save --local, from any regions of one cluster')
    .option('--without <key>', withoutHelp, collect)
    .option('--allow-incomplete', 'merge although the backup of a node is missing, or lacks its recent writes')
    .option('--overwrite', 'overwrite the file if it exists')
    .addHelpText(
      'after',
      `
The command needs no cluster, and holds the data in memory. Each write counts once, and a key that one node has deleted
does not return from another. The result has no conflict ledger. See docs/bad-writes.md.`,
    );
  return onRun<MergeFlags>(context, command, async (flags, [file = '', ...names]) => {
    const { terminal } = context;
    const destination = { file, overwrite: flags.overwrite, terminal, output: resolveOutput(flags, terminal.env) };
    const without = (flags.without ?? []).map(keyFromArgument);
    return (await mergeInto(destination, names, { without, allowIncomplete: flags.allowIncomplete === true })).code;
  });
}

async function mergeInto(
  destination: Destination,
  names: readonly string[],
  options: { readonly without: readonly string[]; readonly allowIncomplete: boolean },
): Promise<{ readonly code: ExitCode; readonly lacksWrites: boolean }> {
  const { terminal } = destination;
  let lacksWrites = false;
  async function* chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    const inputs = names.map((name) => backupInput(name, terminal));
    const merged = await mergeBackups(inputs, { ...options, signal: terminal.interrupted });
    lacksWrites = merged.lacksWrites;
    for (const warning of merged.warnings) terminal.err(warning);
    for (const piece of merged.pieces) yield Buffer.from(piece);
  }
  return { code: await writeBackup(chunks(), destination, 'merged'), lacksWrites };
}

type CollectFlags = Pick<SaveFlags, keyof ConnectionFlags | 'prefix' | 'withAccess'> & Pick<MergeFlags, 'without'>;

function collectCommand(context: CliContext): Command {
  const command = withConnection(new Command('collect'))
    .description(
      'save the local backup of every reachable node of every region, and merge them; works without a quorum',
    )
    .argument('<directory>', 'new or empty directory for the backups')
    .option('--without <key>', withoutHelp, collect)
    .option('--prefix <prefix>', 'save only keys with this prefix', '')
    .option('--with-access', withAccessHelp)
    .addHelpText(
      'after',
      `
The command finds the nodes through any endpoint. It keeps their backups in DIRECTORY/nodes, and writes the result of
skerry backup merge to DIRECTORY/merged.jsonl. It names each node that it could not save, and then exits with code 4.
Evicted regions are left out. See docs/bad-writes.md.`,
    );
  return onRun<CollectFlags>(context, command, async (flags, [directory = '']) => {
    const { terminal } = context;
    if (directory === '' || directory === '-') throw new CliError('name a directory for the backups');
    const without = (flags.without ?? []).map(keyFromArgument);
    const settings = settingsOf(context, flags);
    const { output, credentials } = settings;
    const caller = { credentials, signal: terminal.interrupted };
    const nodes = await findAllNodes(allEndpointsOf(settings), caller);
    const { files, isComplete } = await saveAllNodes(nodes, { directory, scope: flags }, { terminal, caller });
    const paths = collectionPaths(directory);
    if (output === 'table')
      terminal.out(`saved ${files.length} of ${countOf(nodes.nodes.length, 'node')} in ${visible(paths.nodes)}\n`);
    try {
      const { code, lacksWrites } = await mergeInto({ file: paths.merged, overwrite: false, terminal, output }, files, {
        without,
        allowIncomplete: true,
      });
      return isComplete && !lacksWrites ? code : exitCode.incomplete;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const again = [
        `skerry backup merge ${shellWord(paths.merged)} ${shellWord(paths.nodes)}/*.jsonl`,
        ...(flags.without ?? []).map((key) => `--without ${shellWord(key)}`),
        ...(isComplete ? [] : ['--allow-incomplete']),
      ];
      throw new CliError(
        `${error.message}\nThe nodes are saved, so correct and repeat only the merge: ${again.join(' ')}`,
      );
    }
  });
}

interface Destination {
  readonly file: string;
  readonly overwrite: boolean | undefined;
  readonly terminal: Terminal;
  readonly output: OutputFormat;
}

async function writeBackup(
  chunks: AsyncIterable<Uint8Array>,
  { file, overwrite, terminal, output }: Destination,
  verb: 'saved' | 'merged',
): Promise<ExitCode> {
  const isPiped = file === '-';
  const target = isPiped ? terminalOutput(terminal) : await fileOutput(file, overwrite === true);
  const pieces = verb === 'saved' ? explainingLoss(chunks, terminal) : chunks;
  async function* bytes(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const piece of pieces) {
      await target.write(piece);
      yield piece;
    }
  }
  // Verify the backup while writing it, because the output may be a pipe that cannot be read back.
  const { head, ...counts } = await scanBackup({ name: 'the backup', bytes }, terminal)
    .then(async (contents) => {
      await target.end();
      return contents;
    })
    .catch(async (error: unknown) => {
      await target.abort();
      throw error;
    });
  const source = head.nodes === undefined ? head.region : `${head.region}/${head.node}`;
  if (!isPiped && file !== '/dev/stdout')
    printSummary(terminal, output, { head, counts, text: `${verb} ${countsText(counts)} of ${visible(source)}` });
  return warnOfGaps(head, terminal);
}

function warnOfGaps(head: BackupHeader, terminal: Terminal): ExitCode {
  const gaps = gapsOf(head);
  for (const gap of gaps) terminal.err(`Warning: ${gap}\n`);
  return gaps.length === 0 ? exitCode.valid : exitCode.incomplete;
}

async function* explainingLoss(
  pieces: AsyncIterable<Uint8Array>,
  { interrupted }: Terminal,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* pieces;
  } catch (error) {
    if (interrupted.aborted || isTypedError(error) || error instanceof CliError) throw error;
    throw new CliError(
      'the connection to the node was lost during the backup, and nothing was saved. Run the command again',
    );
  }
}

interface Counts extends SavedDelivery {
  readonly keys: number;
  readonly conflicts: number;
  readonly access: readonly BackupAccess[];
  readonly lockRules: readonly LockAssignment[];
}

/** Reads the entire backup and summarizes its contents. Throws if a checksum does not match. */
async function scanBackup(
  input: BackupInput,
  terminal: Terminal,
  onKey: (key: BackupKey) => void = () => {},
): Promise<Counts & { readonly head: BackupHeader }> {
  const spinner = new Spinner(terminal);
  let head: BackupHeader | null = null;
  const counts = {
    keys: 0,
    conflicts: 0,
    access: [] as BackupAccess[],
    lockRules: [] as LockAssignment[],
    schemas: [] as BackupSchema[],
    applyRecords: [] as BackupRecord[],
    schemaRecords: [] as BackupRecord[],
    changeRules: [] as ChangeRule[],
  };
  try {
    for await (const item of readBackup(input)) {
      if (item.kind === 'head') head = item.head;
      else if (item.kind === 'conflict') counts.conflicts++;
      else if (item.kind === 'lockRegion') counts.lockRules.push(item.rule);
      else if (item.kind === 'schema') counts.schemas.push(item);
      else if (item.kind === 'applyRecord') counts.applyRecords.push(item);
      else if (item.kind === 'schemaRecord') counts.schemaRecords.push(item);
      else if (item.kind === 'changeRule') counts.changeRules.push(item.rule);
      else if (item.kind === 'replicaState') continue;
      else if (item.kind !== 'key') counts.access.push(item);
      else {
        onKey(item.key);
        counts.keys++;
        spinner.show(`Reading: ${countOf(counts.keys, 'key')}`);
      }
      terminal.interrupted.throwIfAborted();
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isOfInput = code !== undefined && !(error instanceof CliError) && !isTypedError(error);
    throw isOfInput && !terminal.interrupted.aborted ? new CliError(`cannot read ${input.name}: ${message}`) : error;
  } finally {
    spinner.end();
  }
  if (head === null) throw new CliError(`${input.name} is empty`);
  return { head, ...counts };
}

function verifyCommand(context: CliContext): Command {
  const command = withOutput(new Command('verify'))
    .description('verify that a backup is complete and that its checksums match')
    .argument('<file>', 'backup file, or - for standard input');
  return onRun<ConnectionFlags>(context, command, async (flags, [file = '']) => {
    const { terminal } = context;
    const output = resolveOutput(flags, terminal.env);
    const { head, ...counts } = await scanBackup(backupInput(file, terminal), terminal);
    const text = `whole: ${countsText(counts)} of ${visible(head.region)} in ${visible(head.cluster)}, ${timeOf(head)}`;
    printSummary(terminal, output, { head, counts, text });
    return warnOfGaps(head, terminal);
  });
}

function listCommand(context: CliContext): Command {
  const command = new Command('ls')
    .description('list the keys in a backup with their versions')
    .argument('<file>', 'backup file, or - for standard input')
    .option('--prefix <prefix>', 'list only keys with this prefix', '');
  return onRun<{ prefix: string }>(context, command, async ({ prefix }, [file = '']) => {
    const { terminal } = context;
    await scanBackup(backupInput(file, terminal), terminal, ({ key, version }) => {
      if (key.startsWith(prefix)) terminal.out(`${version}  ${visible(key)}\n`);
    });
    return exitCode.valid;
  });
}

interface RestoreFlags extends ConnectionFlags, DeadlineFlags, SchemaFlags, BypassFlags {
  readonly mode?: RestoreMode;
  readonly as?: 'new';
  readonly prefix: string;
  readonly otherCluster?: boolean;
  readonly allowIncomplete?: boolean;
  readonly reuseRevisions?: boolean;
  readonly withAccess?: boolean;
  readonly expiringKeys?: ExpiringChoice;
  readonly yes?: boolean;
}

function restoreCommand(context: CliContext): Command {
  const command = withSkipSchema(withDeadline(withConnection(new Command('restore'))))
    .description('restore a backup into a running region, which replicates it to the other regions')
    .argument('<file>', 'backup file, or - for standard input')
    .addOption(
      new Option(
        '--mode <mode>',
        'merge: restore only missing keys; rewind: reset keys to the backup and delete keys that are not in it',
      ).choices(['merge', 'rewind']),
    )
    .addOption(
      new Option('--as <what>', 'new: restore into an empty cluster; every linked region must be reachable').choices([
        'new',
      ]),
    )
    .option('--prefix <prefix>', 'restore only keys with this prefix', '')
    .option(
      '--with-access',
      'also restore missing roles, tokens, issuers and identity rules, including those deleted since the backup',
    )
    .addOption(
      new Option(
        '--expiring-keys <choice>',
        'what to do with missing keys that have a deadline, such as ended sessions (default: ask)',
      ).choices(['restore', 'skip']),
    )
    .option('--other-cluster', 'allow a backup from a different cluster')
    .option('--allow-incomplete', 'allow a local backup that lacks writes or partitions, or may have wrong values')
    .option(
      '--reuse-revisions',
      'restore into an empty region that refuses to skip its earlier etcd and Consul revisions',
    )
    .option('-y, --yes', 'rewind without asking for confirmation')
    .addHelpText(
      'after',
      `
The backup is verified first, so a corrupt or truncated file changes nothing. Locks, election keys and other keys
attached to a lease are skipped. To resume an interrupted restore, run the same command again. A backup from a pipe is
copied to a temporary file first.

Each value appears whole or not at all. Values that merges have grown beyond the limits need the right to operate. A key
that cannot be restored is named, and the command exits with code 4 after all other keys.

Keys keep their deadlines. A saved value whose deadline has passed is skipped and counted, and a rewind deletes its key.
Before it brings back other keys with a deadline in a cluster that has had data, the command asks, even with --yes.
Without a terminal, it changes nothing unless you pass --expiring-keys.

A restore that would violate the cluster's schemas, protections or freezes changes nothing. Missing apply records, schemas,
protections and freezes are restored last, and existing ones are kept in every mode. The command names each record that
the cluster refuses, and then exits with code 4.

If all regions are lost, start them empty, and restore with --as new. If any region survives, you need no backup: an empty
region that joins it receives all data. See docs/backup.md.`,
    );
  groupOptions(withBypass(command), {
    'Select what to restore:': ['--mode', '--as', '--prefix', '--expiring-keys', '--with-access'],
    'Override a safety check:': [
      '--yes',
      '--other-cluster',
      '--allow-incomplete',
      '--reuse-revisions',
      '--skip-schema',
      '--bypass',
    ],
  });
  const run = directWrite<RestoreFlags>(async (invocation, flags, [file = '']) => {
    const mode = modeOf(flags);
    const input = await rereadableInput(file, invocation.terminal);
    try {
      return await restoreFrom(input, { invocation, context }, { ...flags, mode });
    } finally {
      await input.close();
    }
  });
  return onRun<RestoreFlags>(context, command, (flags, args) =>
    runInHomeRegion(context, flags, (invocation) => run(invocation, flags, args)),
  );
}

async function restoreFrom(
  input: BackupInput,
  { invocation, context }: { readonly invocation: Invocation; readonly context: CliContext },
  flags: RestoreFlags & { readonly mode: RestoreMode },
): Promise<ExitCode> {
  const { terminal, output } = invocation;
  const { mode, prefix, withAccess = false } = flags;
  let keys = 0;
  let hasDeadlines = false;
  const { head, access, lockRules, ...saved } = await scanBackup(input, terminal, ({ key, expiresAtMs }) => {
    if (!key.startsWith(prefix)) return;
    keys++;
    hasDeadlines ||= expiresAtMs !== undefined;
  });
  // Reading a large backup takes long enough for the connection to move.
  requireHome(invocation);
  if (flags.as === 'new') await requireEmptyCluster(invocation, context.connect);
  else if (flags.otherCluster !== true) requireSameCluster(invocation, input.name, head);
  if (!prefix.startsWith(head.prefix))
    throw new CliError(
      `${input.name} contains only keys that start with ${visible(head.prefix)}. ` +
        `Restore it with --prefix ${visible(head.prefix)}`,
    );
  requireUsable(input.name, head, flags);
  warnOfGaps(head, terminal);
  if (withAccess && head.access !== true)
    throw new CliError(
      `${input.name} was saved without --with-access, so it has no roles or tokens. Nothing was changed. Omit that flag`,
    );
  const isNew = flags.as === 'new';
  const endpoint = invocation.db.connection?.url ?? null;
  const api = { endpoints: endpoint === null ? [] : [endpoint], credentials: context.credentials ?? {} };
  const missing = withAccess ? await missingAccess(access, api, context) : [];
  if (mode === 'rewind' && flags.yes !== true) await confirm(terminal, prefix, { head, keys });
  const call = { ...callOptions(flags, terminal), consistent: true };
  if (isNew || (await isEmpty(invocation, call)))
    await skipEarlierRevisions(
      invocation,
      { savedAtMs: head.timeMs, isNew, reuseRevisions: flags.reuseRevisions === true },
      context.credentials,
    );
  const schemaApi = new SchemaApi(api, terminal);
  const writes = {
    call: { ...call, ...schemaOption(flags), ...bypassOption(flags) },
    hasSchemas: await hasSchemas(schemaApi),
    decideExpiring: hasDeadlines ? expiringDecision(invocation, flags) : undefined,
  };
  const restored = await restore(input, invocation, { mode, prefix, isNew, keys, ...writes });
  const rules = lockRules.filter((rule) => rule.prefix.startsWith(prefix));
  const lockRegions = await restoreLockRegions(rules, invocation, call);
  const accessResult = await restoreAccess(missing, api, context);
  const wanted = deliveryUnder(saved, prefix);
  const { failed, ...delivery } = await restoreDelivery(wanted, { ...invocation, schemaApi, call });
  const others = {
    ...(rules.length > 0 && { lockRegions }),
    ...(withAccess && accessCounts(accessResult.restored)),
    ...(Object.values(wanted).some(({ length }) => length > 0) && delivery),
  };
  if (output === 'json') terminal.out(formatJson({ ...restored, expired: restored.expired || undefined, ...others }));
  else {
    terminal.out(restoredText(restored, mode));
    if (lockRegions > 0) terminal.out(`restored ${countOf(lockRegions, 'lock-region rule')}\n`);
    if (withAccess) terminal.out(`restored ${accessText(accessResult.restored)}\n`);
    for (const text of deliveryTexts(delivery)) terminal.out(`restored ${text}\n`);
  }
  if (!withAccess && access.length > 0)
    terminal.err(`The backup also has ${accessText(access)}. To restore them, use --with-access\n`);
  if (restored.failed !== undefined)
    terminal.err(
      `The restore is incomplete: ${countOf(restored.failed, 'key')} failed. Fix the causes above, and run it again with --mode ${mode}\n`,
    );
  return failed === 0 && restored.failed === undefined && accessResult.isComplete
    ? exitCode.valid
    : exitCode.incomplete;
}

function expiringDecision(
  invocation: Invocation,
  { as, expiringKeys }: RestoreFlags,
): RestoreOptions['decideExpiring'] {
  if (expiringKeys === 'skip') return async () => 'skip';
  return expiringKeys === 'restore' || as === 'new' ? undefined : (keys) => askAboutExpiring(invocation, keys);
}

function modeOf({ mode, as }: RestoreFlags): RestoreMode {
  if (mode !== undefined && as !== undefined) throw new CliError('--mode and --as cannot be used together');
  if (mode === undefined && as === undefined)
    throw new CliError('choose how to restore: --mode merge, --mode rewind, or --as new for an empty region');
  return mode ?? 'merge';
}

/** A merge only adds missing keys, so it can use a backup that lacks some. The other modes take the backup for the whole truth. */
function requireUsable(file: string, head: BackupHeader, { mode, as, allowIncomplete }: RestoreFlags): void {
  if (head.missing !== undefined && mode === 'rewind')
    throw new CliError(
      `${file} lacks the partitions ${head.missing.join(', ')}, so a rewind would delete their keys. Nothing was ` +
        'changed. Complete it with skerry backup merge, or use --mode merge',
    );
  const gaps = gapsOf(head);
  const isHarmful = (head.diverged ?? []).length > 0 || (gaps.length > 0 && (mode === 'rewind' || as === 'new'));
  if (isHarmful && allowIncomplete !== true)
    throw new CliError(
      `${gaps.join('. Also, ')}. Nothing was changed. To restore this backup anyway, pass --allow-incomplete`,
      exitCode.refused,
    );
}

/** Refuses a backup of another cluster, whose keys may have the same names. */
function requireSameCluster({ db }: Invocation, file: string, { cluster }: BackupHeader): void {
  const here = db.connection?.cluster ?? null;
  if (here !== null && here !== cluster)
    throw new CliError(
      `${file} is a backup of cluster ${visible(cluster)}, but this is cluster ${visible(here)}. Nothing was ` +
        'changed. Use --other-cluster to restore it anyway',
      exitCode.refused,
    );
}

async function confirm(
  terminal: Terminal,
  prefix: string,
  { head, keys }: { readonly head: BackupHeader; readonly keys: number },
): Promise<void> {
  const what = prefix === '' ? 'every key' : `every key that starts with ${visible(prefix)}`;
  const question = `Rewind ${what} to its state at ${timeOf(head)} (${countOf(keys, 'key')}), in all regions?`;
  const reply = await terminal.ask(`${question} [y/N] `);
  if (reply === null)
    throw new CliError(
      'refused: a rewind needs confirmation, but there is no terminal. Use --yes to confirm. Nothing was changed',
      exitCode.refused,
    );
  if (!/^\s*y(es)?\s*$/i.test(reply)) throw new CliError('refused: nothing was changed', exitCode.refused);
}

function printSummary(
  terminal: Terminal,
  output: OutputFormat,
  { head, counts, text }: { readonly head: BackupHeader; readonly counts: Counts; readonly text: string },
): void {
  const { cluster, region, node, prefix, timeMs } = head;
  const { keys, conflicts, access, lockRules, schemas, applyRecords, schemaRecords, changeRules } = counts;
  const others = {
    ...(lockRules.length > 0 && { lockRegions: lockRules.length }),
    ...(head.access && accessCounts(access)),
    ...(schemas.length + applyRecords.length > 0 && { schemas: schemas.length, applyRecords: applyRecords.length }),
    ...(schemaRecords.length > 0 && { schemaRecords: schemaRecords.length }),
    ...(changeRules.length > 0 && ruleCounts(changeRules)),
  };
  const json = { cluster, region, node, prefix, timeMs, keys, conflicts, ...others, missingPartitions: head.missing };
  terminal.out(output === 'json' ? formatJson(json) : `${text}\n`);
}

function countsText(counts: Counts): string {
  const { keys, conflicts, access, lockRules, schemas, applyRecords, schemaRecords, changeRules } = counts;
  const parts = [
    countOf(keys, 'key'),
    ...deliveryTexts({
      schemas: schemas.length,
      schemaRecords: schemaRecords.length,
      applyRecords: applyRecords.length,
      ...ruleCounts(changeRules),
    }),
    ...(lockRules.length === 0 ? [] : [countOf(lockRules.length, 'lock-region rule')]),
    ...(access.length === 0 ? [] : [accessText(access)]),
  ];
  return `${parts.join(', ')}${conflicts === 0 ? '' : ` and ${countOf(conflicts, 'conflict')}`}`;
}

function accessText(access: readonly BackupAccess[]): string {
  return Object.entries(accessCounts(access))
    .map(([kinds, count]) => countOf(count, kinds.slice(0, -1)))
    .join(', ');
}

function restoredText(
  { written, kept, deleted, held, expired, expiring, failed }: RestoreCounts,
  mode: RestoreMode,
): string {
  const others = [
    ...(kept === 0 ? [] : [`${kept} ${mode === 'merge' ? 'already existed' : 'unchanged'}`]),
    ...(deleted === 0 ? [] : [`${deleted} deleted (not in the backup${expired === 0 ? '' : ', or expired'})`]),
    ...(held === 0 ? [] : [`${held} skipped (attached to a lease)`]),
    ...(expired === 0 ? [] : [`${expired} skipped (expired)`]),
    ...(expiring === undefined ? [] : [`${expiring} skipped (with a deadline)`]),
    ...(failed === undefined ? [] : [`${failed} failed`]),
  ];
  return `restored ${[countOf(written, 'key'), ...others].join('; ')}\n`;
}

function timeOf({ timeMs }: BackupHeader): string {
  return new Date(timeMs)
    .toISOString()
    .replace('T', ' ')
    .replace(/\.\d+Z$/, ' UTC');
}
