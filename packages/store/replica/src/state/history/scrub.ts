import type { Machine } from '../machine.ts';
import { firstRevisionOf, chunkNamePrefix, type DecodedChunk } from './change-log.ts';
import { decodeChunk } from './chunk.ts';
import { upkeepStepBytes, upkeepStepChunks } from './trimming.ts';

/** Continues the pass that erases purged values, and the changes of keys that a split has moved to another partition. */
export function scrub(machine: Machine): void {
  const { meta, log, purges } = machine.values.history;
  if (meta.scrubsDone >= meta.scrubsWanted) return;
  if (meta.scrubbedTo === '') meta.scrubUntil = meta.revision;
  const chunks: DecodedChunk[] = [];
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
  if (meta.scrubsDone >= meta.scrubsWanted) log.samples.drop(({ key }) => !machine.owns(key));
}

function scrubChunk({ values, owns }: Machine, stored: DecodedChunk): void {
  const { log, purges } = values.history;
  const { changes } = stored.chunk;
  const kept = changes.filter(({ key }) => owns(key));
  const isPurged = kept.some(({ key, previous }) => purges.redact(key, previous) !== previous);
  if (!isPurged && kept.length === changes.length) return;
  const redacted = kept.map((change) => ({ ...change, previous: purges.redact(change.key, change.previous) }));
  log.rewrite(stored, redacted);
}
