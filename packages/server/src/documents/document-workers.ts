import type { ClientLimits } from '../limits.ts';
import { ContentCache } from './content-cache.ts';
import { DocumentError, type DocumentJob, type JobResults } from './jobs.ts';
import { WorkerProcess, type WorkerOutcome } from './worker-process.ts';

export type DocumentLimits = Pick<ClientLimits, 'documentWorkMsMax' | 'documentMemoryBytesMax'>;

/** Jobs up to this size take some tens of milliseconds. */
const small = { bytesMax: 32 * 1_024, operationsMax: 10_000, workMsMax: 1_000 };
const waitingMax = 256;
const cachedCharactersMax = 8 * 2 ** 20;
const idleMs = 60_000;

export interface JobOptions {
  /** In the document's history. Writers state this number, so it is only a hint. */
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
    this.#small = new WorkerQueue(limits, Math.min(small.workMsMax, limits.documentWorkMsMax));
    this.#large = new WorkerQueue(limits, limits.documentWorkMsMax);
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
    let outcome = isSmall ? await this.#small.run(job, isWanted) : null;
    if (outcome === null || outcome.kind === 'timedOut') outcome = await this.#large.run(job, isWanted);
    const { documentWorkMsMax, documentMemoryBytesMax } = this.#limits;
    switch (outcome.kind) {
      case 'done':
        return outcome.result as JobResults[Job['kind']];
      case 'rejected':
        throw new DocumentError(outcome.code, outcome.detail);
      case 'timedOut':
        throw new DocumentError(
          'LIMIT_EXCEEDED',
          `the document took more than ${documentWorkMsMax} ms; to allow more, raise clientLimits.documentWorkMsMax on the nodes`,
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

interface Waiting {
  readonly job: DocumentJob;
  readonly isWanted: () => boolean;
  readonly settle: (outcome: WorkerOutcome) => void;
  readonly timer: NodeJS.Timeout;
}

const stopping: WorkerOutcome = { kind: 'rejected', code: 'STOPPING', detail: 'the node is shutting down' };
const busy: WorkerOutcome = {
  kind: 'rejected',
  code: 'OVERLOADED',
  detail: 'too many requests are waiting for a document worker; retry later',
};

/** The jobs of one worker, which starts on demand and exits when it is idle. */
class WorkerQueue {
  readonly #limits: DocumentLimits;
  readonly #workMsMax: number;
  /** In order of arrival. */
  readonly #waiting = new Set<Waiting>();
  #worker: WorkerProcess | null = null;
  #idleTimer: NodeJS.Timeout | undefined;
  #isDraining = false;
  #isStopped = false;

  constructor(limits: DocumentLimits, workMsMax: number) {
    this.#limits = limits;
    this.#workMsMax = workMsMax;
  }

  run(job: DocumentJob, isWanted: () => boolean): Promise<WorkerOutcome> {
    if (this.#isStopped) return Promise.resolve(stopping);
    if (this.#waiting.size >= waitingMax) return Promise.resolve(busy);
    return new Promise((settle) => {
      const giveUp = (): void => {
        this.#waiting.delete(waiting);
        settle(busy);
      };
      const waiting = { job, isWanted, settle, timer: setTimeout(giveUp, this.#limits.documentWorkMsMax) };
      this.#waiting.add(waiting);
      if (!this.#isDraining) void this.#drain();
    });
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#idleTimer);
    this.#worker?.stop();
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    clearTimeout(this.#idleTimer);
    // The loop also visits the jobs that are added meanwhile.
    for (const waiting of this.#waiting) {
      this.#waiting.delete(waiting);
      clearTimeout(waiting.timer);
      const outcome =
        this.#isStopped || !waiting.isWanted() ? busy : await this.#execute(waiting.job).catch(unavailable);
      waiting.settle(this.#isStopped ? stopping : outcome);
    }
    this.#isDraining = false;
    this.#idleTimer = setTimeout(() => this.#worker?.stop(), idleMs).unref();
  }

  async #execute(job: DocumentJob): Promise<WorkerOutcome> {
    if (this.#worker?.isAlive !== true) this.#worker = new WorkerProcess(this.#limits.documentMemoryBytesMax);
    const started = await this.#worker.started;
    if (started.kind === 'done') return this.#worker.run(job, this.#workMsMax);
    return unavailable(started.kind === 'crashed' ? started.cause : 'it timed out');
  }
}

function unavailable(cause: unknown): WorkerOutcome {
  const detail = `the document worker could not start (${String(cause)}); check the node's free memory and clientLimits.documentMemoryBytesMax`;
  return { kind: 'rejected', code: 'OVERLOADED', detail };
}
