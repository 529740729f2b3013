import { compareStamps, stampMax, type Stamp } from '@skerry/crdt';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded, record, stamp } from '../encoding/record.ts';
import type { Change } from './feed.ts';

interface FeedPurge {
  /** The key's values with a lower timestamp are purged. */
  readonly below: Stamp;
  /** The feed has none of those values after this log entry. */
  readonly index: number;
}

const layout = record<FeedPurge>({ below: stamp, index: count });

/**
 * The purges whose values the feed (the stored changes that watches read) may still have. The history's purges do not
 * suffice, because a region can be without history, and forgets all but its latest purges. Like the feed, these records
 * belong to one node and are not part of the replicated state.
 */
export class FeedPurges {
  readonly #parts: MachineParts;
  readonly #byKey: Map<string, FeedPurge> = new Map();

  constructor(parts: MachineParts) {
    this.#parts = parts;
    const range = parts.keys.feedPurges;
    for (const { key, value } of parts.store.scan(range))
      this.#byKey.set(key.slice(range.from.length), decoded(layout, value));
  }

  add(key: string, below: Stamp): void {
    const { header, keys, store } = this.#parts;
    const purge = { below: stampMax(below, this.#byKey.get(key)?.below ?? below), index: header.applied };
    this.#byKey.set(key, purge);
    store.defer(keys.feedPurges.from + key, encoded(layout, purge));
  }

  hides(key: string, written: Stamp): boolean {
    const purge = this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
    return purge !== undefined && compareStamps(written, purge.below) < 0;
  }

  /** A purged value can arrive from another region after its purge, which must then stay as long as that change. */
  onChanges(changes: readonly Change[]): void {
    if (this.#byKey.size === 0) return;
    for (const { key, stamp: written } of changes) if (this.hides(key, written)) this.add(key, written);
  }

  /** Call when the feed has dropped the entries up to and including `index`. */
  trim(index: number): void {
    const { keys, store } = this.#parts;
    for (const [key, purge] of this.#byKey) {
      if (purge.index > index) continue;
      this.#byKey.delete(key);
      store.deferDelete(keys.feedPurges.from + key);
    }
  }
}
