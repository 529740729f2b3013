import type { Machine } from '../machine.ts';
import { firstRevisionOf, nameFrom } from './change-log.ts';
import { ChunkWriter, decodeChunk, type Chunk } from './chunk.ts';
import { stepBytes, stepChunks } from './trimming.ts';

/** Continues the pass that erases purged values, and the changes of keys that a split has moved to another partition. */
export function scrub(machine: Machine): void {
  const { facts, log, purges } = machine.values.history;
  if (facts.scrubsDone >= facts.scrubsWanted) return;
  if (facts.scrubbedTo === '') facts.scrubUntil = facts.revision;
  const step: { name: string; chunk: Chunk; length: number }[] = [];
  let read = 0;
  for (const { name, bytes } of log.chunksAfter(facts.scrubbedTo || nameFrom(facts.firstStored))) {
    if (firstRevisionOf(name) > facts.scrubUntil || read >= stepBytes || step.length >= stepChunks) break;
    step.push({ name, chunk: decodeChunk(bytes), length: bytes.length });
    read += bytes.length;
  }
  for (const one of step) scrubChunk(machine, one);
  facts.scrubbedTo = step.at(-1)?.name ?? '';
  if (step.length > 0) return;
  facts.scrubsDone++;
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
