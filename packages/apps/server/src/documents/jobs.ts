import type { ErrorCode } from '@skerry/protocol';

/* The messages between a node and its document workers. */

/** `whole` is the complete new content, of which only the differences are written. */
export type PatchFormat = 'mergePatch' | 'jsonPatch' | 'whole';

export type DocumentJob = { readonly chunks: readonly Uint8Array[] } & (
  | { readonly kind: 'read' | 'conflicts' }
  | { readonly kind: 'patch'; readonly format: PatchFormat; readonly patch: string; readonly actor: string }
  | { readonly kind: 'compact' }
);

export interface Chunk {
  readonly bytes: Uint8Array;
  readonly operations: number;
}

export interface JobResults {
  /** JSON text. */
  readonly read: string;
  /** JSON text. */
  readonly conflicts: string;
  /** Null if the patch changes nothing. */
  readonly patch: Chunk | null;
  readonly compact: Chunk;
}

/** The job is rejected, and the document stays unchanged. */
export class DocumentError extends Error {
  override readonly name = 'DocumentError';
  readonly code: ErrorCode;

  constructor(code: ErrorCode, detail: string) {
    super(detail);
    this.code = code;
  }
}
