import { randomHex, randomInt, type Random } from '@skerry/base';
import type { LoadedDocument } from '@skerry/crdt';
import { DocumentBases } from './document-bases.ts';
import { LoadedDocuments } from './loaded-documents.ts';

/**
 * An editor compacts a document at a number of chunks that it draws at random from this range each time, so that
 * editors do not all compact together.
 */
const compactChunksMin = 32;
const compactChunksMax = 96;
const compactPauseMs = 30_000;
/** How many documents a client keeps an editor for. */
const editorsMax = 1_000;

/** The state that a client keeps between its changes to one document. */
export class DocumentEditor {
  readonly bases: DocumentBases;
  readonly #random: Random;
  #actor: string;
  /** The hash of the last change that was made as `#actor`. */
  #lastHash: string | null = null;
  #turn: Promise<unknown> = Promise.resolve();
  #compactAt: number;
  #compactDueMs = 0;
  #compacting = false;

  constructor(key: string, random: Random) {
    this.bases = new DocumentBases(key);
    this.#random = random;
    this.#actor = randomHex(random, 8);
    this.#compactAt = randomInt(random, compactChunksMin, compactChunksMax);
  }

  /**
   * Runs changes sequentially, because two concurrent changes by one Automerge actor would get the same sequence
   * number.
   */
  inTurn<R>(run: () => Promise<R>): Promise<R> {
    const result = this.#turn.then(run);
    this.#turn = result.catch(() => {});
    return result;
  }

  /**
   * Runs `change` with the Automerge actor ID for `document`. Reusing an actor keeps the history small: 2,000 changes take
   * 5 KB with one actor, and 32 KB with 2,000 actors. However, an actor numbers its changes. If `document` lacks its last
   * change, the next change could repeat a number, so the editor switches to a new actor.
   */
  asActor<R>(document: LoadedDocument, change: (actor: string) => R): R {
    if (this.#lastHash !== null && !document.has(this.#lastHash)) {
      this.#actor = randomHex(this.#random, 8);
      this.#lastHash = null;
    }
    const result = change(this.#actor);
    this.#lastHash = document.lastHashOf(this.#actor) ?? this.#lastHash;
    return result;
  }

  /** Returns true if the caller should compact now. The caller must then call `compacted`. */
  wantsCompaction(chunkCount: number, nowMs: number): boolean {
    if (this.#compacting || chunkCount < this.#compactAt || nowMs < this.#compactDueMs) return false;
    this.#compacting = true;
    this.#compactDueMs = nowMs + compactPauseMs;
    return true;
  }

  /** Records the end of a compaction. */
  compacted(isDone: boolean): void {
    this.#compacting = false;
    if (!isDone) return;
    this.#compactDueMs = 0;
    this.#compactAt = randomInt(this.#random, compactChunksMin, compactChunksMax);
  }
}

/** The editors of the documents that a client has used most recently. */
export class DocumentEditors {
  readonly loaded: LoadedDocuments = new LoadedDocuments();
  readonly #random: Random;
  /** Ordered from the least to the most recently used. */
  readonly #editors = new Map<string, DocumentEditor>();

  constructor(random: Random) {
    this.#random = random;
  }

  onDelete(key: string): void {
    this.#editors.get(key)?.bases.clear();
  }

  of(key: string): DocumentEditor {
    const editor = this.#editors.get(key) ?? new DocumentEditor(key, this.#random);
    this.#editors.delete(key);
    this.#editors.set(key, editor);
    const [oldest] = this.#editors.keys();
    if (this.#editors.size > editorsMax && oldest !== undefined) this.#editors.delete(oldest);
    return editor;
  }
}
