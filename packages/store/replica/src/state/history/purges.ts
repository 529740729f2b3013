import { compareText } from '@skerry/base';
import { compareStamps, stampMax, type Stamp } from '@skerry/crdt';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded, record, stamp } from '../encoding/record.ts';
import type { RegisterVersion } from './chunk.ts';
import { requestScrub } from './meta.ts';
import type { PurgedKey } from './purged-key.ts';

interface Purge {
  /** The key's values with a lower timestamp are purged. */
  readonly below: Stamp;
  /** The scrub that erases the last of them from the log. */
  readonly scrub: number;
}

const layout = record<Purge>({ below: stamp, scrub: count });

/** The most purges that are kept after their scrub. */
const scrubbedPurgesMax = 4_096;

/**
 * A purge hides its values immediately, and a scrub then erases them. The latest purges are kept after that, for two reasons: a purge can
 * overtake the write that replaces a purged value, and a region that catches up through anti-entropy skips the log entry of the purge.
 */
export class Purges {
  /** Counts the purges since this state was opened, so that readers notice that values they hold may be purged. */
  addedCount = 0;
  readonly #parts: MachineParts;
  readonly #prefix: string;
  readonly #byKey: Map<string, Purge> = new Map();

  constructor(parts: MachineParts) {
    this.#parts = parts;
    const range = parts.keys.range('P');
    this.#prefix = range.from;
    for (const { key, value } of parts.store.scan(range))
      this.#byKey.set(key.slice(range.from.length), decoded(layout, value));
  }

  add(key: string, below: Stamp): void {
    const { header, store } = this.#parts;
    const meta = header.history;
    const scrub = meta.isEnabled ? requestScrub(meta) : meta.scrubsDone;
    const purge = { below: stampMax(below, this.#byKey.get(key)?.below ?? below), scrub };
    this.#byKey.set(key, purge);
    this.addedCount++;
    store.defer(this.#prefix + key, encoded(layout, purge));
    if (!meta.isEnabled && this.#byKey.size > scrubbedPurgesMax) this.dropOldest();
  }

  /** Returns a past version of the key, without its value if that is purged. */
  redact(key: string, version: RegisterVersion | null): RegisterVersion | null {
    return version?.value != null && this.hides(key, version.stamp) ? { ...version, value: null } : version;
  }

  /** True if the key's value with this timestamp is purged. */
  hides(key: string, writtenAt: Stamp): boolean {
    const purge = this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
    return purge !== undefined && compareStamps(writtenAt, purge.below) < 0;
  }

  /** True if the key's values below `below` are purged already. */
  covers({ key, below }: PurgedKey): boolean {
    const known = this.#byKey.get(key);
    return known !== undefined && compareStamps(known.below, below) >= 0;
  }

  /** The purges of the keys above `after`, in key order. */
  listAfter(after: string): PurgedKey[] {
    const all = Array.from(this.#byKey, ([key, { below }]) => ({ key, below }));
    return all.filter(({ key }) => compareText(key, after) > 0).sort((a, b) => compareText(a.key, b.key));
  }

  /**
   * Call when a scrub has ended. Drops the scrubbed purges beyond the latest `scrubbedPurgesMax`, and those of keys that a split
   * has moved.
   */
  dropOldest(): void {
    const { header, owns } = this.#parts;
    const finished: PurgedKey[] = [];
    for (const [key, { below, scrub }] of this.#byKey) {
      if (scrub > header.history.scrubsDone) continue;
      if (owns(key)) finished.push({ key, below });
      else this.#drop(key);
    }
    finished.sort((a, b) => compareStamps(b.below, a.below) || compareText(a.key, b.key));
    for (const { key } of finished.slice(scrubbedPurgesMax)) this.#drop(key);
  }

  #drop(key: string): void {
    this.#byKey.delete(key);
    this.#parts.store.deferDelete(this.#prefix + key);
  }
}
