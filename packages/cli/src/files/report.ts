import { exitCode, type ExitCode } from '../exit-code.ts';
import { formatJson, visible } from '../output.ts';
import type { OutputFormat } from '../output.ts';
import type { Terminal } from '../terminal.ts';

export interface Skipped {
  /** A path or a key, whatever was not copied. */
  readonly name: string;
  readonly reason: string;
  /** The reason without the numbers of this one; absent: the same. */
  readonly kind?: string;
  /** Nothing is lost by it. Default false. */
  readonly harmless?: boolean;
}

/** What an import or an export has done so far. */
export class Copy {
  readonly #done: 'imported' | 'exported';
  readonly #skipped: Skipped[] = [];
  readonly #leftOut: Skipped[] = [];
  readonly #warnings: string[] = [];
  /** The number of files that `--sync` removed, or null without that flag. */
  removed: number | null = null;
  keys = 0;
  bytes = 0;

  constructor(done: 'imported' | 'exported') {
    this.#done = done;
  }

  get total(): number {
    return this.keys + this.#skipped.length;
  }

  copied(bytes: number): void {
    this.keys++;
    this.bytes += bytes;
  }

  skip(skipped: Skipped): void {
    this.#skipped.push(skipped);
  }

  /** What was not asked for is no loss. */
  leaveOut(skipped: Skipped): void {
    this.#leftOut.push(skipped);
  }

  warn(text: string): void {
    this.#warnings.push(text);
  }

  /**
   * The sum on standard output; on standard error how much was skipped for which reason, or with `verbose` each by its name. With
   * JSON all of it in one document. The exit code says whether something is missing.
   */
  print(
    terminal: Terminal,
    { output, verbose }: { readonly output: OutputFormat; readonly verbose: boolean },
  ): ExitCode {
    const skipped = this.#skipped.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const { keys, bytes, removed } = this;
    for (const warning of this.#warnings) terminal.err(`Warning: ${warning}\n`);
    if (output === 'json') {
      const leftOut = this.#leftOut.length === 0 ? {} : { leftOut: this.#leftOut.map(told) };
      terminal.out(
        formatJson({
          [this.#done]: keys,
          bytes,
          skipped: skipped.map(told),
          ...leftOut,
          ...(removed === null ? {} : { removed }),
        }),
      );
    } else {
      terminal.err(verbose ? listed('skipped', skipped) : counted('skipped', skipped));
      terminal.err(verbose ? listed('left out', this.#leftOut) : counted('left out', this.#leftOut));
      if (!verbose && skipped.length > 0) terminal.err('use -v to list them\n');
      const removal = removed === null ? '' : `; removed ${countOf(removed, 'file')}`;
      terminal.out(`${this.#done} ${countOf(keys, 'key')}, ${bytes} bytes; skipped ${skipped.length}${removal}\n`);
    }
    return skipped.every(({ harmless }) => harmless === true) ? exitCode.valid : exitCode.incomplete;
  }
}

function told({ name, reason }: Skipped): object {
  return { name, reason };
}

function listed(what: string, all: readonly Skipped[]): string {
  return all.map(({ name, reason }) => `${what} ${visible(name)}: ${visible(reason)}\n`).join('');
}

/** The most frequent reason first. */
function counted(what: string, all: readonly Skipped[]): string {
  const counts = new Map<string, number>();
  for (const { reason, kind = reason } of all) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  return [...counts]
    .toSorted(([, a], [, b]) => b - a)
    .map(([kind, count]) => `${what} ${count}: ${visible(kind)}\n`)
    .join('');
}

export function countOf(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`;
}

const spinnerEveryMs = 100;

/** A line on standard error that says what is under way; nothing when that is no terminal. */
export class Spinner {
  readonly #terminal: Terminal;
  #shownMs = Number.NEGATIVE_INFINITY;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  show(text: string): void {
    const nowMs = performance.now();
    if (!this.#terminal.errIsTty || nowMs - this.#shownMs < spinnerEveryMs) return;
    this.#shownMs = nowMs;
    this.#terminal.err(`\r${visible(text)}\u001b[K`);
  }

  /** Clears the line. */
  end(): void {
    if (this.#shownMs > Number.NEGATIVE_INFINITY) this.#terminal.err('\r\u001b[K');
  }
}
