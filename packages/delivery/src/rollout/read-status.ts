import { SkerryError, type Page } from '@skerry/client';
import { parseRecordKey, recordKey, recordsUnder } from '@skerry/protocol';
import { readHotfix } from './endings.ts';
import { RolloutFeed } from './feed.ts';
import { statusOf, type RolloutStatus } from './status.ts';
import { RolloutStore, type RolloutCallOptions, type RolloutClient } from './store.ts';

export interface StatusOptions extends RolloutCallOptions {
  /** Includes the values that a schema marks as secret. The default is false. */
  readonly showSecrets?: boolean;
}

/** The state of the links between regions cannot be watched. */
const linksEveryMs = 2_000;

/** Reads the rollouts and instances of a prefix. It needs the right to read the prefix. */
export async function rolloutStatus(
  db: RolloutClient,
  prefix: string,
  options: StatusOptions = {},
): Promise<RolloutStatus> {
  const store = new RolloutStore(db, prefix, options);
  const [records, regions] = await Promise.all([store.read(), store.regions()]);
  const hotfix = await readHotfix(store, records);
  return statusOf(records, { regions, hotfix, showSecrets: options.showSecrets === true });
}

/** Yields the status when it changes, at most ten times a second, and every two seconds. It rejects with `ABORTED` when the signal aborts. */
export async function* followRolloutStatus(
  db: RolloutClient,
  prefix: string,
  options: StatusOptions = {},
): AsyncGenerator<RolloutStatus, void, undefined> {
  const store = new RolloutStore(db, prefix, options);
  // A watch of a prefix omits forbidden keys, whereas calls on one key report a missing right.
  await store.get(store.keys.current);
  const probe = db.watch(store.keys.current, { cursor: '', ...(options.signal && { signal: options.signal }) });
  await probe.next();
  await probe.return();
  let [regions, regionsMs] = [await store.regions(), db.runtime.nowMs()];
  const feed = new RolloutFeed(store);
  let hotfix: { readonly id: string | undefined; readonly reason: string | null } | null = null;
  try {
    for (;;) {
      await feed.changed(linksEveryMs);
      if (db.runtime.nowMs() - regionsMs >= linksEveryMs) {
        [regions, regionsMs] = [await store.regions(), db.runtime.nowMs()];
        hotfix = null;
      }
      const id = feed.records.open?.id;
      if (hotfix === null || hotfix.id !== id) hotfix = { id, reason: await readHotfix(store, feed.records) };
      const showSecrets = options.showSecrets === true;
      if (feed.isLoaded) yield statusOf(feed.records, { regions, hotfix: hotfix.reason, showSecrets });
    }
  } finally {
    feed.close();
  }
}

/** The prefixes that have rollouts or instances, and that the token may read. */
export async function rolloutPrefixes(db: RolloutClient, options: RolloutCallOptions = {}): Promise<string[]> {
  const prefixes = new Set<string>();
  for (const kind of ['rollout', 'report'] as const) {
    for (let after: string | null = ''; after !== null;) {
      const page: Page = await db.list(recordsUnder(kind, ''), { ...options, after, keysOnly: true });
      if (page.timeout) throw new SkerryError({ code: 'TIMEOUT', detail: 'while listing the rollouts' });
      for (const { key } of page.entries) prefixes.add(parseRecordKey(key)?.prefix ?? '');
      const next: string | null = page.next;
      const last = next === null ? undefined : parseRecordKey(next)?.prefix;
      // The names of records start with a letter, so this skips the other records of the last prefix.
      const beyond: string = last !== undefined && prefixes.has(last) ? recordKey(kind, last, '~') : '';
      after = next !== null && beyond > next ? beyond : next;
    }
  }
  prefixes.delete('');
  return [...prefixes].sort();
}
