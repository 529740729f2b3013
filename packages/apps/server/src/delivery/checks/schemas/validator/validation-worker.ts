import { getHeapStatistics } from 'node:v8';
import { wallMsMaxFor } from '@skerry/base';
import { cpuTimeLimit, JobRunner, type ValidationJob } from '@skerry/schemas';
import { serveJobs } from '../../../../workers/reports.ts';

/* The entry point of a validation worker. */

/** A compiled schema takes about 10 bytes per character, and more once it has run. Most of the heap remains for values. */
const heapBytesPerCachedCharacter = 128;

// The YAML parser creates an error for each mistake in a file, and their stack traces would take most of its time.
Error.stackTraceLimit = 0;

const runner = new JobRunner({
  cachedCharactersMax: getHeapStatistics().heap_size_limit / heapBytesPerCachedCharacter,
  runWithin: cpuTimeLimit(wallMsMaxFor),
  nowMs: () => performance.now(),
});

serveJobs((job: ValidationJob) => {
  try {
    return { kind: 'done', result: job.kind === 'compile' ? runner.compile(job) : runner.validate(job) };
  } catch (error) {
    // The error's message could quote a secret value.
    return { kind: 'crashed', cause: `unexpected ${(error as Error).name}` };
  }
});
