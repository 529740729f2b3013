import {
  isTake,
  hasSmallView,
  isReadStep,
  isRemovalStep,
  type TxnReadStep,
  type TxnOperation,
  type ValueView,
} from '@skerry/api';
import {
  applyOperation,
  CausalContext,
  compactValue,
  isRefused,
  isTombstone,
  LimitError,
  mergesByContent,
  valueAsOf,
  valueType,
  valueVersion,
  WrongTypeError,
  type Dot,
  type Operation,
  type Value,
} from '@skerry/crdt';
import { storedValueAt, type Machine } from '../machine.ts';
import { txnResultBytes, type CommandErrorCode, type TxnResult } from '../result.ts';
import { deadlineFieldOf, viewOf } from '../values/view.ts';
import { prepareStep, requestOfStep, type StepTimes, type TriedSteps, type WriteStep } from './steps.ts';
import { stampOfStep, type StepEffect } from './step-effects.ts';
import { lastTakesOf } from './takes.ts';
import { missOf } from '../regions/missed-removals.ts';
import { remedyOf } from '../values/limit-remedies.ts';

export interface StepFailure {
  readonly code: CommandErrorCode;
  readonly detail: string;
}

interface DraftOptions extends StepTimes {
  /** Other writes can come before the steps are applied, so the dots that the steps will get are unknown. */
  readonly isVote: boolean;
  /** The limit on the size of the results. */
  readonly readBytesMax: number;
}

/**
 * Tries the steps of one branch on copies of their values, and changes nothing. A branch that fails therefore leaves no
 * trace (I14), and a partition knows its results when it votes.
 */
export class Draft implements TriedSteps {
  readonly effects: StepEffect[] = [];
  readonly results: TxnResult[] = [];
  /** The keys whose share does not cover a take. The results are then of no use, and neither is a failure. */
  readonly short: string[] = [];
  /** The first step that failed. */
  failure: StepFailure | null = null;
  readonly #machine: Machine;
  readonly #options: DraftOptions;
  readonly #written: Map<string, Value> = new Map();
  readonly #lastTakes: ReadonlyMap<string, number>;
  /** The dots of the writes so far. */
  readonly #dots: CausalContext = CausalContext.empty();
  #nextDot: Dot;
  #resultBytes = 0;

  constructor(machine: Machine, steps: readonly TxnOperation[], options: DraftOptions) {
    this.#machine = machine;
    this.#options = options;
    this.#lastTakes = lastTakesOf(steps);
    this.#nextDot = machine.values.own.nextDot();
    for (const [index, step] of steps.entries()) {
      try {
        this.effects.push(isReadStep(step) ? this.#checkType(step) : this.#write(step, index));
        if (this.failure === null) this.#addResult(this.#withMiss(this.#resultOf(step), step));
      } catch (error) {
        // A later take may be short, in which case this branch does not run at all.
        const failure = failureOf(step, error);
        this.failure ??= failure;
      }
    }
  }

  #stored(key: string): Value | null {
    return this.#written.get(key) ?? storedValueAt(this.#machine, key);
  }

  /** Null if the key is missing, deleted or expired. */
  #visible(key: string): Value | null {
    const value = valueAsOf(this.#stored(key), this.#options.timeMs);
    return value === null || isTombstone(value) ? null : value;
  }

  #checkType(step: TxnReadStep): StepEffect {
    const wanted = step.kind === 'get' ? 'register' : step.type;
    const actual = valueType(this.#visible(step.key)) ?? wanted;
    if (actual !== wanted) throw new WrongTypeError(wanted, actual);
    return 'none';
  }

  #write(step: WriteStep, index: number): StepEffect {
    const { key } = step;
    if (step.kind === 'set' && step.lease !== undefined && this.#machine.leases.find(step.lease) === null)
      this.failure ??= { code: 'LEASE_NOT_FOUND', detail: `the lease for ${JSON.stringify(key)} does not exist` };
    const request = requestOfStep(step);
    const identity = {
      ...this.#machine.values.nextIdentity(),
      dot: this.#nextDot,
      stamp: stampOfStep(this.#options.stamp, index),
      timeMs: this.#options.timeMs,
      holdsShare: index < (this.#lastTakes.get(key) ?? 0),
    };
    const op = prepareStep(this.#machine, { value: this.#stored(key), request }, identity);
    if (request.type === 'boundedCounter' && isTake(step) && isRefused(this.#visible(key), request, identity)) {
      if (!this.short.includes(key)) this.short.push(key);
      return 'none';
    }
    if (op === null) return 'none';
    this.#apply(key, op);
    return mergesByContent(op) ? 'merges' : 'replaces';
  }

  #apply(key: string, op: Operation): void {
    const { context } = this.#machine.header;
    let { state } = applyOperation(this.#stored(key), op, context);
    this.#dots.add(op.dot);
    this.#nextDot = { ...op.dot, sequence: op.dot.sequence + 1 };
    // Without compaction, many steps on one key would count against the limits on a value's metadata.
    if (this.#written.has(key)) {
      const seen = context.clone();
      seen.merge(this.#dots);
      state = compactValue(state, seen);
    }
    this.#written.set(key, state);
  }

  #withMiss(result: TxnResult, step: TxnOperation): TxnResult {
    if (isReadStep(step) || !isRemovalStep(step)) return result;
    return { ...result, ...missOf(this.#machine, step.key, requestOfStep(step)) };
  }

  #addResult(result: TxnResult): void {
    this.results.push(result);
    this.#resultBytes += txnResultBytes([result]);
    const { readBytesMax } = this.#options;
    if (this.#resultBytes <= readBytesMax) return;
    const detail = `with ${JSON.stringify(result.key)}, the transaction reads more than ${readBytesMax} bytes; raise limits.txnReadBytesMax on the nodes, or read large values separately`;
    this.failure = { code: 'TXN_TOO_LARGE', detail };
  }

  #resultOf(step: TxnOperation): TxnResult {
    const { key } = step;
    // As for a single write, the result of a step whose deadline has already passed describes what it wrote.
    const value = isReadStep(step) || this.effects.at(-1) === 'none' ? this.#visible(key) : this.#stored(key);
    if (value === null || isTombstone(value)) return { key, value: null, stamp: null };
    const result = { key, value: null, stamp: valueVersion(value), ...deadlineFieldOf(value) };
    const hasContent = isReadStep(step) || (step.kind === 'update' && hasSmallView(step.change.type));
    const view = hasContent ? viewOf(value) : null;
    if (view === null) return result;
    if (step.kind === 'get' && view.type === 'register') return { ...result, value: view.value };
    return { ...result, view: this.#options.isVote ? this.#withoutOwnDots(view) : view };
  }

  /** Those dots may go to other writes, which a later write with this context would then replace without having seen them. */
  #withoutOwnDots(view: ValueView): ValueView {
    if (!('context' in view) || this.#dots.isEmpty) return view;
    return { ...view, context: CausalContext.fromHandle(view.context)?.minus(this.#dots).toHandle() ?? view.context };
  }
}

function failureOf(step: TxnOperation, error: unknown): StepFailure {
  const key = JSON.stringify(step.key);
  if (error instanceof WrongTypeError) {
    const remedy = isReadStep(step)
      ? `read it with the step { read: key, type: '${error.actual}' }`
      : 'use a step of that type, or delete the key in an earlier step';
    return { code: 'WRONG_TYPE', detail: `the key ${key} is a ${error.actual}, not a ${error.requested}; ${remedy}` };
  }
  if (!(error instanceof LimitError || error instanceof RangeError)) throw error;
  const type = step.kind === 'update' ? step.change.type : 'register';
  const remedy = error instanceof LimitError ? `; ${remedyOf(error, { key: step.key, type })}` : '';
  return { code: 'LIMIT_EXCEEDED', detail: `the step on ${key} failed: ${error.message}${remedy}` };
}
