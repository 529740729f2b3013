import type { DocumentEngine, LoadedDocument } from '@skerry/crdt';
import { loadChunks } from './document-engine.ts';

/** The limits on what one client keeps loaded. The memory of a document grows with its operations and its bytes. */
export const loadedMax: Readonly<Record<'documents' | 'operations' | 'bytes', number>> = {
  documents: 16,
  operations: 500_000,
  bytes: 16 * 2 ** 20,
};

interface Entry {
  readonly document: LoadedDocument;
  readonly operations: number;
  readonly bytes: number;
  /** True while the document has a change whose write is in progress. */
  isAhead: boolean;
}

/** The chunks that a node has returned for a key. */
export interface StoredChunks {
  readonly key: string;
  readonly chunks: readonly Uint8Array[];
}

/** The documents that a client has used most recently. Every use first brings a document to exactly the chunks that were read. */
export class LoadedDocuments {
  /** Ordered from the least to the most recently used. */
  readonly #entries = new Map<string, Entry>();

  /** Runs `use` on the document that has exactly these chunks. If `use` throws, the document is discarded. */
  use<R>(engine: DocumentEngine, { key, chunks }: StoredChunks, use: (document: LoadedDocument) => R): R {
    const kept = this.#entries.get(key);
    this.#entries.delete(key);
    let document = kept?.document;
    try {
      if (document?.advance(chunks) !== true) {
        // A read that overtakes a write must not cost the writer its document.
        if (kept?.isAhead === true) this.#entries.set(key, kept);
        else document?.free();
        document = undefined;
        document = loadChunks(engine, chunks);
      }
      const result = use(document);
      if (this.#entries.has(key)) document.free();
      else {
        const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
        this.#entries.set(key, { document, operations: document.operations, bytes, isAhead: kept?.isAhead ?? false });
        this.#trim();
      }
      return result;
    } catch (error) {
      document?.free();
      throw error;
    }
  }

  /** Follows the write of a change that `use` has just made. Unless it succeeds, the document is discarded. */
  async writing<R extends { readonly valid: boolean }>(key: string, write: () => Promise<R>): Promise<R> {
    this.#setAhead(key, true);
    let isValid = false;
    try {
      const result = await write();
      isValid = result.valid;
      return result;
    } finally {
      if (isValid) this.#setAhead(key, false);
      else this.#discard(key);
    }
  }

  clear(): void {
    for (const key of this.#entries.keys()) this.#discard(key);
  }

  #setAhead(key: string, isAhead: boolean): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.isAhead = isAhead;
  }

  #discard(key: string): void {
    this.#entries.get(key)?.document.free();
    this.#entries.delete(key);
  }

  #trim(): void {
    let [documents, operations, bytes] = [0, 0, 0];
    for (const [key, entry] of [...this.#entries].reverse()) {
      const fits =
        documents < loadedMax.documents &&
        operations + entry.operations <= loadedMax.operations &&
        bytes + entry.bytes <= loadedMax.bytes;
      if (!fits) this.#discard(key);
      else [documents, operations, bytes] = [documents + 1, operations + entry.operations, bytes + entry.bytes];
    }
  }
}
