import { remember } from './document-bases.ts';
import { loadDocumentEngine, type DocumentEngine, type LoadedDocument } from '@skerry/crdt';
import { SkerryError } from '../errors.ts';

let loading: Promise<DocumentEngine> | null = null;

/** Loads Automerge and its WebAssembly module on first use. */
export async function documentEngine(): Promise<DocumentEngine> {
  loading ??= loadDocumentEngine();
  try {
    return await loading;
  } catch (error) {
    // Let the next call try again, because in a browser the download of the module may have failed temporarily.
    loading = null;
    throw error;
  }
}

/** Throws `LIMIT_EXCEEDED` if the history does not fit into the memory of WebAssembly, which then traps. */
export function loadChunks(engine: DocumentEngine, chunks: readonly Uint8Array[]): LoadedDocument {
  try {
    return engine.load(chunks);
  } catch (error) {
    if (!/RuntimeError|allocation failed/.test(String(error))) throw error;
    const detail = `the document is damaged, or too large for the memory of this process (${String(error)}); it can still be backed up, restored and deleted`;
    throw new SkerryError({ code: 'LIMIT_EXCEEDED', detail });
  }
}

/** The document as plain JSON. With its `key`, a save of the result writes only the differences from this version. */
export async function readDocument(
  { chunks }: { readonly chunks: readonly Uint8Array[] },
  key?: string,
): Promise<unknown> {
  const document = loadChunks(await documentEngine(), chunks);
  try {
    const value = document.read() as Record<string, unknown>;
    if (key !== undefined) remember(value, { key, heads: document.heads, isRead: true });
    return value;
  } finally {
    document.free();
  }
}

/** True if `bytes`, with this many new changes, need not be written. An empty document has none, but it creates a missing key. */
export function addsNothing(
  changes: number,
  { bytes, chunks }: { readonly bytes: Uint8Array; readonly chunks: readonly Uint8Array[] },
): boolean {
  return changes === 0 && (chunks.length > 0 || bytes.length === 0);
}
