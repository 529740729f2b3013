import { firstRevisionOf, chunkNamePrefix, storedSize, type ChangeLog } from './change-log.ts';
import { decodeChunkHead, type ChunkHead } from './chunk.ts';
import type { HistoryMeta } from './meta.ts';

/** Every replica trims and scrubs in the same steps, at the same log positions. One step takes a few milliseconds. */
export const upkeepStepBytes: number = 512 * 1_024;
export const upkeepStepChunks = 512;

/** True if the oldest chunk is too old, or was written before history was last switched off. */
function isExpired(meta: HistoryMeta, first: number, isOld: boolean): boolean {
  return isOld || !meta.isEnabled || first < meta.baseRevision;
}

/** True if trimming or a scrub has work to do. */
export function needsUpkeep(meta: HistoryMeta, horizonMs: number): boolean {
  if (meta.scrubsDone < meta.scrubsWanted || meta.bytes > meta.bytesMax) return true;
  return meta.bytes > 0 && isExpired(meta, meta.firstStored, meta.firstStoredClusterMs < horizonMs);
}

/**
 * Deletes the oldest chunks: those from before the cluster time `horizonMs`, and enough to get well below the size limit if that is
 * exceeded. It deletes `addedBytes` and one step at most, so that lowering the limit does not stall the partition.
 */
export function trim(
  meta: HistoryMeta,
  log: ChangeLog,
  { horizonMs = 0, addedBytes = 0 }: { readonly horizonMs?: number; readonly addedBytes?: number },
): void {
  const slack = Math.min(upkeepStepBytes, meta.bytesMax / 16);
  const surplus = meta.bytes > meta.bytesMax ? meta.bytes - meta.bytesMax + slack : 0;
  const dropped: { name: string; head: ChunkHead; length: number }[] = [];
  let freed = 0;
  for (const { name, bytes } of log.chunksAfter(chunkNamePrefix(meta.firstStored))) {
    const head = decodeChunkHead(bytes);
    meta.firstStored = firstRevisionOf(name);
    meta.firstStoredClusterMs = head.clusterMs;
    if (freed >= addedBytes + upkeepStepBytes || (freed >= addedBytes && dropped.length >= upkeepStepChunks)) break;
    if (freed >= surplus && !isExpired(meta, meta.firstStored, head.clusterMs < horizonMs)) break;
    dropped.push({ name, head, length: bytes.length });
    freed += storedSize(head, bytes.length);
  }
  for (const { name, head, length } of dropped) {
    log.delete(name, head, length);
    if (head.lastRevision <= meta.oldestRevision) continue;
    meta.oldestRevision = head.lastRevision;
    meta.oldestMs = head.wallMs;
  }
}
