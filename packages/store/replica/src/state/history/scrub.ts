import type { Machine } from '../machine.ts';
import { firstRevisionOf, chunkNamePrefix } from './change-log.ts';
import { ChunkWriter, decodeChunk, type Chunk } from './chunk.ts';
import { upkeepStepBytes, upkeepStepChunks } from './trimming.ts';

/** Continues the pass that erases purged values, and the changes of keys that a split has moved to another partition. */
export function scrub(machine: Machine): void {
  const { meta, log, purges } = machine.values.history;
  if (meta.scrubsDone >= meta.scrubsWanted) return;
  if (meta.scrubbedTo === '') meta.scrubUntil = meta.revision;
  const chunks: { name: string; chunk: Chunk; length: number }[] = [];
  let bytesRead = 0;
  for (const { name, bytes } of log.chunksAfter(meta.scrubbedTo || chunkNamePrefix(meta.firstStored))) {
    if (firstRevisionOf(name) > meta.scrubUntil || bytesRead >= upkeepStepBytes || chunks.length >= upkeepStepChunks)
      break;
    chunks.push({ name, chunk: decodeChunk(bytes), length: bytes.length });
    bytesRead += bytes.length;
  }
  for (const one of chunks) scrubChunk(machine, one);
  meta.scrubbedTo = chunks.at(-1)?.name ?? '';
  if (chunks.length > 0) return;
  meta.scrubsDone++;
  purges.dropOldest();
}

function scrubChunk(
  { values, owns }: Machine,
  { name, chunk, length }: { name: string; chunk: Chunk; length: number },
): void {
  const { log, purges } = values.history;
  const kept = chunk.changes.filter(({ key }) => owns(key));
  const isPurged = kept.some(({ key, previous }) => purges.redact(key, previous) !== previous);
  if (!isPurged && kept.length === chunk.changes.length) return;
  log.delete(name, chunk, length);
  if (kept.length === 0) return;
  const writer = new ChunkWriter();
  for (const change of kept) writer.add({ ...change, previous: purges.redact(change.key, change.previous) });
  log.put(name, writer.finish(chunk));
}
