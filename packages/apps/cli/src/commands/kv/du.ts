import { Command } from 'commander';
import { compareText } from '@skerry/base';
import { CliError, exitCode } from '@skerry/processes';
import { jsonText } from '../../shared/base/json.ts';
import type { ListPage } from '../../shared/cluster/results.ts';
import { countOf, formatJson, formatTable, type Column } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import {
  callOptions,
  onLongInvocation,
  parseCount,
  withConnection,
  withDeadline,
  type CliContext,
  type DeadlineFlags,
} from '../../shared/invocation/command.ts';
import type { ConnectionFlags } from '../../shared/invocation/settings.ts';
import { pages } from './list.ts';

/** The number of keys per request. A node also limits the bytes of a page, and yields to other requests within it. */
const pageLimit = 1_000;
/** The size that a counter or a flag counts as. */
const numberBytes = 8;

interface DuFlags extends ConnectionFlags, DeadlineFlags {
  readonly depth?: number;
  readonly separator?: string;
  readonly limit?: number;
}

interface Usage {
  readonly prefix: string;
  keys: number;
  bytes: number;
}

export function duCommand(context: CliContext): Command {
  const command = withDeadline(withConnection(new Command('du')))
    .description('show which prefixes take the most space')
    .argument('[prefix]', 'count only the keys with this prefix (default: all keys)')
    .option('--depth <levels>', 'how many levels below the prefix to tell apart (default: 1)', parseCount)
    .option('--separator <text>', 'the text that ends a level of a key (default: /)')
    .option('--limit <count>', 'maximum number of prefixes to show (default: 20)', parseCount)
    .addHelpText(
      'after',
      `
The command adds up the keys and current values that the token may read, before compression. Each key counts in one row.
It reads them from one node without a quorum, so it also works when the disks are full. The history, logs and expired
values take further space, which skerry status shows for a full disk.

Examples:
  skerry kv du
  skerry kv du app/ --depth 2 -o json`,
    );
  return onLongInvocation<DuFlags>(context, command, async (invocation, flags, [prefix = '']) => {
    const { terminal, output } = invocation;
    const { depth = 1, separator = '/', limit = 20 } = flags;
    if (separator === '') throw new CliError('--separator must not be empty');
    const largest = new LargestPrefixes(limit);
    const total = { keys: 0, bytes: 0 };
    const spinner = new Spinner(terminal);
    let [region, behind]: [string | null, boolean] = [null, false];
    try {
      const options = { ...callOptions(flags, terminal), consistent: false, limit: pageLimit };
      for await (const page of pages(invocation, prefix, options)) {
        for (const entry of page.entries) {
          const bytes = bytesOf(entry);
          largest.add(groupOf(entry.key, { start: prefix.length, depth, separator }), bytes);
          total.keys++;
          total.bytes += bytes;
        }
        region = page.region ?? region;
        behind ||= page.behind === true;
        spinner.show(`Counting: ${countOf(total.keys, 'key')}`);
      }
    } finally {
      spinner.end();
    }
    const { prefixes, omitted } = largest.finish();
    if (output === 'json') terminal.out(formatJson({ region, ...total, prefixes, omitted, ...(behind && { behind }) }));
    else {
      const rest =
        omitted === 0 ? '' : `; ${omitted} smaller ${omitted === 1 ? 'prefix is' : 'prefixes are'} not shown`;
      if (prefixes.length > 0) terminal.out(formatTable(prefixes, columns));
      terminal.out(`total: ${sizeText(total.bytes)} in ${countOf(total.keys, 'key')}${rest}\n`);
    }
    return exitCode.valid;
  });
}

const columns: readonly Column<Usage>[] = [
  { heading: 'SIZE', cell: ({ bytes }) => sizeText(bytes), alignRight: true },
  { heading: 'KEYS', cell: ({ keys }) => keys, alignRight: true },
  { heading: 'PREFIX', cell: ({ prefix }) => (prefix === '' ? '(top level)' : prefix) },
];

/** Adds up keys that arrive in order, and forgets the small prefixes that they have passed. */
class LargestPrefixes {
  readonly #limit: number;
  /** The prefixes that later keys may still belong to, each a prefix of the next. */
  readonly #open: Usage[] = [];
  #closed: Usage[] = [];
  #count = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(prefix: string, bytes: number): void {
    while (!prefix.startsWith(this.#open.at(-1)?.prefix ?? '')) this.#closed.push(this.#open.pop() as Usage);
    if (this.#closed.length > 2 * this.#limit + pageLimit) this.#closed = this.#largestOf(this.#closed);
    let usage = this.#open.at(-1);
    if (usage?.prefix !== prefix) {
      this.#open.push((usage = { prefix, keys: 0, bytes: 0 }));
      this.#count++;
    }
    usage.keys++;
    usage.bytes += bytes;
  }

  finish(): { readonly prefixes: readonly Usage[]; readonly omitted: number } {
    const prefixes = this.#largestOf([...this.#closed, ...this.#open]);
    return { prefixes, omitted: this.#count - prefixes.length };
  }

  #largestOf(all: Usage[]): Usage[] {
    return all.sort((a, b) => b.bytes - a.bytes || compareText(a.prefix, b.prefix)).slice(0, this.#limit);
  }
}

/** The key up to the end of the last of its first `depth` separators after `start`. */
function groupOf(
  key: string,
  { start, depth, separator }: { readonly start: number; readonly depth: number; readonly separator: string },
): string {
  let end = start;
  for (let level = 0; level < depth; level++) {
    const at = key.indexOf(separator, end);
    if (at < 0) break;
    end = at + separator.length;
  }
  return key.slice(0, end);
}

function bytesOf({ key, value, view }: ListPage['entries'][number]): number {
  return Buffer.byteLength(key) + (view === undefined ? (value?.length ?? 0) : viewBytes(view));
}

function viewBytes(view: NonNullable<ListPage['entries'][number]['view']>): number {
  const sum = (parts: readonly Uint8Array[]): number => parts.reduce((bytes, { length }) => bytes + length, 0);
  switch (view.type) {
    case 'map':
      return Buffer.byteLength(jsonText(view.map));
    case 'register':
      return view.value.length;
    case 'multiRegister':
      return sum(view.values);
    case 'set':
      return sum(view.elements);
    case 'document':
      return sum(view.chunks);
    case 'counter':
    case 'boundedCounter':
    case 'flag':
      return numberBytes;
  }
}

function sizeText(bytes: number): string {
  const units = ['KiB', 'MiB', 'GiB'];
  const power = Math.min(units.length, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return power === 0 ? `${bytes} B` : `${(bytes / 1_024 ** power).toFixed(1)} ${units[power - 1]}`;
}
