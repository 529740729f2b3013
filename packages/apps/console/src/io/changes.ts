import { SkerryError, type Change, type Client, type HistoryPage } from '@skerry/client';
import { encryptionOfValues } from '@skerry/delivery';
import { secretKeys } from './validation.ts';

export interface ChangeFilter {
  /** Part of the author's name, in any case. If it is empty, changes without an author match too. */
  readonly author: string;
  readonly showsLocks: boolean;
}

export interface ChangeQuery {
  /** A key, or with `isPrefix` a prefix. */
  readonly name: string;
  readonly isPrefix: boolean;
  readonly count: number;
  readonly filter?: ChangeFilter | undefined;
}

export interface ListedChange {
  readonly change: Change<Uint8Array>;
  /** The key has no later change, not even one that the filter omits. */
  readonly isLatest: boolean;
  /** True if the value must be hidden. It is false for an encrypted file, whose description is shown instead. */
  readonly isSecret: boolean;
}

export interface Changes {
  readonly entries: readonly ListedChange[];
  /** The number of changes that were read, including those that the filter omits. */
  readonly scanned: number;
  readonly hasMore: boolean;
  readonly hasConflicts: boolean;
}

const lockKey = /^skerry\/(?:lock|election)\//;
/**
 * Nodes cannot filter history, so the page does. It scans at most this many changes for each change that it should
 * show.
 */
const scannedPerChangeMax = 400;
const scanPageChanges = 256;

/** Returns null if history is off. The reads are local, so that history stays visible without a quorum. */
export async function readChanges(db: Client, query: ChangeQuery): Promise<Changes | null> {
  const { name, isPrefix, count } = query;
  const options = { prefix: isPrefix, as: 'bytes', consistent: false, blocking: false, timeoutMs: 5_000 } as const;
  const found: Omit<ListedChange, 'isSecret'>[] = [];
  const seenKeys = new Set<string>();
  let [scanned, hasConflicts] = [0, false];
  let before: string | null = null;
  try {
    do {
      const limit = scanned === found.length ? count - found.length : scanPageChanges;
      const page: HistoryPage<Uint8Array> = await db.history(name, {
        ...options,
        limit,
        ...(before === null ? {} : { before }),
      });
      for (const change of page.entries) {
        if (matches(change, query)) found.push({ change, isLatest: !seenKeys.has(change.key) });
        seenKeys.add(change.key);
      }
      scanned += page.entries.length;
      hasConflicts ||= page.conflicts;
      before = page.next;
    } while (before !== null && found.length < count && scanned < count * scannedPerChangeMax);
  } catch (error) {
    if (error instanceof SkerryError && error.code === 'HISTORY_DISABLED') return null;
    throw error;
  }
  const shown = found.slice(0, count);
  const keys = shown.map(({ change }) => change.key);
  const secrets = await secretKeys(db, keys);
  const entries = shown.map((entry) => ({
    ...entry,
    isSecret: secrets.has(entry.change.key) && encryptionOfValues(entry.change.key, [entry.change.value]) === null,
  }));
  return { entries, scanned, hasMore: before !== null || found.length > count, hasConflicts };
}

function matches({ key, author }: Change<Uint8Array>, { name, filter }: ChangeQuery): boolean {
  if (filter === undefined) return true;
  // Locks are shown despite the filter if the requested prefix is itself among the lock keys.
  if (!filter.showsLocks && lockKey.test(key) && !lockKey.test(name)) return false;
  return (author ?? '').toLowerCase().includes(filter.author.toLowerCase());
}
