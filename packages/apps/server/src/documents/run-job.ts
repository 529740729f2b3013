import { DecodeError } from '@skerry/base';
import type { DocumentEngine } from '@skerry/crdt';
import type { JobOutcome } from '../workers/reports.ts';
import { contentText, isJsonObject, parseContent } from './content.ts';
import { DocumentError, type DocumentJob, type JobResults } from './jobs.ts';
import { parseLiterals } from './literals.ts';
import { applyJsonPatch, applyMergePatch } from './patches.ts';

/** Chunks are compressed, so their size does not bound the JSON that the node has to hold and send. */
const contentCharactersMax = 16 * 2 ** 20;

/** Runs one job in a worker. The job may take any amount of time and memory. */
export function runJob(engine: DocumentEngine, job: DocumentJob): JobOutcome<JobResults[keyof JobResults]> {
  try {
    return { kind: 'done', result: resultOf(engine, job) };
  } catch (error) {
    const cause = String(error);
    if (error instanceof DocumentError) return { kind: 'rejected', code: error.code, detail: error.message };
    // WebAssembly traps when it cannot get memory, and its state is undefined afterwards.
    if (/RuntimeError|recursive use of an object|allocation failed/.test(cause)) return { kind: 'crashed', cause };
    if (error instanceof DecodeError)
      return { kind: 'rejected', code: 'WRONG_TYPE', detail: `the key's chunks cannot be loaded: ${error.message}` };
    // The engine's error names the path of the value that a document cannot hold.
    if (job.kind === 'patch' && (error instanceof TypeError || error instanceof RangeError))
      return { kind: 'rejected', code: 'BAD_REQUEST', detail: error.message };
    return { kind: 'crashed', cause };
  }
}

function resultOf(engine: DocumentEngine, job: DocumentJob): JobResults[keyof JobResults] {
  switch (job.kind) {
    case 'read':
      return limitedText(engine.read(job.chunks));
    case 'conflicts':
      return limitedText(engine.conflicts(job.chunks));
    case 'compact':
      return engine.compact(job.chunks);
    case 'patch': {
      const patch = parseContent(job.patch);
      if (job.format === 'whole') {
        if (!isJsonObject(patch)) throw new DocumentError('BAD_REQUEST', 'a document must be a JSON object');
        return engine.save(job.chunks, job.actor, { content: patch, mergeStrings: false }).change;
      }
      const { change } = engine.change(job.chunks, job.actor, (draft) =>
        job.format === 'mergePatch'
          ? applyMergePatch(draft, patch)
          : applyJsonPatch(draft, patch, parseLiterals(job.patch)),
      );
      // A patch without any operation still creates a missing document.
      return change ?? (job.chunks.length === 0 ? engine.compact([]) : null);
    }
  }
}

function limitedText(content: unknown): string {
  const text = contentText(content);
  if (text.length <= contentCharactersMax) return text;
  throw new DocumentError(
    'LIMIT_EXCEEDED',
    `the document has ${text.length} characters as JSON, the limit is ${contentCharactersMax}`,
  );
}
