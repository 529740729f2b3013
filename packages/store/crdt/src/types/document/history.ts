import { framesOf, unlessMalformed } from './frames.ts';
import { defaultLimits } from '../../limits.ts';

/** How full a document's history is. A change that would exceed either limit is refused. */
export interface DocumentHistory {
  /** The used share of the limit that is closer, rounded down. Merges can take it above 100. */
  readonly percent: number;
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
  const operationsMax = defaultLimits.documentOperationsMax;
  const percent = Math.floor(Math.max((100 * operations) / operationsMax, (100 * bytes) / bytesMax));
  return { percent, operations, operationsMax, bytes, bytesMax };
}

/** True if a compaction has anything to combine. A restore joins all chunks into one, without combining their contents. */
export function isCompactable(chunks: readonly Uint8Array[]): boolean {
  return chunks.length > 1 || unlessMalformed(false, () => chunks.flatMap(framesOf).length > 1);
}
