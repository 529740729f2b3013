import type { WatchEvent } from './answers.ts';

/*
 * A local watch follows what a local read of its node returns. While that differs from a key's committed state, the node sends
 * events marked `pending`. A cursor covers only committed changes, so a request that resumes the watch also lists the keys whose
 * last event was pending, and the node sends its own state of each.
 *
 * A plain watch omits the committed changes that a pending event hides. A whole watch gets all of them, and an event without a
 * version tells it that a key is no longer pending.
 */

/** The limits on the keys that a request lists. A watch with more requests the current state instead. */
export const pendingKeysMax = 1_000;
const pendingKeysLengthMax = 64 * 1_024;

/** The version of a delete for a key of which the node has no record. */
export const noVersion = '';

/** The fields of a request that resumes a local watch after `cursor`. */
export function resumedAfter(
  cursor: string | null,
  keys: Iterable<string>,
): { readonly cursor: string | null; readonly pendingKeys: readonly string[] } {
  const pendingKeys: string[] = [];
  let length = 0;
  for (const key of keys) {
    length += key.length;
    if (pendingKeys.push(key) > pendingKeysMax || length > pendingKeysLengthMax) return { cursor: '', pendingKeys: [] };
  }
  return { cursor, pendingKeys };
}

/** The keys whose last event was pending, for a party that receives the events of a local watch and may have to resume it. */
export class PendingKeys {
  readonly #keys: Set<string>;
  readonly #isWhole: boolean;

  constructor(keys: Iterable<string>, { isWhole }: { readonly isWhole: boolean }) {
    this.#keys = new Set(keys);
    this.#isWhole = isWhole;
  }

  note(events: readonly WatchEvent[]): void {
    for (const { key, pending, version } of events) {
      if (pending === true) this.#keys.add(key);
      else if (!this.#isWhole || version === noVersion) this.#keys.delete(key);
    }
  }

  /** Like {@link resumedAfter}. The keys that do not fit are forgotten, because the current state replaces them. */
  resume(cursor: string | null): ReturnType<typeof resumedAfter> {
    const fields = resumedAfter(cursor, this.#keys);
    if (fields.pendingKeys.length === 0) this.#keys.clear();
    return fields;
  }
}
