import { FairQueue, type Queued, type QueueLimits } from './fair-queue.ts';
import { WorkerProcess, type WorkerOutcome, type WorkerProgram } from './worker-process.ts';

const idleMs = 60_000;

export interface WorkerQueueOptions extends QueueLimits {
  /** The worker's name in error messages, such as `document worker`. */
  readonly name: string;
  /** The setting that limits the worker's memory, for messages. */
  readonly memorySetting: string;
  readonly program: WorkerProgram;
  readonly waitMsMax: number;
}

export interface TaskOptions extends Queued {
  /** A task that has not started is dropped if this returns false. */
  readonly isWanted: () => boolean;
}

/** A task has exclusive use of the worker until it settles. */
export type Task<Result> = (worker: WorkerProcess) => Promise<WorkerOutcome<Result>>;

interface Waiting extends TaskOptions {
  readonly task: Task<unknown>;
  readonly settle: (outcome: WorkerOutcome<unknown>) => void;
  readonly timer: NodeJS.Timeout;
}

const stopping: WorkerOutcome<never> = { kind: 'rejected', code: 'STOPPING', detail: 'the node is shutting down' };

/** Queues the tasks of one worker, which starts on demand and exits when it is idle. */
export class WorkerQueue {
  readonly #options: WorkerQueueOptions;
  readonly #waiting: FairQueue<Waiting>;
  readonly #busy: WorkerOutcome<never>;
  #worker: WorkerProcess | null = null;
  #idleTimer: NodeJS.Timeout | undefined;
  #isDraining = false;
  #isStopped = false;

  constructor(options: WorkerQueueOptions) {
    this.#options = options;
    this.#waiting = new FairQueue(options);
    const detail = `too many requests are waiting for a ${options.name}; retry later`;
    this.#busy = { kind: 'rejected', code: 'OVERLOADED', detail };
  }

  /** Queues a task. The returned promise never rejects. */
  run<Result>(task: Task<Result>, options: TaskOptions): Promise<WorkerOutcome<Result>> {
    if (this.#isStopped) return Promise.resolve(stopping);
    return new Promise((resolve) => {
      const giveUp = (): void => {
        clearTimeout(waiting.timer);
        this.#waiting.delete(waiting);
        resolve(this.#busy);
      };
      const settle = resolve as Waiting['settle'];
      const waiting = { ...options, task, settle, timer: setTimeout(giveUp, this.#options.waitMsMax) };
      if (!this.#waiting.add(waiting)) giveUp();
      else if (!this.#isDraining) void this.#drain();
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
    for (const waiting of this.#waiting.drain()) {
      clearTimeout(waiting.timer);
      const outcome =
        this.#isStopped || !waiting.isWanted()
          ? this.#busy
          : await this.#execute(waiting.task).catch((error: unknown) => this.#unavailable(error));
      waiting.settle(this.#isStopped ? stopping : outcome);
    }
    this.#isDraining = false;
    this.#idleTimer = setTimeout(() => this.#worker?.stop(), idleMs).unref();
  }

  async #execute(task: Task<unknown>): Promise<WorkerOutcome<unknown>> {
    if (this.#worker?.isAlive !== true) this.#worker = new WorkerProcess(this.#options.program);
    const started = await this.#worker.started;
    if (started.kind === 'done') return task(this.#worker);
    return this.#unavailable(started.kind === 'crashed' ? started.cause : 'it timed out');
  }

  #unavailable(cause: unknown): WorkerOutcome<never> {
    const { name, memorySetting } = this.#options;
    const detail = `the ${name} could not start (${String(cause)}); check the node's free memory and ${memorySetting}`;
    return { kind: 'rejected', code: 'OVERLOADED', detail };
  }
}
