import type { ListOptions } from '@skerry/client';
import { Command } from 'commander';
import { CliError, exitCode } from '@skerry/processes';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import type { ListPage } from '../../shared/cluster/results.ts';
import { expiryColumn, type Expiring } from '../../shared/output/expiry.ts';
import { jsonValue, shorten, type Column } from '../../shared/output/format.ts';
import { keyArgument, keyLine } from '../../shared/output/key-text.ts';
import { firstOf, jsonParts, printListing, tableParts } from '../../shared/output/listing.ts';
import { shownJsonOrError, shownOf, shownText } from '../../shared/output/shown.ts';
import { isLocal, withLocal, type LocalFlags } from '../../shared/invocation/call-flags.ts';
import {
  keyCallOptions,
  onLongInvocation,
  parseCount,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';

/** The number of keys per request. */
const pageLimit = 500;

type ListEntry = ListPage['entries'][number] & Pick<ListPage, 'region' | 'behind'>;

interface ListFlags extends ConnectionFlags, DeadlineFlags, LocalFlags {
  readonly keysOnly?: boolean;
  readonly null?: boolean;
  readonly limit?: number;
  readonly versions?: boolean;
}

export function listCommand(context: CliContext): Command {
  const command = withLocal(
    withDeadline(withConnection(new Command('ls'))),
    'read from a single node, without a quorum; the result may be stale',
  )
    .description('list the keys with a prefix, in key order')
    .argument('[prefix]', 'key prefix (default: all keys)')
    .option(
      '--keys-only',
      "print only keys, one per line; a key that contains a newline is printed as $'a\\nb', which other commands accept",
    )
    .option('-0, --null', 'with --keys-only: end each key with NUL instead of a newline, for xargs -0')
    .option('-v, --versions', 'also print the version of each key')
    .option('--limit <count>', 'maximum number of keys to list', parseCount)
    .addHelpText(
      'after',
      `
Examples:
  skerry kv ls app/
  skerry kv ls app/old/ --keys-only -0 | xargs -0 -n 1 skerry kv del`,
    );
  return onLongInvocation<ListFlags>(context, command, async (invocation, flags, [prefix = '']) => {
    const { terminal, output } = invocation;
    const keysOnly = flags.keysOnly === true;
    if (flags.null === true && (!keysOnly || output === 'json'))
      throw new CliError('--null requires --keys-only and cannot be used with -o json');
    const limit = flags.limit ?? Infinity;
    const options = { ...keyCallOptions(flags, terminal), consistent: !isLocal(flags), keysOnly };
    const found = pages(invocation, prefix, { ...options, limit: Math.min(pageLimit, limit) });
    const entries = firstOf(entriesOf(found), limit);
    let parts: AsyncIterable<string>;
    if (output === 'json') parts = jsonParts(entries, jsonOf);
    else
      parts = keysOnly
        ? keyLines(entries, flags.null === true)
        : tableParts(rowsOf(entries), [...columns, ...(flags.versions === true ? [versionColumn] : []), expiryColumn]);
    await printListing(terminal, parts);
    return exitCode.valid;
  });
}

/** Adds the responding region to each entry, because the client may fail over during the listing. */
async function* entriesOf(all: AsyncIterable<ListPage>): AsyncGenerator<ListEntry> {
  for await (const { entries, region, behind } of all) {
    const of = behind === undefined ? { region } : { region, behind };
    for (const entry of entries) yield { ...entry, ...of };
  }
}

async function* keyLines(entries: AsyncIterable<ListEntry>, isNull: boolean): AsyncGenerator<string> {
  for await (const { key } of entries) yield isNull ? `${keyArgument(key)}\0` : `${keyLine(key)}\n`;
}

interface Row extends Expiring {
  readonly key: string;
  readonly type: string;
  readonly bytes: number | null;
  readonly text: string | null;
  readonly version: string;
}

const columns: readonly Column<Row>[] = [
  { heading: 'KEY', cell: ({ key }) => key },
  { heading: 'TYPE', cell: ({ type }) => type },
  { heading: 'BYTES', cell: ({ bytes }) => bytes, alignRight: true },
  { heading: 'VALUE', cell: ({ text }) => text },
];

const versionColumn: Column<Row> = { heading: 'VERSION', cell: ({ version }) => version };

async function* rowsOf(entries: AsyncIterable<ListEntry>): AsyncGenerator<Row> {
  for await (const entry of entries) {
    const { key, value, view, version, expiresAtMs } = entry;
    yield {
      key,
      type: view?.type ?? 'register',
      bytes: value?.length ?? null,
      text: await preview(entry),
      version,
      expiresAtMs,
    };
  }
}

const previewLengthMax = 60;

async function preview(entry: ListEntry): Promise<string | null> {
  const shown = shownOf(entry);
  if (shown === null) return null;
  try {
    return shorten(await shownText(shown), previewLengthMax);
  } catch (error) {
    // A document that cannot be loaded must not hide the keys after it.
    return `(${(error as Error).message})`;
  }
}

async function jsonOf({ key, value, view, ...rest }: ListEntry): Promise<object> {
  return { key, ...(value && jsonValue(value)), ...(view && { view: await shownJsonOrError(view) }), ...rest };
}

/** Yields all pages in order. Throws if one times out, because the list would be incomplete. */
export async function* pages(
  { db, checkOrigin }: ClientInvocation,
  prefix: string,
  options: Omit<ListOptions<'bytes'>, 'after' | 'as'>,
): AsyncGenerator<ListPage> {
  let after: string | null = '';
  while (after !== null) {
    const page: ListPage = checkOrigin(await db.list(prefix, { ...options, after, as: 'bytes' }));
    if (page.timeout) throw new CliError('timeout', exitCode.timeout);
    yield page;
    after = page.next;
  }
}
