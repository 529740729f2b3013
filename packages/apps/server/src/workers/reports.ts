import type { ErrorCode } from '@skerry/protocol';

/* The outcome of a job, which a worker process sends to its node. */

export type JobOutcome<Result> =
  | { readonly kind: 'done'; readonly result: Result }
  | { readonly kind: 'rejected'; readonly code: ErrorCode; readonly detail: string }
  /** The worker ran out of memory or failed in another way, and must not be used again. */
  | { readonly kind: 'crashed'; readonly cause: string };

/** A worker sends one report when it has started, and one for each job. */
export interface WorkerReport {
  readonly outcome: JobOutcome<unknown>;
  readonly residentBytes: number;
}

/** The main function of a worker. The worker exits when its node does, because only their channel keeps it alive. */
export function serveJobs<Job>(runJob: (job: Job) => JobOutcome<unknown>): void {
  process.on('message', (job: Job) => report(runJob(job)));
  report({ kind: 'done', result: null });
}

export function report(outcome: JobOutcome<unknown>): void {
  process.send?.({ outcome, residentBytes: process.memoryUsage.rss() } satisfies WorkerReport);
}
