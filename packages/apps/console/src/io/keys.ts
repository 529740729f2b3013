import type { Client, Conflict, ConflictPage, Entry } from '@skerry/client';
import type { ListKeys } from '../model/folders.ts';

const timeoutMs = 2_000;
const bounded = { blocking: false, timeoutMs } as const;

/** Lists keys with local reads, which work without a quorum. */
export function listKeys(db: Client): ListKeys {
  return async (prefix, { after, limit }) => {
    const page = await db.list(prefix, {
      ...bounded,
      consistent: false,
      keysOnly: true,
      limit,
      ...(after === null ? {} : { after }),
    });
    if (page.timeout) throw new Error(`no response within ${timeoutMs / 1_000} s`);
    return { keys: page.entries.map(({ key }) => key), next: page.next };
  };
}

/** Reads a key of any type. Returns null if it does not exist, and throws on a timeout. */
export function readKey(db: Client, key: string, consistent: boolean): Promise<Entry<Uint8Array> | null> {
  return readEntry(db, key, { consistent });
}

/** Like {@link readKey}. With `withExpired`, it also returns the entry of a hidden value. */
export async function readEntry(
  db: Client,
  key: string,
  options: { readonly consistent: boolean; readonly withExpired?: true },
): Promise<Entry<Uint8Array> | null> {
  const page = await db.list(key, { ...bounded, ...options, as: 'bytes', limit: 1 });
  if (page.timeout) throw new Error(options.consistent ? 'no response from a quorum' : 'no response');
  const [entry] = page.entries;
  return entry?.key === key ? entry : null;
}

const historyPagesMax = 10;

/** The key's ledger records, newest first. The ledger is queried by prefix, so longer keys are filtered out. */
export async function conflictsOf(db: Client, key: string): Promise<Conflict<Uint8Array>[]> {
  const found: Conflict<Uint8Array>[] = [];
  let before: string | null = null;
  for (let pages = 0; pages < historyPagesMax; pages++) {
    const page: ConflictPage<Uint8Array> = await db.conflicts(key, {
      ...bounded,
      as: 'bytes',
      ...(before === null ? {} : { before }),
    });
    found.push(...page.entries.filter((entry) => entry.key === key));
    if (page.next === null) break;
    before = page.next;
  }
  return found;
}

const scanLimit = 1_000;

/** Scans all keys for a substring, in any letter case. Yields the matches of each page, and the number of keys scanned. */
export async function* searchKeys(
  list: ListKeys,
  text: string,
): AsyncGenerator<{ readonly found: readonly string[]; readonly seen: number }> {
  const wanted = text.toLowerCase();
  let seen = 0;
  for (let after: string | null = null; ;) {
    const page = await list('', { after, limit: scanLimit });
    seen += page.keys.length;
    yield { found: page.keys.filter((key) => key.toLowerCase().includes(wanted)), seen };
    if (page.next === null) return;
    after = page.next;
  }
}
