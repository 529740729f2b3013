import { compareText } from '@skerry/base';
import { compareStamps, stampMax, type Stamp } from '@skerry/crdt';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded, record, stamp } from '../record.ts';
import type { Version } from './chunk.ts';
import { requestScrub } from './facts.ts';

interface Purge {
  /** The key's values with a lower timestamp are purged. */
  readonly below: Stamp;
  /** The scrub that erases the last of them from the log. */
  readonly scrub: number;
}

const layout = record<Purge>({ below: stamp, scrub: count });

/** The most purges that are kept after their scrub. */
const lingeringMax = 1_024;

/**
 * The purges that are not finished. A purge hides its values immediately, and a scrub then erases them. It can overtake the write that
 * replaces a purged value, if that write comes from a third region, so it stays until the key has reached its timestamp.
 */
export class Purges {
  readonly #parts: MachineParts;
  readonly #prefix: string;
  readonly #byKey: Map<string, Purge> = new Map();

  constructor(parts: MachineParts) {
    this.#parts = parts;
    const range = parts.keys.range('P');
    this.#prefix = range.from;
    for (const { key, value } of parts.header.history.generation === 0 ? [] : parts.store.scan(range))
      this.#byKey.set(key.slice(range.from.length), decoded(layout, value));
  }

  add(key: string, below: Stamp): void {
    const { header, store } = this.#parts;
    const purge = { below: stampMax(below, this.#byKey.get(key)?.below ?? below), scrub: requestScrub(header.history) };
    this.#byKey.set(key, purge);
    store.defer(this.#prefix + key, encoded(layout, purge));
  }

  /** Returns a past version of the key, without its value if that is purged. */
  redact(key: string, version: Version | null): Version | null {
    const purge = this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
    if (purge === undefined || version === null || version.value === null) return version;
    return compareStamps(version.stamp, purge.below) < 0 ? { ...version, value: null } : version;
  }

  /** A scrub has ended. `stampOf` returns a timestamp that the key is known to have reached. */
  dropFinished(stampOf: (key: string) => Stamp): void {
    const { header, owns } = this.#parts;
    const lingering: { key: string; below: Stamp }[] = [];
    for (const [key, { below, scrub }] of this.#byKey) {
      if (scrub > header.history.scrubsDone) continue;
      if (owns(key) && compareStamps(stampOf(key), below) < 0) lingering.push({ key, below });
      else this.#drop(key);
    }
    lingering.sort((a, b) => compareStamps(b.below, a.below) || compareText(a.key, b.key));
    for (const { key } of lingering.slice(lingeringMax)) this.#drop(key);
  }

  #drop(key: string): void {
    this.#byKey.delete(key);
    this.#parts.store.deferDelete(this.#prefix + key);
  }
}
