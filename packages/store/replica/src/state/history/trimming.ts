import { firstRevisionOf, chunkNamePrefix, storedSize, type ChangeLog } from './change-log.ts';
import { decodeChunkHead, type ChunkHead } from './chunk.ts';
import type { HistoryMeta } from './meta.ts';

/**
 * The limits of one step of history *upkeep*: trimming, which deletes the oldest chunks (stored batches of changes),
 * and the scrub, which erases purged values and the keys that a split moved (`scrub.ts`). Every replica runs the same
 * steps at the same Raft log positions. One step takes a few milliseconds.
 */
export const upkeepStepBytes: number = 512 * 1_024;
export const upkeepStepChunks = 512;

/**
 * True if a chunk is too old, or was written before history was last switched off. `first` is the chunk's first
 * revision, and `baseRevision` is the revision at which history was last enabled.
 */
function isExpired(meta: HistoryMeta, first: number, isOld: boolean): boolean {
  return isOld || !meta.isEnabled || first < meta.baseRevision;
}

/** True if trimming or a scrub has work to do. See {@link trim} for `horizonMs`. */
export function needsUpkeep(meta: HistoryMeta, horizonMs: number): boolean {
  if (meta.scrubsDone < meta.scrubsWanted || meta.bytes > meta.bytesMax) return true;
  return meta.bytes > 0 && isExpired(meta, meta.firstStored, meta.firstStoredClusterMs < horizonMs);
}

/**
 * Deletes the oldest chunks while they are expired or the history is too large, and updates `meta`. A call stops once
 * it has freed `addedBytes` plus one upkeep step, so that lowering the size limit does not stall the partition.
 * - `horizonMs`: chunks from before this time are expired. It is in cluster time, the clock that the Raft log carries.
 * - `addedBytes`: the growth of the history by the Raft entry just applied, so that trimming keeps up with writes.
 */
export function trim(
  meta: HistoryMeta,
  log: ChangeLog,
  { horizonMs = 0, addedBytes = 0 }: { readonly horizonMs?: number; readonly addedBytes?: number },
): void {
  // Trim to slightly below the limit, so that the next write does not need another trim.
  const slack = Math.min(upkeepStepBytes, meta.bytesMax / 16);
  const surplus = meta.bytes > meta.bytesMax ? meta.bytes - meta.bytesMax + slack : 0;
  const dropped: { name: string; head: ChunkHead; length: number }[] = [];
  let freed = 0;
  for (const { name, bytes } of log.chunksAfter(chunkNamePrefix(meta.firstStored))) {
    const head = decodeChunkHead(bytes);
    // Set before the checks, so that after a `break` these fields describe the oldest chunk that remains.
    meta.firstStored = firstRevisionOf(name);
    meta.firstStoredClusterMs = head.clusterMs;
    if (freed >= addedBytes + upkeepStepBytes || (freed >= addedBytes && dropped.length >= upkeepStepChunks)) break;
    if (freed >= surplus && !isExpired(meta, meta.firstStored, head.clusterMs < horizonMs)) break;
    dropped.push({ name, head, length: bytes.length });
    freed += storedSize(head, bytes.length);
  }
  for (const { name, head, length } of dropped) {
    log.delete(name, head, length);
    // `oldestRevision` is the oldest revision that can still be read, and trimming never lowers it.
    if (head.lastRevision <= meta.oldestRevision) continue;
    meta.oldestRevision = head.lastRevision;
    meta.oldestMs = head.wallMs;
  }
}
