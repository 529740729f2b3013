import { createHash } from 'node:crypto';
import { LRUCache } from 'lru-cache';

const entryOverhead = 256;

/**
 * Caches the JSON of recently read documents by a hash of their chunks. Concurrent readers of one version share a
 * single load.
 */
export class ContentCache {
  readonly #contents: LRUCache<string, string, () => Promise<string>>;

  /** `sizeMax` is in UTF-16 code units. */
  constructor(sizeMax: number) {
    this.#contents = new LRUCache({
      maxSize: sizeMax,
      sizeCalculation: ({ length }) => entryOverhead + length,
      fetchMethod: (_name, _stale, { context: load }) => load(),
      // The readers of a document still need its content if it is evicted while it loads.
      ignoreFetchAbort: true,
    });
  }

  get(chunks: readonly Uint8Array[], load: () => Promise<string>): Promise<string> {
    const hash = createHash('sha256');
    for (const chunk of chunks) hash.update(`${chunk.length}:`).update(chunk);
    return this.#contents.forceFetch(hash.digest('base64'), { context: load });
  }
}
