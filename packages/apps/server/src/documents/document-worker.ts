import { loadDocumentEngine } from '@skerry/crdt';
import { report, serveJobs } from '../workers/reports.ts';
import type { DocumentJob } from './jobs.ts';
import { runJob } from './run-job.ts';

/* The entry point of a document worker. */

try {
  const engine = await loadDocumentEngine();
  serveJobs((job: DocumentJob) => runJob(engine, job));
} catch (error) {
  report({ kind: 'crashed', cause: String(error) });
}
