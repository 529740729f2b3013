import { compareText } from '@skerry/base';
import { stateKindLength } from './keys.ts';

/** Holds the values of an {@link OrderedMap}. A `Map` is one. */
export interface KeyTable<V> {
  readonly size: number;
  has(key: string): boolean;
  get(key: string): V | undefined;
  set(key: string, value: V): void;
  delete(key: string): void;
  /** It may leave out those that do not begin with `prefix`. */
  keys(prefix?: string): Iterable<string>;
}

/** Keys of one kind in order. */
interface Index {
  /** As of the last range; those that were deleted since are still in it. */
  ordered: string[];
  /** Set since, in no order. */
  added: string[];
  /** Put into `ordered` one by one since that was last made anew. */
  inserted: number;
}

/** An index that nobody asked for while so many keys came is forgotten. */
const addedMax = 4_096;
/** Where a range is asked for after every few changes, these are put into a list of so many times their number one by one. */
const insertRatio = 64;

/**
 * A map by storage key that also gives ranges in key order. Order is kept for the kinds of records of which ranges are asked
 * for; that of many keys (values, say) hardly ever is.
 */
export class OrderedMap<V> {
  readonly #values: KeyTable<V>;
  readonly #indices: Map<string, Index> = new Map();
  /** Of all keys that were set; null: no range has gone over several. */
  #kinds: Set<string> | null = null;
  /** Successive keys are mostly of one kind, and a text that is used again need not be hashed again. */
  #lastKind = '';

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

  /** In no order. */
  keys(): Iterable<string> {
    return this.#values.keys();
  }

  set(key: string, value: V): void {
    const before = this.#values.size;
    this.#values.set(key, value);
    if ((this.#indices.size > 0 || this.#kinds !== null) && this.#values.size > before) this.#added(key);
  }

  delete(key: string): void {
    this.#values.delete(key);
  }

  /**
   * Keys with from <= key < to, in order, or from the last one back. They are looked for as they are asked for: who wants few of
   * many pays for few. What is set or deleted meanwhile may be among them or not.
   */
  *range(from: string, to: string, reverse = false): Generator<string, void, undefined> {
    if (this.#values.size === 0) return;
    const kind = kindOf(from);
    for (const one of kind !== '' && kindOf(to) === kind ? [kind] : this.#kindsIn(from, to, reverse)) {
      const ordered = this.#orderOf(one);
      const start = lowerBound(ordered, from);
      const end = lowerBound(ordered, to);
      for (let i = 0; i < end - start; i++) {
        const key = ordered[reverse ? end - 1 - i : start + i] as string;
        if (this.#values.has(key)) yield key;
      }
    }
  }

  /** A snapshot goes over all kinds of a partition. Each is put in order when its turn comes, and stays so. */
  #kindsIn(from: string, to: string, reverse: boolean): string[] {
    this.#kinds ??= new Set(Array.from(this.#values.keys(), kindOf));
    const kinds = [...this.#kinds]
      .filter((kind) => compareText(kind, to) < 0 && (compareText(kind, from) >= 0 || from.startsWith(kind)))
      .sort(compareText);
    return reverse ? kinds.reverse() : kinds;
  }

  #added(key: string): void {
    if (this.#lastKind.length < stateKindLength || !key.startsWith(this.#lastKind)) this.#lastKind = kindOf(key);
    const kind = this.#lastKind;
    this.#kinds?.add(kind);
    const index = this.#indices.get(kind);
    if (index === undefined) return;
    index.added.push(key);
    if (index.added.length > addedMax + index.ordered.length / 4) this.#indices.delete(kind);
  }

  #orderOf(kind: string): readonly string[] {
    const index = this.#indices.get(kind);
    if (index === undefined) {
      const ordered: string[] = [];
      for (const key of this.#values.keys(kind)) if (key.startsWith(kind) && kindOf(key) === kind) ordered.push(key);
      sort(ordered);
      this.#indices.set(kind, { ordered, added: [], inserted: 0 });
      return ordered;
    }
    if (index.added.length === 0) return index.ordered;
    const { ordered, added } = index;
    if (added.length * insertRatio < ordered.length && index.inserted * 4 < ordered.length) {
      for (const key of added) insert(ordered, key);
      index.inserted += added.length;
      index.added = [];
      return ordered;
    }
    index.inserted = 0;
    index.ordered = joined(index.ordered, sort(index.added), this.#values);
    index.added = [];
    return index.ordered;
  }
}

function kindOf(key: string): string {
  return key.charCodeAt(0) === 0x73 ? key.slice(0, stateKindLength) : key.charAt(0);
}

/** The order of UTF-16 units, which the engine has several times as fast, is that of code points where there are no surrogates. */
function sort(keys: string[]): string[] {
  return keys.some((key) => /[\ud800-\udfff]/.test(key)) ? keys.sort(compareText) : keys.sort();
}

function insert(ordered: string[], key: string): void {
  const at = lowerBound(ordered, key);
  if (ordered[at] !== key) ordered.splice(at, 0, key);
}

/** Of both lists in order, what is still there, each key once. */
function joined(ordered: readonly string[], added: readonly string[], values: KeyTable<unknown>): string[] {
  const all: string[] = [];
  let [i, j] = [0, 0];
  while (i < ordered.length || j < added.length) {
    const fromOrdered =
      j >= added.length || (i < ordered.length && compareText(ordered[i] as string, added[j] as string) <= 0);
    const key = (fromOrdered ? ordered[i++] : added[j++]) as string;
    if (values.has(key) && all.at(-1) !== key) all.push(key);
  }
  return all;
}

/** Index of the first key that is not below `key`. */
export function lowerBound(ordered: readonly string[], key: string): number {
  let low = 0;
  let high = ordered.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareText(ordered[middle] as string, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
