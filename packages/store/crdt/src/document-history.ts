import { framesOf } from './document-frames.ts';
import { defaultLimits } from './limits.ts';

/** How full a document's history is. A change that would exceed either limit is refused. */
export interface DocumentHistory {
  readonly operations: number;
  readonly operationsMax: number;
  readonly bytes: number;
  /** The setting `limits.valueBytesMax` of the nodes. */
  readonly bytesMax: number;
}

export function documentHistory(
  { chunks, operations }: { readonly chunks: readonly Uint8Array[]; readonly operations: number },
  bytesMax: number,
): DocumentHistory {
  const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
  return { operations, operationsMax: defaultLimits.documentOperationsMax, bytes, bytesMax };
}

/** The used share of the limit that is closest, in percent. Merges can take it above 100. */
export function historyPercent({ operations, operationsMax, bytes, bytesMax }: DocumentHistory): number {
  return Math.floor(Math.max((100 * operations) / operationsMax, (100 * bytes) / bytesMax));
}

/** True if a compaction has anything to combine. A restore joins all chunks into one, without combining their contents. */
export function isCompactable(chunks: readonly Uint8Array[]): boolean {
  return chunks.length > 1 || chunks.flatMap(framesOf).length > 1;
}
