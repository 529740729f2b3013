import { compareText } from '@skerry/base';
import { prefixInterval, type KeyInterval } from '@skerry/api';
import type { StorageRange } from '../../ports/storage.ts';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded } from '../encoding/record.ts';
import type { KeyBlocks, KeyChange } from './key-blocks.ts';

/** A read visits this many markers between two pauses. */
const markersPerStep = 256;
/** An entry that drops this many expired keys of one directory leaves a summary instead of exact markers. */
const summarizedKeysMin = 16;
/** Ends the name of a summary. Keys that have a history do not contain it. */
const summaryMark = '\0';

/**
 * Remembers the revisions of deletions whose tombstones are gone, so that Consul's index of a prefix reflects exactly the deletions under
 * that prefix, however old they are.
 *
 * A *marker* holds the latest such revision for a prefix. When a key's record is dropped, its revision moves to the longest prefix that
 * the key shares with a remaining record, together with the markers that only this key needed. Every marker therefore has a record under
 * it, which bounds their number. A prefix that has a record contains the markers of all its deletions, and no others.
 *
 * Finding a key's neighbors takes two scans, which would be a third of the cost of a short session. Scattered expired keys that are dropped
 * in bulk therefore leave a *summary*: a marker at their common prefix that also counts for every longer prefix.
 */
export class RemovalMarkers {
  readonly #parts: MachineParts;
  readonly #blocks: KeyBlocks;
  readonly #markerRange: { readonly from: string; readonly to: string };
  /** The records that the current Raft entry has dropped, with the revisions of their deletions (0: none). */
  readonly #dropped = new Map<string, number>();
  /** The keys among them whose values had expired, by directory. */
  readonly #expired = new Map<string, string[]>();
  /**
   * No record has a key after `before` and up to `last`. When many adjacent keys are dropped in order, each search would
   * otherwise pass the deletions of all earlier ones. This affects no result.
   */
  #gap: { readonly before: string | null; readonly last: string } | null = null;

  constructor(parts: MachineParts, blocks: KeyBlocks) {
    this.#blocks = blocks;
    this.#parts = parts;
    this.#markerRange = parts.keys.range('D');
  }

  add(key: string, revision: number, hadExpired: boolean): void {
    this.#dropped.set(key, Math.max(revision, this.#dropped.get(key) ?? 0));
    if (!hadExpired) return;
    const directory = key.slice(0, Math.max(key.lastIndexOf('/'), key.lastIndexOf(':')) + 1);
    const keys = this.#expired.get(directory);
    if (keys === undefined) this.#expired.set(directory, [key]);
    else keys.push(key);
  }

  /** Call it for every record that is written. */
  onWrite(key: string): void {
    const gap = this.#gap;
    if (gap !== null && compareText(key, gap.last) <= 0 && compareText(key, gap.before ?? '') > 0)
      this.#gap = { ...gap, before: key };
  }

  /** Writes the markers at the end of a Raft entry. Adjacent keys share the search for their neighbors, and their markers. */
  flush(): void {
    if (this.#dropped.size === 0) return;
    for (const keys of this.#expired.values()) if (keys.length >= summarizedKeysMin) this.#summarize(keys);
    this.#expired.clear();
    const revisions = new Map<string, number>();
    const emptied = new Map<string, string>();
    let neighbors: readonly [before: string | null, after: string | null] | null = null;
    for (const [key, revision] of [...this.#dropped].sort(([a], [b]) => compareText(a, b))) {
      if (neighbors === null || (neighbors[1] !== null && compareText(key, neighbors[1]) > 0))
        neighbors = this.#neighborsOf(key);
      if (key !== neighbors[1]) this.#gap = { before: neighbors[0], last: key };
      const length = Math.max(commonPrefixLength(key, neighbors[0] ?? ''), commonPrefixLength(key, neighbors[1] ?? ''));
      const prefix = key.slice(0, length);
      revisions.set(prefix, Math.max(revision, revisions.get(prefix) ?? 0));
      const [next] = key.slice(length);
      if (next !== undefined) emptied.set(prefix + next, prefix);
    }
    this.#dropped.clear();
    const { store } = this.#parts;
    for (const [child, prefix] of emptied) {
      for (const [name, revision] of this.#scanMarkers(this.#rangeOf(prefixInterval(child)))) {
        if (name === this.#markerRange.from + prefix + summaryMark) continue;
        revisions.set(prefix, Math.max(revision, revisions.get(prefix) ?? 0));
        store.deferDelete(name);
      }
    }
    for (const [prefix, revision] of revisions) this.#raiseMarker(prefix, revision);
  }

  /** The latest revision of the summaries that count for the keys from `key` on, although they precede it. */
  latestSummaryOver(key: string): number {
    if (this.#parts.header.expiry === undefined) return 0;
    let [latest, prefix] = [0, ''];
    for (const character of key) {
      prefix += character;
      latest = Math.max(latest, this.#markerAt(prefix + summaryMark));
    }
    return latest;
  }

  /**
   * The latest forgotten deletion in an interval of several keys, or 0. It is exact for a prefix with `hasRecord`, and otherwise an upper
   * bound.
   */
  *latestIn(interval: KeyInterval, hasRecord: boolean): Generator<void, number, undefined> {
    let latest = yield* this.latestMarkerIn(interval);
    if (hasRecord && interval.end === prefixInterval(interval.key).end) return latest;
    let prefix = '';
    for (const character of interval.key) {
      latest = Math.max(latest, this.#markerAt(prefix));
      prefix += character;
    }
    return latest;
  }

  /** Markers move only to shorter prefixes, so a scan in descending order misses none that moves during a pause. */
  *latestMarkerIn(interval: KeyInterval): Generator<void, number, undefined> {
    let latest = 0;
    for (let range = this.#rangeOf(interval); ; yield) {
      const markers = this.#scanMarkers({ ...range, reverse: true, limit: markersPerStep });
      for (const [, revision] of markers) latest = Math.max(latest, revision);
      const last = markers[markersPerStep - 1];
      if (last === undefined) return latest;
      range = { ...range, to: last[0] };
    }
  }

  /** The markers of an interval that has few records. */
  markersIn(interval: KeyInterval): KeyChange[] {
    const { length } = this.#markerRange.from;
    return this.#scanMarkers(this.#rangeOf(interval)).map(([name, revision]) => ({
      key: name.slice(length),
      revision,
    }));
  }

  /**
   * Replaces these dropped keys and the markers among them with a summary, if a record remains between them. Adjacent keys need
   * none, because they share one search.
   */
  #summarize(keys: readonly string[]): void {
    const { store, keys: names } = this.#parts;
    const sorted = keys.toSorted(compareText);
    const [first, last] = [sorted[0] as string, sorted.at(-1) as string];
    const prefix = first.slice(0, commonPrefixLength(first, last));
    const [remaining] = prefix === '' ? [] : store.scan({ from: names.user(first), to: names.user(last), limit: 1 });
    if (remaining === undefined) return;
    const interval = prefixInterval(prefix);
    let latest = 0;
    for (const [name, revision] of this.#scanMarkers({ ...this.#rangeOf(interval), limit: markersPerStep })) {
      latest = Math.max(latest, revision);
      store.deferDelete(name);
    }
    for (const key of keys) {
      latest = Math.max(latest, this.#dropped.get(key) ?? 0);
      this.#dropped.delete(key);
    }
    this.#raiseMarker(prefix + summaryMark, latest);
  }

  #raiseMarker(prefix: string, revision: number): void {
    if (revision <= this.#markerAt(prefix)) return;
    this.#parts.store.defer(this.#markerRange.from + prefix, encoded(count, revision));
    this.#blocks.onChange({ key: prefix, revision }, 0);
  }

  /** The nearest keys with a record. A key that was written again is its own successor. */
  #neighborsOf(key: string): [before: string | null, after: string | null] {
    const { store, keys } = this.#parts;
    const first = (range: StorageRange): string | null => {
      for (const { key: name } of store.scan({ ...range, limit: 1 })) return name.slice(keys.userFrom.length);
      return null;
    };
    const name = keys.user(key);
    const lastIn = (from: string, to: string): string | null => first({ from, to, reverse: true });
    const after = first({ from: name, to: keys.userTo });
    const gap = this.#gap;
    if (gap === null || compareText(key, gap.last) <= 0) return [lastIn(keys.userFrom, name), after];
    const before = lastIn(`${keys.user(gap.last)}\0`, name);
    return [before ?? (gap.before === null ? null : lastIn(keys.userFrom, `${keys.user(gap.before)}\0`)), after];
  }

  #markerAt(prefix: string): number {
    return decoded(count, this.#parts.store.get(this.#markerRange.from + prefix)) ?? 0;
  }

  #scanMarkers(range: StorageRange): (readonly [name: string, revision: number])[] {
    return Array.from(this.#parts.store.scan(range), ({ key, value }) => [key, decoded(count, value)]);
  }

  #rangeOf({ key, end = '' }: KeyInterval): StorageRange {
    const { from, to } = this.#markerRange;
    return { from: from + key, to: end === '' ? to : from + end };
  }
}

/** The length of the common prefix, which never ends inside a surrogate pair. */
export function commonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a.codePointAt(length) === b.codePointAt(length)) length++;
  return length;
}
