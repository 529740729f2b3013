import { loadDocumentEngine, type DocumentEngine } from '@skerry/crdt';
import { SkerryError } from '../errors.ts';

/**
 * The client refuses to load a longer history, because the load time grows with the history rather than with the
 * document's size (Automerge issue 705).
 */
export const documentOperationsMax = 200_000;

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

/** A document in the form in which nodes store it. */
export interface DocumentParts {
  readonly chunks: readonly Uint8Array[];
  /** The total number of Automerge operations in the chunks. */
  readonly operations: number;
}

/** Throws `LIMIT_EXCEEDED` if the history is so long that loading it would block this process. */
export function checkHistory({ operations }: DocumentParts): void {
  if (operations > documentOperationsMax) {
    throw new SkerryError({
      code: 'LIMIT_EXCEEDED',
      detail: `the document has ${operations} operations; this client loads at most ${documentOperationsMax}`,
    });
  }
}

/** The document as plain JSON. */
export async function readDocument(parts: DocumentParts): Promise<unknown> {
  checkHistory(parts);
  return (await documentEngine()).read(parts.chunks);
}
