import { compareText } from '@skerry/base';
import type { WatchedChange } from '@skerry/client';
import { noVersion } from '@skerry/protocol';
import { rawOfEvent, type Raw } from './entries.ts';
import type { FeedBatch } from './feed.ts';
import type { Knowledge } from './store-state.ts';

/**
 * The pending writes that a node shows to an instance with `consistent: false`. They are kept apart from the stored values, so that
 * they reach neither the cache nor the memory, and so that a key returns to its stored value when its write loses.
 */
export class PendingValues {
  /** `raw` is null for a delete. */
  readonly #byKey = new Map<string, { readonly raw: Raw | null; readonly version: string }>();

  /** Returns the committed events of the batch. */
  async take({ events, isState, coverage }: FeedBatch): Promise<readonly WatchedChange<Uint8Array>[]> {
    if (isState) this.#byKey.clear();
    // The writes of another cluster wait until the instance has accepted that cluster.
    const isOwn = coverage !== 'unrelated' && coverage !== 'replaced';
    for (const event of events) {
      if (event.pending !== true) this.#byKey.delete(event.key);
      else if (isOwn) this.#byKey.set(event.key, { raw: await rawOfEvent(event), version: event.version });
    }
    return events.filter(({ pending, version }) => pending !== true && version !== noVersion);
  }

  /** The values that replace stored ones, by whole key. A write that is older than what the instance holds is bound to lose. */
  over(layers: readonly (readonly [target: string, known: Knowledge])[]): Map<string, Raw | null> {
    const values = new Map<string, Raw | null>();
    for (const [key, { raw, version }] of this.#byKey) {
      const stored = layers.flatMap(([, { held, deleted }]) => held.get(key)?.version ?? deleted.get(key) ?? []);
      if (stored.every((one) => compareText(one, version) <= 0)) values.set(key, raw);
    }
    return values;
  }
}
