import { firstRevisionOf, nameFrom, storedSize, type ChangeLog } from './change-log.ts';
import { decodeChunkHead, type ChunkHead } from './chunk.ts';
import type { HistoryFacts } from './facts.ts';

/** Every replica trims and scrubs in the same steps, at the same log positions. One step takes a few milliseconds. */
export const stepBytes: number = 512 * 1_024;
export const stepChunks = 512;

/** True if the oldest chunk is too old, or was written before history was last switched off. */
function isExpired(facts: HistoryFacts, first: number, isOld: boolean): boolean {
  return isOld || !facts.isEnabled || first < facts.baseRevision;
}

/** True if trimming or a scrub has work to do. */
export function isUpkeepDue(facts: HistoryFacts, horizonMs: number): boolean {
  if (facts.scrubsDone < facts.scrubsWanted || facts.bytes > facts.bytesMax) return true;
  return facts.bytes > 0 && isExpired(facts, facts.firstStored, facts.firstStoredClusterMs < horizonMs);
}

/**
 * Deletes the oldest chunks: those from before the cluster time `horizonMs`, and enough to get well below the size limit if that is
 * exceeded. It deletes `addedBytes` and one step at most, so that lowering the limit does not stall the partition.
 */
export function trim(
  facts: HistoryFacts,
  log: ChangeLog,
  { horizonMs = 0, addedBytes = 0 }: { readonly horizonMs?: number; readonly addedBytes?: number },
): void {
  const slack = Math.min(stepBytes, facts.bytesMax / 16);
  const surplus = facts.bytes > facts.bytesMax ? facts.bytes - facts.bytesMax + slack : 0;
  const dropped: { name: string; head: ChunkHead; length: number }[] = [];
  let freed = 0;
  for (const { name, bytes } of log.chunksAfter(nameFrom(facts.firstStored))) {
    const head = decodeChunkHead(bytes);
    facts.firstStored = firstRevisionOf(name);
    facts.firstStoredClusterMs = head.clusterMs;
    if (freed >= addedBytes + stepBytes || (freed >= addedBytes && dropped.length >= stepChunks)) break;
    if (freed >= surplus && !isExpired(facts, facts.firstStored, head.clusterMs < horizonMs)) break;
    dropped.push({ name, head, length: bytes.length });
    freed += storedSize(head, bytes.length);
  }
  for (const { name, head, length } of dropped) {
    log.delete(name, head, length);
    if (head.lastRevision <= facts.oldestRevision) continue;
    facts.oldestRevision = head.lastRevision;
    facts.oldestMs = head.wallMs;
  }
}
