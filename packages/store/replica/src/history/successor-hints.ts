/** The size of one generation, in characters. With short keys, it holds about 15,000 hints. */
const generationSizeMax = 1_000_000;
const hintOverhead = 40;

/**
 * Remembers, for versions of keys, the revision that replaced them. A change stores only the value that it replaced, so a page of a
 * prefix's history needs the next change of each of its keys. The page before has seen those. Without a hint, each page would search
 * for them from the key's newest version again. A hint may be stale or missing, so its user verifies it.
 */
export class SuccessorHints {
  #newer = new Map<string, number>();
  #older = new Map<string, number>();
  #size = 0;

  get(partition: number, key: string, revision: number): number | undefined {
    const name = `${partition} ${revision} ${key}`;
    return this.#newer.get(name) ?? this.#older.get(name);
  }

  set(partition: number, key: string, { revision, successor }: { revision: number; successor: number }): void {
    if ((this.#size += key.length + hintOverhead) > generationSizeMax)
      [this.#older, this.#newer, this.#size] = [this.#newer, new Map(), 0];
    this.#newer.set(`${partition} ${revision} ${key}`, successor);
  }
}
