/** The cost of a small schema, in characters. */
const entryOverhead = 4_096;

/** Keeps the most recently used entries, up to a total length of their schemas' texts. */
export class SchemaCache<Entry> {
  readonly #charactersMax: number;
  /** Ordered from least to most recently used. */
  readonly #entries = new Map<string, { readonly entry: Entry; readonly characters: number }>();
  #characters = 0;

  constructor(charactersMax: number) {
    this.#charactersMax = charactersMax;
  }

  get(id: string): Entry | undefined {
    const found = this.#entries.get(id);
    this.#entries.delete(id);
    if (found !== undefined) this.#entries.set(id, found);
    return found?.entry;
  }

  /** The new entry stays even if it exceeds the limit by itself. */
  set(id: string, text: string, entry: Entry): void {
    const characters = text.length + entryOverhead;
    this.#delete(id);
    for (const oldest of this.#entries.keys()) {
      if (this.#characters + characters <= this.#charactersMax) break;
      this.#delete(oldest);
    }
    this.#entries.set(id, { entry, characters });
    this.#characters += characters;
  }

  #delete(id: string): void {
    this.#characters -= this.#entries.get(id)?.characters ?? 0;
    this.#entries.delete(id);
  }
}
