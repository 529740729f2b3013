import { firstRevisionOf, chunkNamePrefix, storedSize, type ChangeLog } from './change-log.ts';
import { decodeChunk, decodeChunkHead, type ChunkHead } from './chunk.ts';
import type { Floors } from './floors.ts';
import type { HistoryMeta } from './meta.ts';

/**
 * The limits of one step of history *upkeep*: trimming, which deletes old changes from the chunks (stored batches of changes),
 * and the scrub, which erases purged values and the keys that a split moved (`commands.ts`). Every replica runs the same
 * steps at the same Raft log positions. One step takes a few milliseconds.
 */
export const upkeepStepBytes: number = 512 * 1_024;
export const upkeepStepChunks = 512;

/**
 * A sweep may have to pass the whole log before it finds a change under its prefixes. It therefore begins while one part in this many of the
 * budget is still free, and reads this many bytes for each byte that is added.
 */
const sweepSpeed = 16;

interface Trimmed {
  readonly meta: HistoryMeta;
  readonly log: ChangeLog;
  readonly floors: Floors;
}

interface TrimOptions {
  /** Chunks from before this time are expired. It is in cluster time, the clock that the Raft log carries. */
  readonly horizonMs?: number;
  /** The growth of the history by the Raft entry just applied, so that trimming keeps up with writes. */
  readonly addedBytes?: number;
}

/**
 * True if a chunk is too old, or was written before history was last switched off. `first` is the chunk's first
 * revision, and `baseRevision` is the revision at which history was last enabled.
 */
function isExpired(meta: HistoryMeta, first: number, isOld: boolean): boolean {
  return isOld || !meta.isEnabled || first < meta.baseRevision;
}

/** True if trimming or a scrub has work to do. See {@link TrimOptions} for `horizonMs`. */
export function needsUpkeep(meta: HistoryMeta, horizonMs: number): boolean {
  if (meta.scrubsDone < meta.scrubsWanted || meta.bytes > meta.bytesMax) return true;
  return meta.bytes > 0 && isExpired(meta, meta.firstStored, meta.firstStoredClusterMs < horizonMs);
}

/** The number of bytes that trimming should free. It goes slightly further than it must, so that the next write needs no trimming. */
export function surplusOf({ meta: { bytes, bytesMax }, log }: Trimmed): number {
  const limit = log.isSampled ? bytesMax - bytesMax / sweepSpeed : bytesMax;
  return bytes > limit ? bytes - limit + Math.min(upkeepStepBytes, bytesMax / 16) : 0;
}

/**
 * Deletes expired chunks, and then the oldest changes of the busiest prefixes while the history is too large. The work of a call is bounded
 * by `addedBytes` and one upkeep step, so that lowering the size limit does not stall the partition.
 */
export function trim(history: Trimmed, options: TrimOptions): void {
  const { meta, log } = history;
  const { addedBytes = 0 } = options;
  if (!log.isSampled || !meta.isEnabled) return dropOldest(history, surplusOf(history), options);
  const wasWithinLimit = meta.bytes - addedBytes <= meta.bytesMax;
  dropOldest(history, 0, options);
  const targetBytes = Math.max(0, meta.bytes - surplusOf(history));
  for (let workLeft = upkeepStepBytes + sweepSpeed * addedBytes; workLeft > 0 && meta.bytes > targetBytes;) {
    const prefixes = log.samples.busiest();
    if (prefixes.includes('')) return dropOldest(history, meta.bytes - targetBytes, options);
    // After this much, other prefixes may be the largest.
    const wantedBytes = Math.min(meta.bytes - targetBytes, meta.bytes / 16);
    workLeft -= sweep(history, prefixes, { wantedBytes, workLeft });
  }
  // The size limit takes precedence if the sweep was too slow.
  if (wasWithinLimit && meta.bytes > meta.bytesMax) dropOldest(history, meta.bytes - meta.bytesMax, options);
}

/** Deletes the oldest chunks while they are expired, or until `surplus` bytes are free. */
function dropOldest(
  { meta, log, floors }: Trimmed,
  surplus: number,
  { horizonMs = 0, addedBytes = 0 }: TrimOptions,
): void {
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
  const last = dropped.at(-1);
  if (last === undefined) return;
  for (const { name, head, length } of dropped) log.delete(name, head, length);
  floors.raise('', { oldestRevision: last.head.lastRevision, oldestMs: last.head.wallMs, sweptTo: last.name });
  log.samples.drop(({ chunk }) => chunk <= last.name || meta.bytes === 0);
}

/** Removes the oldest changes under the prefixes from their chunks. Returns the work that it did, in bytes read. */
function sweep(
  { meta, log, floors }: Trimmed,
  prefixes: readonly string[],
  { wantedBytes, workLeft }: { readonly wantedBytes: number; readonly workLeft: number },
): number {
  const isSwept = (key: string): boolean => prefixes.some((prefix) => key.startsWith(prefix));
  const targetBytes = meta.bytes - wantedBytes;
  let sweptTo = prefixes.map((prefix) => floors.sweptTo(prefix)).sort()[0] || chunkNamePrefix(meta.firstStored);
  let last: ChunkHead | null = null;
  let work = 0;
  while (meta.bytes > targetBytes && work < workLeft) {
    const [stored] = log.chunksAfter(sweptTo);
    work += Math.max(stored?.bytes.length ?? 0, upkeepStepBytes / upkeepStepChunks);
    if (stored === undefined) break;
    const [chunk, { length }] = [decodeChunk(stored.bytes), stored.bytes];
    const kept = chunk.changes.filter(({ key }) => !isSwept(key));
    if (kept.length < chunk.changes.length) log.rewrite({ name: stored.name, chunk, length }, kept);
    [sweptTo, last] = [stored.name, chunk];
  }
  // A scrub can delete the last chunks of the log before their samples are dropped.
  log.samples.drop(({ key, chunk }) => (last === null || chunk <= sweptTo) && isSwept(key));
  if (last !== null)
    for (const prefix of prefixes)
      floors.raise(prefix, { oldestRevision: last.lastRevision, oldestMs: last.wallMs, sweptTo });
  return work;
}
