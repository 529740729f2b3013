import type { ClientLimits } from '@skerry/node';
import type { WorkerOutcome } from '../workers/worker-process.ts';
import { WorkerQueue, type WorkerQueueOptions } from '../workers/worker-queue.ts';
import { ContentCache } from './content-cache.ts';
import { DocumentError, type DocumentJob, type JobResults } from './jobs.ts';

export type DocumentLimits = Pick<ClientLimits, 'documentWorkMsMax' | 'documentMemoryBytesMax'>;

/** This path resolves to the compiled worker from `dist`, and also from `src`, which the tests run. */
const entry = new URL('../../dist/documents/document-worker.js', import.meta.url);

/** Jobs up to this size take some tens of milliseconds. */
const small = { bytesMax: 32 * 1_024, operationsMax: 10_000, workMsMax: 1_000 };
/** All requests count as one caller, who may fill only half of the queue. */
const queueCountMax = 512;
const cachedCharactersMax = 8 * 2 ** 20;

export interface JobOptions {
  /** The number of operations in the document's history. Writers supply it, so it is only a hint. */
  readonly operations: number;
  /** A job that has not started is dropped if this returns false. */
  readonly isWanted: () => boolean;
}

/** Runs Automerge outside the node's process. Small documents have their own worker, so that they never wait for a large one. */
export class DocumentWorkers {
  readonly #limits: DocumentLimits;
  readonly #small: WorkerQueue;
  readonly #large: WorkerQueue;
  readonly #contents = new ContentCache(cachedCharactersMax);

  constructor(limits: DocumentLimits) {
    this.#limits = limits;
    const halfBytes = limits.documentMemoryBytesMax / 2;
    const options: WorkerQueueOptions = {
      name: 'document worker',
      memorySetting: 'clientLimits.documentMemoryBytesMax',
      program: { entry, heapBytesMax: halfBytes, wasmBytesMax: halfBytes },
      countMax: queueCountMax,
      bytesMax: Infinity,
      waitMsMax: limits.documentWorkMsMax,
    };
    this.#small = new WorkerQueue(options);
    this.#large = new WorkerQueue(options);
  }

  /** The document as JSON text. Other readers may share the job, so it is never dropped. */
  read({
    chunks,
    operations,
  }: {
    readonly chunks: readonly Uint8Array[];
    readonly operations: number;
  }): Promise<string> {
    return this.#contents.get(chunks, () => this.run({ kind: 'read', chunks }, { operations, isWanted: () => true }));
  }

  /** Rejects with {@link DocumentError}. */
  async run<Job extends DocumentJob>(job: Job, { operations, isWanted }: JobOptions): Promise<JobResults[Job['kind']]> {
    const bytes = job.chunks.reduce((sum, { length }) => sum + length, job.kind === 'patch' ? job.patch.length : 0);
    const isSmall = bytes <= small.bytesMax && operations <= small.operationsMax;
    const { documentWorkMsMax, documentMemoryBytesMax } = this.#limits;
    const runIn = (queue: WorkerQueue, limitMs: number): Promise<WorkerOutcome<JobResults[Job['kind']]>> =>
      queue.run((worker) => worker.runWithinCpuTime(job, limitMs), { caller: null, bytes, isWanted });
    let outcome = isSmall ? await runIn(this.#small, Math.min(small.workMsMax, documentWorkMsMax)) : null;
    if (outcome === null || outcome.kind === 'timedOut') outcome = await runIn(this.#large, documentWorkMsMax);
    switch (outcome.kind) {
      case 'done':
        return outcome.result;
      case 'rejected':
        throw new DocumentError(outcome.code, outcome.detail);
      case 'timedOut':
        throw new DocumentError(
          'LIMIT_EXCEEDED',
          `the document took more than ${documentWorkMsMax} ms of CPU time; to allow more, raise clientLimits.documentWorkMsMax on the nodes`,
        );
      case 'crashed':
        throw new DocumentError(
          'LIMIT_EXCEEDED',
          `the document is damaged or needs more than ${documentMemoryBytesMax} bytes of memory (${outcome.cause}); to allow more, raise clientLimits.documentMemoryBytesMax on the nodes`,
        );
    }
  }

  stop(): void {
    this.#small.stop();
    this.#large.stop();
  }
}
