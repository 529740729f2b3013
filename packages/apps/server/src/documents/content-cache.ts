import { createHash } from 'node:crypto';

interface Entry {
  readonly content: Promise<string>;
  /** Includes the content once it is loaded. */
  size: number;
}

const entryOverhead = 256;

/**
 * Caches the JSON of recently read documents by a hash of their chunks. Concurrent readers of one version share a
 * single load.
 */
export class ContentCache {
  readonly #sizeMax: number;
  /** Ordered from least to most recently used. */
  readonly #entries = new Map<string, Entry>();
  #size = 0;

  /** `sizeMax` is in UTF-16 code units. */
  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get(chunks: readonly Uint8Array[], load: () => Promise<string>): Promise<string> {
    const hash = createHash('sha256');
    for (const chunk of chunks) hash.update(`${chunk.length}:`).update(chunk);
    const name = hash.digest('base64');
    const entry = this.#entries.get(name) ?? this.#load(name, load);
    this.#entries.delete(name);
    this.#entries.set(name, entry);
    return entry.content;
  }

  #load(name: string, load: () => Promise<string>): Entry {
    const entry = { content: load(), size: 0 };
    entry.content.then(
      ({ length }) => {
        entry.size = entryOverhead + length;
        this.#size += entry.size;
        this.#trim();
      },
      () => this.#entries.delete(name),
    );
    return entry;
  }

  #trim(): void {
    for (const [name, { size }] of this.#entries) {
      if (this.#size <= this.#sizeMax) return;
      if (size === 0) continue;
      this.#entries.delete(name);
      this.#size -= size;
    }
  }
}
