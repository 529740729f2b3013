/**
 * Maps key prefixes to items. Finding the items for a key takes one lookup per distinct prefix length, however many
 * prefixes there are.
 */
export class PrefixTable<T> {
  readonly #byPrefix: Map<string, Set<T>> = new Map();
  /** The number of prefixes of each length. */
  readonly #lengths: Map<number, number> = new Map();

  get lengthCount(): number {
    return this.#lengths.size;
  }

  add(prefix: string, item: T): void {
    const items = this.#byPrefix.get(prefix);
    if (items !== undefined) return void items.add(item);
    this.#byPrefix.set(prefix, new Set([item]));
    this.#lengths.set(prefix.length, (this.#lengths.get(prefix.length) ?? 0) + 1);
  }

  delete(prefix: string, item: T): void {
    const items = this.#byPrefix.get(prefix);
    if (items?.delete(item) !== true || items.size > 0) return;
    this.#byPrefix.delete(prefix);
    const left = (this.#lengths.get(prefix.length) ?? 0) - 1;
    if (left > 0) this.#lengths.set(prefix.length, left);
    else this.#lengths.delete(prefix.length);
  }

  /** The items that were added under exactly this prefix. */
  at(prefix: string): ReadonlySet<T> | undefined {
    return this.#byPrefix.size === 0 ? undefined : this.#byPrefix.get(prefix);
  }

  /** One set of items for each prefix of `key`. A prefix always yields the same `Set` object. */
  matching(key: string): readonly ReadonlySet<T>[] {
    const found: ReadonlySet<T>[] = [];
    for (const length of this.#lengths.keys()) {
      const items = length <= key.length ? this.#byPrefix.get(key.slice(0, length)) : undefined;
      if (items !== undefined) found.push(items);
    }
    return found;
  }
}
