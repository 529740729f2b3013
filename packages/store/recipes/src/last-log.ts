import { checkOptions } from '@skerry/base';
import type { CallOptions, Client } from '@skerry/client';
import { decodePosition, encodePosition, findPosition, HashedLog, positionAfter, positionStart } from './position.ts';

type LastLogDb = Pick<Client, 'get' | 'swap'> & Partial<Pick<Client, 'scope'>>;

/** Options for {@link getLastLog}. */
export interface LastLogOptions {
  /** The prefix of the keys that store the log positions, one per server. The default is `skerry/last-log/`. */
  readonly prefix?: string | undefined;
  /** Aborts the call, which then rejects with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Returns the records at the end of `rawLogs` that no caller has received yet for `server`. Each line that ends in a
 * newline is a record, and an unfinished last line is left for the next call. The log may have grown, been rotated, or
 * be an older copy than another caller's.
 *
 * Each record is returned once, because a compare-and-swap advances the stored position before the call returns. If a
 * caller crashes before it processes its records, no other caller receives them. Records can be returned twice only if
 * rotation makes the position ambiguous: with long runs of identical records, or a copy more than 512 records out of
 * date. A new log that begins with the same records as the old one is treated as an older copy.
 *
 * The swap has the client's default scope, so the call waits for a majority of the regions, or with `scope: 'region'` for the
 * home region's quorum. If it is unknown whether the position advanced, the {@link SkerryError} carries a ticket. If
 * that ticket resolves to `applied`, no other caller receives these records.
 */
export async function getLastLog(
  db: LastLogDb,
  server: string,
  rawLogs: string,
  options?: LastLogOptions,
): Promise<string>;
/**
 * Returns the records at the end of `rawLogs` that no caller has received yet for `server`. This form takes the records
 * as an array, in order, and has the same guarantees as the form that takes the log as a string.
 */
export async function getLastLog(
  db: LastLogDb,
  server: string,
  rawLogs: readonly string[],
  options?: LastLogOptions,
): Promise<string[]>;
export async function getLastLog(
  db: LastLogDb,
  server: string,
  rawLogs: string | readonly string[],
  given: LastLogOptions = {},
): Promise<string | string[]> {
  checkOptions('getLastLog()', given, ['prefix', 'signal']);
  const { prefix = 'skerry/last-log/', signal } = given;
  const records = typeof rawLogs === 'string' ? linesOf(rawLogs) : rawLogs;
  // A swap that times out could still advance the position, and so lose its records.
  const options = {
    ...(db.scope !== 'global' && { failover: false }),
    blocking: true,
    ...(signal === undefined ? {} : { signal }),
  };
  const fresh = await claim(db, `${prefix}${server}`, records, options);
  return typeof rawLogs === 'string' ? fresh.join('') : fresh;
}

async function claim(db: LastLogDb, key: string, records: readonly string[], options: CallOptions): Promise<string[]> {
  const log = new HashedLog(records);
  let { value: stored } = await db.get(key, { as: 'bytes', ...options });
  for (;;) {
    const before = stored === null ? positionStart : decodePosition(stored);
    const from = findPosition(log, before);
    if (from === records.length) return [];
    const after = encodePosition(positionAfter(log, from, before));
    const swapped = await db.swap(key, after, stored, options);
    if (swapped.outcome === 'applied') return records.slice(from);
    // Another caller advanced the position first, so continue from its position.
    stored = swapped.value;
  }
}

/** Returns the complete lines of `text`, each with its newline. */
function linesOf(text: string): string[] {
  return text.slice(0, text.lastIndexOf('\n') + 1).match(/[^\n]*\n/g) ?? [];
}
