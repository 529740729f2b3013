import type { ErrorCode } from '@skerry/protocol';

/* The messages between a node and its document workers. */

export type PatchFormat = 'mergePatch' | 'jsonPatch';

export type DocumentJob = { readonly chunks: readonly Uint8Array[] } & (
  | { readonly kind: 'read' }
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
  /** Null if the patch changes nothing. */
  readonly patch: Chunk | null;
  readonly compact: Chunk;
}

export type JobOutcome =
  | { readonly kind: 'done'; readonly result: JobResults[keyof JobResults] }
  | { readonly kind: 'rejected'; readonly code: ErrorCode; readonly detail: string }
  /** The worker ran out of memory or failed in another way, and must not be used again. */
  | { readonly kind: 'crashed'; readonly cause: string };

/** A worker sends one report when it has started, and one for each job. */
export interface WorkerReport {
  readonly outcome: JobOutcome;
  readonly residentBytes: number;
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
