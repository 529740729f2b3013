import { compareText } from '@skerry/base';
import { stateKindLength } from './keys.ts';

/** Holds the values of an {@link OrderedMap}. A plain `Map` implements it. */
export interface KeyTable<V> {
  readonly size: number;
  has(key: string): boolean;
  get(key: string): V | undefined;
  set(key: string, value: V): void;
  delete(key: string): void;
  /** `prefix` is a hint: the table may omit keys that do not begin with it. */
  keys(prefix?: string): Iterable<string>;
}

/** The sorted keys of one kind of record. */
interface Index {
  /** The keys as of the last range scan. Keys that were deleted since then are still listed. */
  ordered: string[];
  /** The keys added since the last range scan, unsorted. */
  added: string[];
  /** The map's count of deletions when `ordered` last had no deleted key. */
  deletedCount: number;
}

/** An index is dropped when this many keys, plus a quarter of its size, are added without a range scan. One save adds fewer. */
const addedMax = 20_000;
/** A splice moves keys several times faster than a loop does. */
const splicesMax = 4;

/**
 * A map of storage keys that supports range scans. It sorts lazily, and separately for each kind of record (a key
 * prefix, see `kindOf`), because the most numerous kinds, such as values, are rarely scanned.
 */
export class OrderedMap<V> {
  readonly #values: KeyTable<V>;
  readonly #indices: Map<string, Index> = new Map();
  /** The kinds of all keys that were set, or null until a range spans several kinds. */
  #kinds: Set<string> | null = null;
  /** Successive keys are usually of the same kind, and reusing the string avoids hashing it again. */
  #lastKind = '';
  #deletedCount = 0;

  constructor(values: KeyTable<V> = new Map()) {
    this.#values = values;
  }

  get size(): number {
    return this.#values.size;
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  get(key: string): V | undefined {
    return this.#values.get(key);
  }

  /** Returns the keys in no particular order. */
  keys(): Iterable<string> {
    return this.#values.keys();
  }

  set(key: string, value: V): void {
    const before = this.#values.size;
    this.#values.set(key, value);
    if ((this.#indices.size > 0 || this.#kinds !== null) && this.#values.size > before) this.#indexNewKey(key);
  }

  delete(key: string): void {
    this.#deletedCount++;
    this.#values.delete(key);
  }

  /**
   * Yields the keys with `from` <= key < `to`, in ascending order or in reverse. Iteration is lazy, so a caller that
   * stops early pays only for the keys that it read. Keys that are set or deleted during the iteration may or may not
   * appear.
   */
  *range(from: string, to: string, reverse = false): Generator<string, void, undefined> {
    if (this.#values.size === 0) return;
    const kind = kindOf(from);
    for (const one of kind !== '' && kindOf(to) === kind ? [kind] : this.#kindsIn(from, to, reverse)) {
      const ordered = this.#sortedKeysOf(one);
      // Most scans stop after a few keys, so searching for the other end of the range would cost more than it saves.
      for (let at = reverse ? lowerBound(ordered, to) - 1 : lowerBound(ordered, from); ; at += reverse ? -1 : 1) {
        const key = ordered[at];
        if (key === undefined || (reverse ? compareText(key, from) < 0 : compareText(key, to) >= 0)) break;
        if (this.#values.has(key)) yield key;
      }
    }
  }

  /**
   * The kinds that overlap a range, such as a snapshot's scan of a whole partition. Each kind is sorted when the scan
   * reaches it, and stays sorted.
   */
  #kindsIn(from: string, to: string, reverse: boolean): string[] {
    this.#kinds ??= new Set(Array.from(this.#values.keys(), kindOf));
    const kinds = [...this.#kinds]
      .filter((kind) => compareText(kind, to) < 0 && (compareText(kind, from) >= 0 || from.startsWith(kind)))
      .sort(compareText);
    return reverse ? kinds.reverse() : kinds;
  }

  #indexNewKey(key: string): void {
    if (this.#lastKind.length < stateKindLength || !key.startsWith(this.#lastKind)) this.#lastKind = kindOf(key);
    const kind = this.#lastKind;
    this.#kinds?.add(kind);
    const index = this.#indices.get(kind);
    if (index === undefined) return;
    index.added.push(key);
    if (index.added.length > addedMax + index.ordered.length / 4) this.#indices.delete(kind);
  }

  #sortedKeysOf(kind: string): readonly string[] {
    const index = this.#indices.get(kind);
    if (index === undefined) {
      const ordered: string[] = [];
      for (const key of this.#values.keys(kind)) if (key.startsWith(kind) && kindOf(key) === kind) ordered.push(key);
      sort(ordered);
      this.#indices.set(kind, { ordered, added: [], deletedCount: this.#deletedCount });
      return ordered;
    }
    // A pass over all keys takes milliseconds, so it runs only when a quarter of them may be gone.
    if ((this.#deletedCount - index.deletedCount) * 4 > index.ordered.length) {
      index.ordered = index.ordered.filter((key) => this.#values.has(key));
      index.deletedCount = this.#deletedCount;
    }
    if (index.added.length === 0) return index.ordered;
    // A key that is gone already would stay listed, and every scan of its queue would pass over it.
    insertAll(index.ordered, sort(index.added.filter((key) => this.#values.has(key))));
    index.added = [];
    return index.ordered;
  }
}

/** The first character of a key, or for applied state (`s/…`) the prefix that includes the record's letter. */
function kindOf(key: string): string {
  return key.charCodeAt(0) === 0x73 ? key.slice(0, stateKindLength) : key.charAt(0);
}

/**
 * Sorts by code point. The built-in sort by UTF-16 unit is several times faster, and gives the same order if there are
 * no surrogates.
 */
function sort(keys: string[]): string[] {
  return keys.some((key) => /[\ud800-\udfff]/.test(key)) ? keys.sort(compareText) : keys.sort();
}

/** Inserts the sorted keys that `ordered` lacks. Each old key moves at most once, and is not compared. */
function insertAll(ordered: string[], added: readonly string[]): void {
  const insertions: { readonly key: string; readonly at: number }[] = [];
  let at = 0;
  for (const key of added) {
    // The keys of a queue arrive in runs, which share one search.
    if (at < ordered.length && compareText(ordered[at] as string, key) < 0) at = lowerBound(ordered, key);
    if (ordered[at] !== key && insertions.at(-1)?.key !== key) insertions.push({ key, at });
  }
  if (insertions.length <= splicesMax) {
    for (const { key, at: place } of insertions.reverse()) ordered.splice(place, 0, key);
    return;
  }
  let from = ordered.length;
  for (const { key } of insertions) ordered.push(key);
  let to = ordered.length;
  for (const { key, at: place } of insertions.reverse()) {
    while (from > place) ordered[--to] = ordered[--from] as string;
    ordered[--to] = key;
  }
}

/** Index of the first key that is not below `key`. */
export function lowerBound(ordered: readonly string[], key: string): number {
  // The built-in comparison is faster, and differs only if both strings have a unit from U+D800 on.
  const isPlain = !/[\ud800-\uffff]/.test(key);
  let low = 0;
  let high = ordered.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const other = ordered[middle] as string;
    if (isPlain ? other < key : compareText(other, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
