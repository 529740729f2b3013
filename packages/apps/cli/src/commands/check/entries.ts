import { compareText } from '@skerry/base';
import type { Client } from '@skerry/client';
import { CliError, exitCode } from '@skerry/processes';
import { isSameEntry } from '@skerry/protocol';
import type { ListPage } from '../../shared/cluster/results.ts';

export type Entry = ListPage['entries'][number];

/** The number of keys per request. The node returns fewer if values are large. */
const pageLimit = 1_000;
/** The timeout for one page from one node. Its disk may be slow, but a local read needs no other node. */
export const callTimeoutMs = 5_000;

/** Reads the local view of one node in key order, and prefetches the next page. */
export class EntryReader {
  readonly #db: Client;
  readonly #signal: AbortSignal;
  readonly #prefix: string;
  #page: readonly Entry[] = [];
  #at = 0;
  #ahead: Promise<ListPage> | null = null;
  #after: string | null = '';
  /** Why {@link fill} failed, if it did. */
  failure: unknown = null;

  constructor(db: Client, signal: AbortSignal, prefix = '') {
    this.#prefix = prefix;
    this.#db = db;
    this.#signal = signal;
    this.#prefetch();
  }

  /** The current entry. Undefined if the page is exhausted: call {@link fill}, unless the reader is at its end. */
  get head(): Entry | undefined {
    return this.#page[this.#at];
  }

  get isAtEnd(): boolean {
    return this.head === undefined && this.#ahead === null;
  }

  advance(): void {
    this.#at++;
  }

  /** Loads the next page if the current one is exhausted. */
  async fill(): Promise<void> {
    try {
      await this.#fill();
    } catch (error) {
      this.failure = error;
      throw error;
    }
  }

  async #fill(): Promise<void> {
    while (this.head === undefined && this.#ahead !== null) {
      const { entries, next, timeout } = await this.#ahead;
      this.#ahead = null;
      if (timeout) throw new CliError('timeout while listing keys', exitCode.timeout);
      this.#page = entries;
      this.#at = 0;
      this.#after = next;
      this.#prefetch();
    }
  }

  #prefetch(): void {
    if (this.#after === null) return;
    const call = {
      blocking: false,
      timeoutMs: callTimeoutMs,
      signal: this.#signal,
      consistent: false,
      keysOnly: false,
    };
    this.#ahead = this.#db.list(this.#prefix, { ...call, after: this.#after, limit: pageLimit, as: 'bytes' });
    // Avoid an unhandled rejection. `fill` awaits this promise, unless another node fails first.
    this.#ahead.catch(() => {});
  }
}

/**
 * Walks all readers in step, with one page of each in memory, and reports every key that differs between them. Returns
 * the number of keys. Calls `onPage` periodically with the count so far.
 */
export async function compareReaders(
  readers: readonly EntryReader[],
  onDiffering: (key: string) => void,
  onPage: (keyCount: number) => void,
): Promise<number> {
  let keyCount = 0;
  for (;;) {
    await Promise.all(readers.map((reader) => reader.fill()));
    const open = readers.filter((reader) => !reader.isAtEnd);
    if (open.length === 0) return keyCount;
    while (open.every(({ head }) => head !== undefined)) {
      const key = lowestKey(open);
      let isSame = open.length === readers.length;
      const first = open[0]?.head;
      for (const reader of open) {
        const { head } = reader;
        if (head?.key !== key) isSame = false;
        else {
          isSame &&= first !== undefined && isSameEntry(first, head);
          reader.advance();
        }
      }
      keyCount++;
      if (!isSame) onDiffering(key);
    }
    onPage(keyCount);
  }
}

function lowestKey(readers: readonly EntryReader[]): string {
  let lowest = readers[0]?.head?.key ?? '';
  for (const { head } of readers)
    if (head !== undefined && head.key !== lowest && compareText(head.key, lowest) < 0) lowest = head.key;
  return lowest;
}

/** Reads one key from a node's local view. Returns null if the node does not have it. */
export async function readEntry(db: Client, key: string, signal: AbortSignal): Promise<Entry | null> {
  const call = { blocking: false, timeoutMs: callTimeoutMs, signal, consistent: false, keysOnly: false };
  // The key itself sorts first among all keys with this prefix.
  const { entries, timeout } = await db.list(key, { ...call, after: '', limit: 1, as: 'bytes' });
  if (timeout) throw new CliError('timeout while reading a key', exitCode.timeout);
  const [entry] = entries;
  return entry === undefined || entry.key !== key ? null : entry;
}
