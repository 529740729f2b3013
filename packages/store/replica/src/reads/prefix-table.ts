/**
 * Maps key prefixes to items. Finding the items for a key takes one lookup per distinct prefix length, however many
 * prefixes there are. Every node watches its own system keys, so the lengths are kept by first character, and a user's key
 * usually needs no lookup.
 */
export class PrefixTable<T> {
  readonly #byPrefix: Map<string, Set<T>> = new Map();
  /** By the code of the first character: the number of prefixes of each length. The empty prefix is not counted. */
  readonly #lengths: Map<number, Map<number, number>> = new Map();
  #ofEmptyPrefix: Set<T> | undefined;

  get lengthCount(): number {
    return [...this.#lengths.values()].reduce((sum, { size }) => sum + size, 0);
  }

  add(prefix: string, item: T): void {
    const items = this.#byPrefix.get(prefix);
    if (items !== undefined) return void items.add(item);
    this.#byPrefix.set(prefix, new Set([item]));
    this.#count(prefix, 1);
  }

  delete(prefix: string, item: T): void {
    const items = this.#byPrefix.get(prefix);
    if (items?.delete(item) !== true || items.size > 0) return;
    this.#byPrefix.delete(prefix);
    this.#count(prefix, -1);
  }

  #count(prefix: string, change: 1 | -1): void {
    if (prefix === '') return void (this.#ofEmptyPrefix = this.#byPrefix.get(''));
    const first = prefix.charCodeAt(0);
    const lengths = this.#lengths.get(first) ?? new Map<number, number>();
    const count = (lengths.get(prefix.length) ?? 0) + change;
    if (count > 0) lengths.set(prefix.length, count);
    else lengths.delete(prefix.length);
    if (lengths.size > 0) this.#lengths.set(first, lengths);
    else this.#lengths.delete(first);
  }

  /** The items that were added under exactly this prefix. */
  at(prefix: string): ReadonlySet<T> | undefined {
    return this.#byPrefix.size === 0 ? undefined : this.#byPrefix.get(prefix);
  }

  /** One set of items for each prefix of `key`. A prefix always yields the same `Set` object. */
  matching(key: string): readonly ReadonlySet<T>[] {
    const found: ReadonlySet<T>[] = this.#ofEmptyPrefix === undefined ? [] : [this.#ofEmptyPrefix];
    const lengths = this.#lengths.get(key.charCodeAt(0));
    if (lengths === undefined) return found;
    for (const length of lengths.keys()) {
      const items = length <= key.length ? this.#byPrefix.get(key.slice(0, length)) : undefined;
      if (items !== undefined) found.push(items);
    }
    return found;
  }
}
