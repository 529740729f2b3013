import type * as Automerge from '@automerge/automerge';
import type { DocumentConflict } from './conflicts.ts';
import type { Draft, Edit } from './edit.ts';
import type { SavedContent } from './save.ts';
import { LoadedDocument, type DocumentBytes } from './loaded-document.ts';

/**
 * The operations that need Automerge itself: reading, editing, validating and compacting a document. Replicas merge
 * documents without it (see `DocumentState`).
 * The memory needed to load a document depends on its history, not its size (automerge #705: 500 MiB for 670 KiB), and
 * untrusted bytes may expand. Call these methods outside the request path, in a worker with a memory limit.
 */
export interface DocumentEngine {
  /** Loads a document for several calls. The other methods load it each time. `actor` saves a copy before its first edit. */
  load(chunks: readonly Uint8Array[], actor?: string): LoadedDocument;
  /** The document as plain JSON. Chunks may come in any order and overlap. */
  read(chunks: readonly Uint8Array[]): unknown;
  /** The values that lost concurrent assignments. */
  conflicts(chunks: readonly Uint8Array[]): DocumentConflict[];
  /**
   * Counts the operations in `bytes`, as a `DocumentRequest` requires. `base` has the chunks that `bytes` depends on.
   * @throws DecodeError if `bytes` is not Automerge data, or depends on changes that are in neither `bytes` nor `base`.
   */
  inspect(bytes: Uint8Array, base: readonly Uint8Array[]): { readonly operations: number; readonly changes: number };
  /**
   * Runs `edit` and returns its change as one chunk, or null if it changed nothing. `actor` is lower-case hex, and two
   * editors must not use it concurrently.
   */
  edit(chunks: readonly Uint8Array[], actor: string, edit: Edit): Uint8Array | null;
  /**
   * Like {@link edit}, but also returns the change's operation count and the resulting document, from a single load.
   */
  change(chunks: readonly Uint8Array[], actor: string, edit: Edit): DocumentEdit;
  /**
   * Creates a document from `content`, and then runs `edit`. The changes that create `content` are identical for every
   * actor, so actors that create the document concurrently all edit the same objects. Give every actor the same
   * `content`: where it differs, their writes conflict and only one value wins.
   */
  begin(content: Readonly<Draft>, actor: string, edit: Edit): DocumentEdit;
  /** Makes the document equal to the saved content, and creates it if there are no chunks. */
  save(chunks: readonly Uint8Array[], actor: string, saved: SavedContent): DocumentEdit;
  /** Combines all chunks into one saved document and counts its operations, for a compaction request. */
  compact(chunks: readonly Uint8Array[]): DocumentBytes;
}

export interface DocumentEdit {
  /** Null if the edit changed nothing. */
  readonly change: DocumentBytes | null;
  /** The document after the edit, as {@link DocumentEngine.read} returns it. */
  readonly value: unknown;
}

/** Loads Automerge and its WebAssembly, on the first call only. */
export async function loadDocumentEngine(): Promise<DocumentEngine> {
  const automerge = await import('@automerge/automerge');
  return createEngine(automerge);
}

function createEngine(automerge: typeof Automerge): DocumentEngine {
  const load = (chunks: readonly Uint8Array[], actor?: string): LoadedDocument =>
    new LoadedDocument(automerge, chunks, actor);
  const once = <R>(document: LoadedDocument, use: (document: LoadedDocument) => R): R => {
    try {
      return use(document);
    } finally {
      document.free();
    }
  };
  const edited = (document: LoadedDocument, write: (document: LoadedDocument) => DocumentBytes | null): DocumentEdit =>
    once(document, () => ({ change: write(document), value: document.read() }));
  return {
    load,
    read: (chunks) => once(load(chunks), (document) => document.read()),
    conflicts: (chunks) => once(load(chunks), (document) => document.conflicts()),
    inspect: (bytes, base) => once(load(base), (document) => document.add(bytes)),
    edit: (chunks, actor, edit) => once(load(chunks, actor), (document) => document.change(actor, edit)?.bytes ?? null),
    change: (chunks, actor, edit) => edited(load(chunks, actor), (document) => document.change(actor, edit)),
    begin: (content, actor, edit) => edited(load([], actor), (document) => document.change(actor, edit, content)),
    save: (chunks, actor, saved) => edited(load(chunks, actor), (document) => document.save(actor, saved)),
    compact: (chunks) => once(load(chunks), (document) => document.compact()),
  };
}
