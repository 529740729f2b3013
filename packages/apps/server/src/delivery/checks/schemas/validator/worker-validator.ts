import { timerMsMax, wallMsMaxFor } from '@skerry/base';
import type { Violation } from '@skerry/protocol';
import type { CompileJob, CompileResult, TimeLimits, ValidateJob, ValidateResult } from '@skerry/schemas';
import type { ClientLimits } from '@skerry/node';
import {
  jobValueOf,
  schemaTextsOf,
  type Candidate,
  type Unavailable,
  type ValidationOptions,
  type Validator,
} from '@skerry/node/delivery';
import type { WorkerOutcome, WorkerProcess } from '../../../../workers/worker-process.ts';
import { WorkerQueue, type TaskOptions, type WorkerQueueOptions } from '../../../../workers/worker-queue.ts';

export type ValidationLimits = Pick<
  ClientLimits,
  'validationWorkMsMax' | 'validationParseMsMax' | 'validationMemoryBytesMax'
>;

/** This path resolves to the compiled worker from `dist`, and also from `src`, which the tests run. */
const entry = new URL('../../../../../dist/delivery/checks/schemas/validator/validation-worker.js', import.meta.url);

/** The quick worker takes the values up to this size. A value that exceeds one of its time limits moves to the slow worker. */
const quick = { valueBytesMax: 32 * 1_024, compileMs: 1_000, parseMs: 250, workMs: 100 };
/** The limits of one job of the quick worker. */
const batch = { countMax: 64, bytesMax: 64 * 1_024 };
const queueLimits = { countMax: 8_192, bytesMax: 128 * 2 ** 20, waitMsMax: 30_000 };
/** A worker enforces the time limits itself. It is killed if it has not responded this long after they have all passed. */
const graceMs = 5_000;

const starvedNode: Unavailable = {
  kind: 'error',
  code: 'OVERLOADED',
  detail: 'the node has too little CPU time for validation; retry later',
};

type Verdicts = readonly (readonly Violation[])[];

interface WorkerTier {
  readonly queue: WorkerQueue;
  readonly limits: TimeLimits;
}

/** Validates in two worker processes, which start on demand. Small values never wait for a large or slow one. */
export class WorkerValidator implements Validator {
  readonly #limits: ValidationLimits;
  readonly #quick: WorkerTier;
  readonly #slow: WorkerTier;

  constructor(limits: ValidationLimits) {
    const { validationWorkMsMax: workMs, validationParseMsMax: parseMs, validationMemoryBytesMax } = limits;
    const options: WorkerQueueOptions = {
      ...queueLimits,
      name: 'validation worker',
      memorySetting: 'clientLimits.validationMemoryBytesMax',
      program: { entry, heapBytesMax: validationMemoryBytesMax, wasmBytesMax: null },
    };
    this.#limits = limits;
    this.#slow = { queue: new WorkerQueue(options), limits: { compileMs: parseMs, parseMs, workMs } };
    this.#quick = {
      queue: new WorkerQueue(options),
      limits: {
        compileMs: Math.min(quick.compileMs, parseMs),
        parseMs: Math.min(quick.parseMs, parseMs),
        workMs: Math.min(quick.workMs, workMs),
      },
    };
  }

  async validate(
    candidates: readonly Candidate[],
    options: ValidationOptions,
  ): Promise<{ readonly kind: 'done'; readonly violations: Verdicts } | Unavailable> {
    // A call has one job at a time, which holds all of the call's values in memory.
    const task = { ...options, bytes: candidates.reduce((sum, { value }) => sum + value.length, 0) };
    const violations: (readonly Violation[])[] = [];
    let needsSlowWorker = false;
    for (let next = candidates[0]; next !== undefined; next = candidates[violations.length]) {
      const small: Candidate[] = needsSlowWorker ? [] : quickBatch(candidates, violations.length);
      if (small.length === 0) {
        const verdict = await this.#validateSlowly(next, task);
        if ('kind' in verdict) return verdict;
        violations.push(verdict);
        needsSlowWorker = false;
        continue;
      }
      const outcome = await runIn(this.#quick, small, task);
      if (outcome.kind === 'rejected') return unavailable(outcome);
      if (outcome.kind === 'done') violations.push(...outcome.result.violations);
      const end = outcome.kind === 'done' ? outcome.result.interruption?.kind : 'failed';
      needsSlowWorker = end !== undefined && end !== 'missingSchema';
    }
    return { kind: 'done', violations };
  }

  async compile(
    text: string,
    options: ValidationOptions,
  ): Promise<{ readonly kind: 'done'; readonly problem: string | null } | Unavailable> {
    const job: CompileJob = { kind: 'compile', text, limitMs: this.#slow.limits.compileMs };
    const outcome = await this.#slow.queue.run((worker) => worker.run<CompileResult>(job, killAfterMs([job.limitMs])), {
      ...options,
      bytes: text.length,
    });
    if (outcome.kind === 'done') {
      const { result } = outcome;
      if (result.kind === 'starved') return starvedNode;
      return result.kind === 'done' ? result : { kind: 'done', problem: this.#timeLimitMessage('compileMs') };
    }
    return isOutOfMemory(outcome)
      ? { kind: 'done', problem: this.#memoryLimitMessage('the schema') }
      : unavailable(outcome);
  }

  stop(): void {
    this.#quick.queue.stop();
    this.#slow.queue.stop();
  }

  async #validateSlowly(candidate: Candidate, task: TaskOptions): Promise<readonly Violation[] | Unavailable> {
    const outcome = await runIn(this.#slow, [candidate], task);
    const exceeded = (message: string, schema = candidate.schemas[0]?.name ?? ''): Violation[] => [
      { schema, path: '', line: null, rule: 'limit', message },
    ];
    if (outcome.kind !== 'done')
      return isOutOfMemory(outcome) ? exceeded(this.#memoryLimitMessage('the value')) : unavailable(outcome);
    const { violations, interruption } = outcome.result;
    if (interruption?.kind === 'starved') return starvedNode;
    if (interruption?.kind === 'timedOut')
      return exceeded(this.#timeLimitMessage(interruption.limit), interruption.schema);
    return violations[0] ?? unavailable({ kind: 'crashed', cause: 'it returned no verdict' });
  }

  #timeLimitMessage(limit: keyof TimeLimits): string {
    const took = `took more than ${this.#slow.limits[limit]} ms of CPU time`;
    if (limit === 'workMs')
      return `checking the value ${took}; look for a pattern that backtracks, or raise clientLimits.validationWorkMsMax on the nodes`;
    const work = limit === 'parseMs' ? 'parsing the value' : 'compiling the schema';
    return `${work} ${took}; to allow more, raise clientLimits.validationParseMsMax on the nodes`;
  }

  #memoryLimitMessage(subject: string): string {
    return `${subject} needs more than ${this.#limits.validationMemoryBytesMax} bytes of memory; to allow more, raise clientLimits.validationMemoryBytesMax on the nodes`;
  }
}

/** The small values from `start` on that fit into one job. */
function quickBatch(candidates: readonly Candidate[], start: number): Candidate[] {
  const next = candidates.slice(start, start + batch.countMax);
  let bytes = 0;
  const end = next.findIndex(
    ({ value }) => value.length > quick.valueBytesMax || (bytes += value.length) > batch.bytesMax,
  );
  return end === -1 ? next : next.slice(0, end);
}

/**
 * If the worker lacks a schema of the first value, the job is repeated with that value's schemas, without queueing
 * again.
 */
function runIn(
  { queue, limits }: WorkerTier,
  candidates: readonly Candidate[],
  task: TaskOptions,
): Promise<WorkerOutcome<ValidateResult>> {
  const send = (worker: WorkerProcess, texts: ValidateJob['texts']): Promise<WorkerOutcome<ValidateResult>> => {
    const job: ValidateJob = { kind: 'validate', values: candidates.map(jobValueOf), texts, limits };
    return worker.run(job, killAfterMs([...Array.from(texts, () => limits.compileMs), limits.parseMs, limits.workMs]));
  };
  return queue.run(async (worker) => {
    const outcome = await send(worker, new Map());
    if (outcome.kind !== 'done') return outcome;
    const { violations, interruption } = outcome.result;
    if (violations.length > 0 || interruption?.kind !== 'missingSchema') return outcome;
    return send(worker, schemaTextsOf(candidates[0]?.schemas ?? []));
  }, task);
}

/** The wall time after which a job with steps of these CPU limits must have ended by itself. */
function killAfterMs(limitsMs: readonly number[]): number {
  return Math.min(
    limitsMs.reduce((sum, limitMs) => sum + wallMsMaxFor(limitMs), graceMs),
    timerMsMax,
  );
}

type Failure = Exclude<WorkerOutcome<never>, { kind: 'done' }>;

/** V8 aborts at its heap limit. Any other exit, such as by SIGTERM, does not imply that the job was too large. */
function isOutOfMemory(outcome: Failure): boolean {
  return outcome.kind === 'crashed' && /^exit with (?:SIGABRT|SIGTRAP|SIGILL|134)$/.test(outcome.cause);
}

function unavailable(outcome: Failure): Unavailable {
  if (outcome.kind === 'rejected')
    return { kind: 'error', code: outcome.code === 'STOPPING' ? 'STOPPING' : 'OVERLOADED', detail: outcome.detail };
  const cause = outcome.kind === 'crashed' ? outcome.cause : 'it did not respond';
  return { kind: 'error', code: 'OVERLOADED', detail: `the validation worker failed (${cause}); retry later` };
}
