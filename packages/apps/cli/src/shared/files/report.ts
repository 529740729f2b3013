import { exitCode, type ExitCode } from '@skerry/processes';
import type { Skipped } from './directory-walk.ts';
import type { Terminal } from '../base/terminal.ts';
import { countOf, formatJson, visible, type OutputFormat } from '../output/format.ts';

export type { Skipped };

/** An unfinished import names this many of its keys, unless it is verbose. */
const namesShownMax = 5;

/** Tracks and reports the progress of an import or an export. */
export class TransferReport {
  readonly #done: 'imported' | 'exported';
  readonly #skipped: Skipped[] = [];
  readonly #leftOut: Skipped[] = [];
  readonly #warnings: string[] = [];
  /** The first of the keys that were written, or all of them with `keepsAllNames`. */
  readonly #written: string[] = [];
  /** The keys whose write failed without a known outcome. */
  readonly #uncertain: string[] = [];
  readonly #refused: string[] = [];
  readonly #namesMax: number;
  /** The number of files that `--sync` removed, or null without that flag. */
  removed: number | null = null;
  keys = 0;
  bytes = 0;

  constructor(done: 'imported' | 'exported', { keepsAllNames = false }: { readonly keepsAllNames?: boolean } = {}) {
    this.#done = done;
    this.#namesMax = keepsAllNames ? Infinity : namesShownMax;
  }

  get total(): number {
    return this.keys + this.#skipped.length;
  }

  copied(bytes: number): void {
    this.keys++;
    this.bytes += bytes;
  }

  written(key: string, bytes: number): void {
    this.copied(bytes);
    if (this.#written.length < this.#namesMax) this.#written.push(key);
  }

  mayHaveWritten(key: string): void {
    this.#uncertain.push(key);
  }

  skip(skipped: Skipped): void {
    this.#skipped.push(skipped);
  }

  /** Like `skip`, for a key that the cluster refused. The summary names the first of these keys. */
  skipKey(skipped: Skipped): void {
    this.skip(skipped);
    this.#refused.push(skipped.name);
  }

  /** Records an item that was excluded on purpose. Unlike `skip`, it does not affect the exit code. */
  leaveOut(skipped: Skipped): void {
    this.#leftOut.push(skipped);
  }

  warn(text: string): void {
    this.#warnings.push(text);
  }

  /**
   * Prints the totals to standard output. Standard error gets the skipped items, counted by reason or, with `verbose`,
   * listed by name. JSON output has everything in one document. The exit code shows whether anything is missing.
   */
  print(
    terminal: Terminal,
    { output, verbose }: { readonly output: OutputFormat; readonly verbose: boolean },
  ): ExitCode {
    const skipped = this.#skipped.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const { keys, bytes, removed } = this;
    this.#printWarnings(terminal);
    if (output === 'json') {
      const leftOut = this.#leftOut.length === 0 ? {} : { leftOut: this.#leftOut.map(skippedJson) };
      terminal.out(
        formatJson({
          [this.#done]: keys,
          bytes,
          skipped: skipped.map(skippedJson),
          ...leftOut,
          ...(removed === null ? {} : { removed }),
        }),
      );
    } else {
      terminal.err(verbose ? listed('skipped', skipped) : counted('skipped', skipped));
      terminal.err(verbose ? listed('left out', this.#leftOut) : counted('left out', this.#leftOut));
      const refused = this.#refused.toSorted();
      if (!verbose && refused.length > 0) terminal.err(`not imported:${this.#names(refused, refused.length, false)}\n`);
      if (!verbose && skipped.length > refused.length) terminal.err('use -v to list them\n');
      const leftOut = this.#leftOut.length === 0 ? '' : `; left out ${this.#leftOut.length}`;
      const removal = removed === null ? '' : `; removed ${countOf(removed, 'file')}`;
      terminal.out(
        `${this.#done} ${countOf(keys, 'key')}, ${countOf(bytes, 'byte')}; skipped ${skipped.length}${leftOut}${removal}\n`,
      );
    }
    return skipped.every(({ harmless }) => harmless === true) ? exitCode.valid : exitCode.incomplete;
  }

  /** Reports on standard error what an import had done when it failed or was interrupted. */
  printUnfinished(terminal: Terminal, { verbose }: { readonly verbose: boolean }): void {
    this.#printWarnings(terminal);
    terminal.err(verbose ? listed('skipped', this.#skipped) : counted('skipped', this.#skipped));
    const names = (keys: readonly string[], count: number): string => this.#names(keys, count, verbose);
    const { keys } = this;
    const unknown = this.#uncertain.length;
    if (keys > 0)
      terminal.err(`The import is incomplete. It imported ${countOf(keys, 'key')}:${names(this.#written, keys)}\n`);
    if (unknown > 0)
      terminal.err(`${countOf(unknown, 'key')} may have been written:${names(this.#uncertain, unknown)}\n`);
  }

  #names(keys: readonly string[], count: number, verbose: boolean): string {
    const shown = keys.slice(0, this.#namesMax).map(visible);
    const rest = count > shown.length ? ` and ${count - shown.length} more (use -v to list all)` : '';
    return verbose ? shown.map((key) => `\n  ${key}`).join('') : ` ${shown.join(', ')}${rest}`;
  }

  #printWarnings(terminal: Terminal): void {
    for (const warning of this.#warnings) terminal.err(`Warning: ${visible(warning)}\n`);
  }
}

function skippedJson({ name, reason }: Skipped): object {
  return { name, reason };
}

function listed(what: string, all: readonly Skipped[]): string {
  return all.map(({ name, reason }) => `${what} ${visible(name)}: ${visible(reason)}\n`).join('');
}

/** Counts the items by reason, the most frequent first. */
function counted(what: string, all: readonly Skipped[]): string {
  const counts = new Map<string, number>();
  for (const { reason, kind = reason } of all) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  return [...counts]
    .toSorted(([, a], [, b]) => b - a)
    .map(([kind, count]) => `${what} ${count}: ${visible(kind)}\n`)
    .join('');
}

/** The warning for executable files whose content is stored without their mode. */
export function executableWarning(paths: readonly string[]): string {
  const [first] = paths.toSorted();
  const subject = paths.length === 1 ? `${first} is` : `${first} and ${countOf(paths.length - 1, 'other file')} are`;
  return `${subject} executable, but Skerry stores no file modes; use --executable with skerry agent`;
}
