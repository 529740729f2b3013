import { Worker } from 'node:worker_threads';
import { markBytes } from './mark.ts';

/** This path resolves to the compiled thread from `dist`, and also from `src`, which the tests run. */
const entry = new URL('../../dist/watchdog/watchdog-thread.js', import.meta.url);

/** The thread holds several MB, and its start takes 100 ms of CPU time. So it ends only after this long without an entry. */
const idleMs = 300_000;

export interface WatchdogSettings {
  readonly node: string;
  readonly cpuMsMax: number;
  readonly markerPath: string;
}

export interface WatchdogThreadData extends WatchdogSettings {
  /** The mark of the entry that the main thread is applying, in shared memory. */
  readonly mark: Float64Array;
  /** Each entry sets this shared flag to 1. The thread clears it, and sleeps while it stays 0. */
  readonly activity: Int32Array;
}

/** Ends the process when one log entry has used too much CPU time. A thread does that, because the main thread is then stuck. */
export class Watchdog {
  readonly #data: WatchdogThreadData;
  readonly #onFailure: (error: Error) => void;
  #thread: Worker | null = null;
  /** Runs from a start of the thread until the node is idle or the thread has failed. */
  #timer: NodeJS.Timeout | null = null;
  #wasUsed = false;

  /** After `onFailure`, for example for lack of file descriptors, a later entry starts the thread again. */
  constructor(settings: WatchdogSettings, onFailure: (error: Error) => void) {
    const activity = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    this.#data = { ...settings, activity, mark: new Float64Array(new SharedArrayBuffer(markBytes)) };
    this.#onFailure = onFailure;
  }

  enter(partition: number, index: number): void {
    const { mark, activity } = this.#data;
    mark[0] = partition;
    mark[1] = index;
    if (Atomics.exchange(activity, 0, 1) === 0) Atomics.notify(activity, 0);
    this.#wasUsed = true;
    // A thread starts without the help of the event loop, so it also watches this entry.
    if (this.#timer === null) this.#start();
  }

  leave(): void {
    this.#data.mark[1] = 0;
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    void this.#thread?.terminate();
    this.#timer = null;
    this.#thread = null;
  }

  #start(): void {
    this.#timer = setInterval(() => {
      if (!this.#wasUsed || this.#thread === null) this.stop();
      this.#wasUsed = false;
    }, idleMs).unref();
    const fail = (error: Error): void => {
      this.#thread = null;
      this.#onFailure(error);
    };
    try {
      // The thread loads no preloaded modules, and its output does not pass through the main thread.
      this.#thread = new Worker(entry, { workerData: this.#data, env: {}, execArgv: [], stdout: true, stderr: true });
      this.#thread.once('error', fail).unref();
    } catch (error) {
      fail(error as Error);
    }
  }
}
