import { loadDocumentEngine } from '@skerry/crdt';
import type { DocumentJob, JobOutcome, WorkerReport } from './jobs.ts';
import { runJob } from './run-job.ts';

/* The entry point of a worker process. It exits when its node does, because only their channel keeps it alive. */

function report(outcome: JobOutcome): void {
  process.send?.({ outcome, residentBytes: process.memoryUsage.rss() } satisfies WorkerReport);
}

try {
  const engine = await loadDocumentEngine();
  process.on('message', (job: DocumentJob) => report(runJob(engine, job)));
  report({ kind: 'done', result: null });
} catch (error) {
  report({ kind: 'crashed', cause: String(error) });
}
