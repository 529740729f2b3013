import { isSameValue } from '@skerry/protocol';
import type { Change, HistoryPage } from '@skerry/client';
import { Command, Option } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import { reportIfHomeIsDown } from '../../shared/history/home.ts';
import { noHistoryText, requireHistory } from './missing.ts';
import { parsePoint, parseTime, pointText, type Point } from '../../shared/history/point.ts';
import {
  differencesJson,
  hiddenKeys,
  printPatches,
  withShowSecrets,
  type SecretFlags,
} from '../../shared/history/secrets.ts';
import { expiryColumn, expiryJson } from '../../shared/output/expiry.ts';
import { formatJson, jsonValue, shorten, visible, type Column } from '../../shared/output/format.ts';
import { firstOf, jsonParts, printListing, tableParts } from '../../shared/output/listing.ts';
import { isLocal, withLocal, type CallFlags, type LocalFlags } from '../../shared/invocation/call-flags.ts';
import {
  callOptions,
  onLongInvocation,
  parseCount,
  withConnection,
  withDeadline,
  type CliContext,
  type Invocation,
} from '../../shared/invocation/command.ts';

type Row = Change<Uint8Array> & { readonly isHidden?: boolean };

interface HistoryFlags extends CallFlags, LocalFlags, SecretFlags {
  readonly prefix?: boolean;
  readonly since?: Date;
  readonly limit?: number;
}

interface DiffFlags extends CallFlags, SecretFlags {
  readonly prefix?: boolean;
  readonly since?: Point;
  readonly revision?: number;
}

const pageLimit = 256;
const cellLengthMax = 60;

export function historyCommand(context: CliContext): Command {
  const command = withLocal(
    withShowSecrets(withDeadline(withConnection(new Command('history')))),
    'read from a single node, without a quorum; the result may be stale',
  )
    .description('list the changes of a key, newest first; exit code 2 if it has none')
    .argument('<key>')
    .option('--prefix', 'list the changes of all keys with this prefix')
    .option('--since <time>', 'list only changes since a timestamp, or within a duration such as 2h', parseTime)
    .option('--limit <count>', 'maximum number of changes to list', parseCount)
    .addHelpText(
      'after',
      `
History covers registers, and lists what this region committed. REGION is where the write was made, and AUTHOR is the name
of its access token. Revision numbers differ between regions. The table shortens long values; -o json prints them whole.

Examples:
  skerry kv history app/mode
  skerry kv history app/ --prefix --since 2h`,
    );
  return onLongInvocation<HistoryFlags>(context, command, async (invocation, flags, [key = '']) => {
    const { db, terminal, output } = invocation;
    reportIfHomeIsDown(invocation);
    const seen = { count: 0, hasConflicts: false };
    const rows = firstOf(changesOf(invocation, { key, flags }, seen), flags.limit ?? Infinity);
    // The module includes a YAML parser, which would slow the start of every `kv` command.
    const { valueCell } = await import('./value-cell.ts');
    const columns = [
      ...leadingColumns.filter(({ heading }) => heading !== 'KEY' || flags.prefix === true),
      { heading: 'VALUE', cell: (row: Row) => valueCell(row, row.isHidden === true) },
      expiryColumn,
    ];
    const toJson = (change: Row): object => changeJson(change, db.home);
    await printListing(terminal, output === 'json' ? jsonParts(rows, toJson) : tableParts(rows, columns));
    if (flags.since !== undefined && !isLocal(flags))
      await warnIfOlderThanHistory(invocation, flags, { key, since: flags.since });
    if (seen.hasConflicts)
      terminal.err(`Other writes to this key lost a merge. To list them, run: skerry conflicts ls ${visible(key)}\n`);
    if (seen.count > 0 && output !== 'json' && !terminal.outClosed)
      terminal.err(`These are the revisions of ${db.home}. Other regions number the same changes differently\n`);
    if (seen.count > 0 || flags.prefix === true || flags.since !== undefined) return exitCode.valid;
    terminal.err(`${noHistoryText(key)}\n`);
    return exitCode.refused;
  });
}

async function warnIfOlderThanHistory(
  { db, terminal }: Invocation,
  flags: HistoryFlags,
  { key, since }: { readonly key: string; readonly since: Date },
): Promise<void> {
  if (terminal.outClosed) return;
  const { partitions } = await db.historyStatus({ ...callOptions(flags, terminal), under: key });
  const [shortest] = partitions.toSorted((a, b) => b.oldestMs - a.oldestMs);
  if (shortest === undefined || shortest.oldestMs <= since.getTime()) return;
  const start = new Date(shortest.oldestMs).toISOString();
  terminal.err(
    `Warning: changes before ${start} are missing; the oldest revision kept is ${shortest.oldestRevision}\n`,
  );
}

async function* changesOf(
  invocation: Invocation,
  { key, flags }: { readonly key: string; readonly flags: HistoryFlags },
  seen: { count: number; hasConflicts: boolean },
): AsyncGenerator<Row> {
  const { db, checkOrigin, terminal } = invocation;
  const options = {
    ...callOptions(flags, terminal),
    prefix: flags.prefix === true,
    consistent: !isLocal(flags),
    limit: Math.min(pageLimit, flags.limit ?? Infinity),
  };
  let before: string | null = null;
  do {
    const page: HistoryPage<Uint8Array> = checkOrigin(
      await db.history(key, { ...options, as: 'bytes', ...(before !== null && { before }) }),
    );
    // The node refuses a `since` that is older than its history, so this command filters the list itself.
    const entries = page.entries.filter(({ time }) => flags.since === undefined || time >= flags.since);
    seen.count += entries.length;
    seen.hasConflicts ||= page.conflicts;
    const hidden = await hiddenKeys(
      invocation,
      flags,
      entries.map((entry) => ({ key: entry.key, to: entry.value ?? null })),
    );
    for (const entry of entries) yield { ...entry, isHidden: hidden.has(entry.key) };
    before = entries.length < page.entries.length ? null : page.next;
  } while (before !== null);
}

const leadingColumns: readonly Column<Row>[] = [
  { heading: 'REVISION', cell: ({ revision }) => revision, alignRight: true },
  { heading: 'TIME', cell: ({ time }) => time.toISOString() },
  { heading: 'REGION', cell: ({ region }) => region },
  { heading: 'AUTHOR', cell: ({ author }) => author },
  {
    heading: 'MESSAGE',
    cell: ({ message, baseline }) =>
      message ? shorten(message, cellLengthMax) : baseline ? '(oldest value kept)' : message,
  },
  { heading: 'KEY', cell: ({ key }) => key },
];

function changeJson(change: Row, revisionRegion: string): object {
  const { revision, time, region, author, message, key, value, version, partition, deleted, purged, baseline } = change;
  return {
    revision,
    revisionRegion,
    time: time.toISOString(),
    region,
    author,
    message,
    key,
    ...(value != null && change.isHidden === true ? { hidden: true } : value !== undefined && jsonValue(value)),
    ...expiryJson(change),
    deleted,
    purged,
    baseline,
    version,
    partition,
  };
}

export function diffCommand(context: CliContext): Command {
  const command = withShowSecrets(withDeadline(withConnection(new Command('diff'))))
    .description('compare a key with an earlier value; by default, show its last change')
    .argument('<key>')
    .option('--prefix', 'compare all keys with this prefix; needs --since or --revision')
    .option('--since <point>', 'compare with the state at a timestamp, a duration ago, or a revision', parsePoint)
    .addOption(
      new Option('--revision <number>', 'compare with the state at this revision')
        .argParser(parseCount)
        .conflicts('since'),
    )
    .addHelpText(
      'after',
      `
A key that has changed and changed back is not shown. A timestamp without a zone is local time.

Examples:
  skerry kv diff app/mode
  skerry kv diff app/ --prefix --since 2h`,
    );
  return onLongInvocation<DiffFlags>(context, command, async (invocation, flags, [key = '']) => {
    const { db, checkOrigin, terminal, output } = invocation;
    reportIfHomeIsDown(invocation);
    const given = flags.revision === undefined ? flags.since : { revision: flags.revision };
    const point = given ?? (await beforeLastChange(invocation, flags, key));
    const { changes } = checkOrigin(
      await db.diff(key, {
        as: 'bytes',
        ...callOptions(flags, terminal),
        ...point,
        prefix: flags.prefix === true,
      }),
    );
    if (changes.length === 0 && flags.prefix !== true) await requireHistory(invocation, flags, key);
    if (output === 'json') terminal.out(formatJson(await differencesJson(invocation, flags, changes)));
    else if (changes.length === 0) terminal.err(`no differences since ${pointText(point)}\n`);
    else await printPatches(invocation, flags, { changes, from: pointText(point), to: 'now' });
    return exitCode.valid;
  });
}

/**
 * Finds the revision before the key's last change. Like a rollback, it skips writes that repeated the current value.
 */
async function beforeLastChange(invocation: Invocation, flags: DiffFlags, key: string): Promise<Point> {
  if (flags.prefix === true) throw new CliError('--prefix needs --since or --revision, as in --since 2h');
  const { db, checkOrigin, terminal } = invocation;
  /** The first of the latest writes that all have the current value. */
  let last: Row | undefined;
  let before: string | null = null;
  do {
    const range: { limit: number; before?: string } = before === null ? { limit: 2 } : { limit: pageLimit, before };
    const page = checkOrigin(await db.history(key, { ...callOptions(flags, terminal), ...range, as: 'bytes' }));
    for (const entry of page.entries) {
      if (last !== undefined && !isSameValue({ value: null, ...last }, { value: null, ...entry }))
        return { revision: entry.baseline ? last.revision - 1 : entry.revision };
      last = entry;
    }
    before = page.next;
  } while (before !== null);
  if (last === undefined) throw new CliError(noHistoryText(key), exitCode.refused);
  if (last.baseline) throw new CliError(`not found: history has no change of ${key}`, exitCode.refused);
  return { revision: last.revision - 1 };
}
