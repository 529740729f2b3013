import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { wallMsMaxFor } from '@skerry/base';
import { readFileSync } from 'node:fs';
import type { JobOutcome, WorkerReport } from './reports.ts';

/** Linux reports CPU time in ticks of `USER_HZ`, which is 100 on all of its current architectures. */
const msPerTick = 10;

const startMsMax = 30_000;
const mebibyte = 2 ** 20;
const wasmPageBytes = 2 ** 16;
const wasmPagesMax = 2 ** 16;

export type WorkerOutcome<Result> = JobOutcome<Result> | { readonly kind: 'timedOut' };

const starved: WorkerOutcome<never> = {
  kind: 'rejected',
  code: 'OVERLOADED',
  detail: 'the node has too little CPU time for this request; retry later',
};

/** Called when a job's timer fires. Returns the outcome of the job, or the time to wait for it further. */
type OnOverdue = () => WorkerOutcome<never> | number;

export interface WorkerProgram {
  /** A module that calls `serveJobs`. */
  readonly entry: URL;
  readonly heapBytesMax: number;
  /** Null if the program uses no WebAssembly. */
  readonly wasmBytesMax: number | null;
}

/**
 * Runs one job at a time. It is a process and not a thread, because the limits of a thread do not cover WebAssembly's memory, and a
 * failed allocation in a thread can abort the node.
 */
export class WorkerProcess {
  readonly #child: ChildProcess;
  readonly #growthBytesMax: number;
  /** Resident memory after the start; null until then. */
  #baseBytes: number | null = null;
  #settle: ((outcome: WorkerOutcome<unknown>) => void) | null = null;
  #isAlive = true;
  /** Resolves to `done` once the worker accepts jobs. */
  readonly started: Promise<WorkerOutcome<unknown>>;

  constructor({ entry, heapBytesMax, wasmBytesMax }: WorkerProgram) {
    this.#growthBytesMax = (wasmBytesMax ?? Infinity) / 2;
    const execArgv = [`--max-old-space-size=${Math.ceil(heapBytesMax / mebibyte)}`];
    if (wasmBytesMax !== null)
      execArgv.push(`--wasm-max-mem-pages=${Math.min(Math.ceil(wasmBytesMax / wasmPageBytes), wasmPagesMax)}`);
    const { NODE_OPTIONS: _, ...env } = process.env;
    this.#child = fork(fileURLToPath(entry), {
      execArgv,
      env,
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    this.#child.on('message', (report: WorkerReport) => this.#onReport(report));
    this.#child.on('error', (error) => this.#end({ kind: 'crashed', cause: error.message }));
    this.#child.on('exit', (code, signal) => this.#end({ kind: 'crashed', cause: `exit with ${signal ?? code}` }));
    this.started = this.#nextOutcome(startMsMax);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** Runs a job, and kills the worker if the job takes longer than `limitMs`. */
  run<Result>(job: object, limitMs: number, onOverdue?: OnOverdue): Promise<WorkerOutcome<Result>> {
    const outcome = this.#nextOutcome(limitMs, onOverdue);
    // A closed channel emits `error`.
    this.#child.send(job);
    return outcome as Promise<WorkerOutcome<Result>>;
  }

  /**
   * Like {@link run}, but the limit counts CPU time where the system reports it. A job that gets too little CPU time to
   * reach its limit fails as `OVERLOADED`.
   */
  runWithinCpuTime<Result>(job: object, limitMs: number): Promise<WorkerOutcome<Result>> {
    const startCpuMs = cpuMsOf(this.#child.pid);
    const endMs = performance.now() + wallMsMaxFor(limitMs);
    return this.run(job, limitMs, () => {
      const cpuMs = cpuMsOf(this.#child.pid);
      const leftMs = cpuMs === null || startCpuMs === null ? 0 : startCpuMs + limitMs - cpuMs;
      if (leftMs <= 0) return { kind: 'timedOut' };
      return performance.now() < endMs ? leftMs : starved;
    });
  }

  stop(): void {
    this.#end({ kind: 'crashed', cause: 'the worker was stopped' });
  }

  #nextOutcome(limitMs: number, onOverdue: OnOverdue = () => ({ kind: 'timedOut' })): Promise<WorkerOutcome<unknown>> {
    return new Promise((resolve) => {
      const check = (): void => {
        const next = onOverdue();
        if (typeof next === 'number') timer = setTimeout(check, next);
        else this.#end(next);
      };
      let timer = setTimeout(check, limitMs);
      this.#settle = (outcome) => {
        clearTimeout(timer);
        this.#settle = null;
        resolve(outcome);
      };
    });
  }

  #onReport({ outcome, residentBytes }: WorkerReport): void {
    this.#baseBytes ??= residentBytes;
    // WebAssembly never releases memory, so replace a worker that has grown. Memory left by earlier jobs must not count
    // against a later one.
    if (outcome.kind === 'crashed' || residentBytes - this.#baseBytes > this.#growthBytesMax) this.#end(outcome);
    else this.#settle?.(outcome);
  }

  #end(outcome: WorkerOutcome<unknown>): void {
    if (this.#isAlive && this.#child.pid !== undefined) this.#child.kill('SIGKILL');
    this.#isAlive = false;
    this.#settle?.(outcome);
  }
}

/** The CPU time that another process has used, or null where the system does not report it in `/proc`. */
function cpuMsOf(pid: number | undefined): number | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The fields follow the program's name, which is in parentheses and may contain spaces.
    const [userTicks, systemTicks] = stat
      .slice(stat.lastIndexOf(')') + 2)
      .split(' ')
      .slice(11, 13);
    return (Number(userTicks) + Number(systemTicks)) * msPerTick;
  } catch {
    return null;
  }
}
