import { SkerryError, type CallOptions, type Page } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import { inTime, type Store } from '../../store.ts';
import type { RolloutStore } from './store.ts';

/* The record that a prefix has had an instance. An instance writes it once, and `--forget` deletes it, so controllers write it too. */

/** Writes the record if it is missing, and an instance is registered or has just stopped. */
export async function rememberInstances(store: RolloutStore): Promise<void> {
  const { keys } = store;
  const has = async (under: string): Promise<boolean> => (await store.list(under, { limit: 1 })).entries.length > 0;
  const [seen, ...signs] = await Promise.all([store.get(keys.seen), has(keys.report('')), has(keys.stopped(''))]);
  if (seen !== null || !signs.includes(true)) return;
  try {
    await store.write({ if: [{ key: keys.seen, version: null }], then: [{ set: keys.seen, value: '{}' }] });
  } catch (error) {
    // An apply that changes nothing works with a token that may only read.
    if (!(error instanceof SkerryError && error.code === 'FORBIDDEN')) throw error;
  }
}

/** Deletes the record, the stop notices from which a controller would write it again, and the records of vanished instances. */
export async function forgetInstances(db: Store, prefix: string, options: CallOptions): Promise<void> {
  const keys = rolloutKeys(prefix);
  const call = { ...options, regions: 1 };
  for (const under of [keys.stopped(''), keys.departures(''), keys.seen]) {
    for (let after: string | null = ''; after !== null;) {
      const page: Page = inTime(await db.list(under, { ...call, keysOnly: true, after }), prefix);
      for (const response of await Promise.all(page.entries.map(({ key }) => db.delete(key, call))))
        if (response.timeout)
          throw new SkerryError({ code: 'TIMEOUT', detail: `while deleting the reports of ${prefix}` });
      after = page.next;
    }
  }
}
