import { compareText, partitionPoint } from '@skerry/base';
import { inInterval, isEmptyInterval, prefixEnd, type KeyInterval } from '@skerry/api';
import { PrefixTable } from './prefix-table.ts';

/** The keys that a watch covers: those under `key` if `prefix` is true, and otherwise an interval. */
export interface Watched extends KeyInterval {
  readonly prefix?: boolean;
}

/** Finds the watchers of a key. The cost does not grow with the number of other watchers, or for intervals only logarithmically. */
export class WatchIndex<T> {
  readonly all: Set<T> = new Set();
  readonly #byKey: PrefixTable<T> = new PrefixTable();
  readonly #byPrefix: PrefixTable<T> = new PrefixTable();
  readonly #byInterval: IntervalTable<T> = new IntervalTable();

  add(watched: Watched, item: T): void {
    this.all.add(item);
    const table = this.#tableOf(watched);
    if (table === null) this.#byInterval.add(watched, item);
    else table.add(watched.key, item);
  }

  delete(watched: Watched, item: T): void {
    this.all.delete(item);
    const table = this.#tableOf(watched);
    if (table === null) this.#byInterval.delete(watched, item);
    else table.delete(watched.key, item);
  }

  /** One set for each key, prefix or interval that includes `key`. Each of them always yields the same `Set` object. */
  matching(key: string): readonly ReadonlySet<T>[] {
    const ofKey = this.#byKey.at(key);
    const ofPrefixes = this.#byPrefix.matching(key);
    const found = ofKey === undefined ? ofPrefixes : [ofKey, ...ofPrefixes];
    return this.#byInterval.isEmpty ? found : [...found, ...this.#byInterval.matching(key)];
  }

  #tableOf({ key, end, prefix }: Watched): PrefixTable<T> | null {
    if (prefix === true) return this.#byPrefix;
    if (end === undefined) return this.#byKey;
    return end === (prefixEnd(key) ?? '') ? this.#byPrefix : null;
  }
}

interface Group<T> extends Required<KeyInterval> {
  readonly items: Set<T>;
  /** The highest end in the subtree whose root this group is; '' is above all keys. */
  maxEnd: string;
}

/** An interval tree in a sorted array: the root of each part of the array is its middle element. */
class IntervalTable<T> {
  /** Sorted by start, then by end. */
  readonly #groups: Group<T>[] = [];
  #areMaxEndsValid = true;

  get isEmpty(): boolean {
    return this.#groups.length === 0;
  }

  add({ key, end = '' }: KeyInterval, item: T): void {
    if (isEmptyInterval({ key, end })) return;
    const { at, group } = this.#find(key, end);
    if (group !== null) return void group.items.add(item);
    this.#groups.splice(at, 0, { key, end, items: new Set([item]), maxEnd: end });
    this.#areMaxEndsValid = false;
  }

  delete({ key, end = '' }: KeyInterval, item: T): void {
    const { at, group } = this.#find(key, end);
    if (group?.items.delete(item) !== true || group.items.size > 0) return;
    this.#groups.splice(at, 1);
    this.#areMaxEndsValid = false;
  }

  matching(key: string): ReadonlySet<T>[] {
    if (!this.#areMaxEndsValid) this.#updateMaxEnds(0, this.#groups.length);
    this.#areMaxEndsValid = true;
    const found: ReadonlySet<T>[] = [];
    const search = (low: number, high: number): void => {
      const middle = (low + high) >>> 1;
      const group = low < high ? this.#groups[middle] : undefined;
      if (group === undefined || (group.maxEnd !== '' && compareText(group.maxEnd, key) <= 0)) return;
      search(low, middle);
      if (inInterval(key, group)) found.push(group.items);
      if (compareText(group.key, key) <= 0) search(middle + 1, high);
    };
    search(0, this.#groups.length);
    return found;
  }

  #updateMaxEnds(low: number, high: number): string | null {
    if (low >= high) return null;
    const middle = (low + high) >>> 1;
    const group = this.#groups[middle] as Group<T>;
    group.maxEnd = higherEnd(
      higherEnd(group.end, this.#updateMaxEnds(low, middle)),
      this.#updateMaxEnds(middle + 1, high),
    );
    return group.maxEnd;
  }

  #find(key: string, end: string): { readonly at: number; readonly group: Group<T> | null } {
    const orderAt = (index: number): number => {
      const group = this.#groups[index] as Group<T>;
      return compareText(group.key, key) || compareText(group.end, end);
    };
    const at = partitionPoint(this.#groups.length, (index) => orderAt(index) < 0);
    return { at, group: at < this.#groups.length && orderAt(at) === 0 ? (this.#groups[at] as Group<T>) : null };
  }
}

function higherEnd(a: string, b: string | null): string {
  return b === null || a === '' || (b !== '' && compareText(b, a) <= 0) ? a : b;
}
