import { checkLinearizability, type Linearizability } from './linearizability.ts';
import { stepsMaxDefault, type Limits } from './limits.ts';
import { outputOf, partitionOperations, returnAt, type Model, type Operation } from './model.ts';

export interface Shrunk<Input, Output> {
  /** Operations of one partition that are not linearizable, in the order of their calls. */
  readonly operations: readonly Operation<Input, Output>[];
  /** The operation that no order can explain. */
  readonly blocked: Operation<Input, Output>;
  /** False if shrinking stopped at a limit, in which case a smaller counterexample may exist. */
  readonly minimal: boolean;
}

/** A history and the violation that was found in it. */
export interface Found<Input, Output> {
  readonly operations: readonly Operation<Input, Output>[];
  readonly violation: Extract<Linearizability<Input, Output>, { verdict: 'violated' }>;
}

/**
 * Shrinks a non-linearizable history to a small counterexample. Each reduction preserves linearizability, so a
 * violation in the result proves a violation in the original history. The reductions are:
 *
 * - Drop the other partitions. A history is linearizable exactly when each object's part is (Herlihy & Wing 1990).
 * - Drop a suffix. Linearizability is prefix-closed if calls that are open at the cut become unknown outcomes, so
 *   bisection finds the shortest violating prefix.
 * - Drop reads, refused writes, and writes whose value no remaining operation can have observed (see `isDroppable` in
 *   models/effects.ts). Dropping a write that may have been observed could introduce a violation.
 *
 * The result is minimal: any further single reduction makes it linearizable. Reaching a limit can only make the result
 * larger.
 */
export function shrinkViolation<State, Input, Output>(
  model: Model<State, Input, Output>,
  found: Found<Input, Output>,
  limits: Limits = {},
): Shrunk<Input, Output> {
  const judge = new Judge(model, found, limits);
  let current: readonly Operation<Input, Output>[] =
    partitionOperations(model, found.operations).get(found.violation.partition) ?? [];
  for (;;) {
    // Only the last round, which finds nothing to remove, determines whether the result is minimal.
    judge.gaveUp = false;
    const cut = dropOperations(model, shortestPrefix(current, judge), judge);
    if (cut.length === current.length && lastReturn(cut) === lastReturn(current)) break;
    current = cut;
  }
  return { operations: current, blocked: judge.blocked, minimal: !judge.gaveUp };
}

/**
 * Returns the history as of time `at`. Later calls are dropped, and calls that are still open get an unknown outcome.
 */
export function cutAt<Input, Output>(
  operations: readonly Operation<Input, Output>[],
  at: number,
): Operation<Input, Output>[] {
  return operations
    .filter((operation) => operation.callAt <= at)
    .map((operation) => (returnAt(operation) <= at ? operation : { ...operation, completion: { kind: 'unknown' } }));
}

const candidateStepsMin = 50_000;
const candidateStepsFactor = 2;

/** Checks candidate histories within a shared budget, and remembers the blocked operation of the last violation. */
class Judge<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #limits: Limits;
  /**
   * The step limit for one candidate. A candidate that takes far longer to check than the original history is
   * abandoned.
   */
  readonly #stepsPerCandidate: number;
  #stepsLeft: number;
  blocked: Operation<Input, Output>;
  /** True if the check of a candidate reached a limit. That candidate was not used. */
  gaveUp = false;

  constructor(model: Model<State, Input, Output>, found: Found<Input, Output>, limits: Limits) {
    this.#model = model;
    this.#limits = limits;
    this.#stepsLeft = limits.stepsMax ?? stepsMaxDefault;
    this.#stepsPerCandidate = candidateStepsMin + found.violation.steps * candidateStepsFactor;
    this.blocked = found.violation.blocked;
  }

  isViolation(operations: readonly Operation<Input, Output>[]): boolean {
    const stepsMax = Math.min(this.#stepsLeft, this.#stepsPerCandidate);
    const result = checkLinearizability(this.#model, operations, { ...this.#limits, stepsMax });
    this.#stepsLeft -= result.steps;
    if (result.verdict === 'unknown') this.gaveUp = true;
    if (result.verdict !== 'violated') return false;
    this.blocked = result.blocked;
    return true;
  }
}

interface Violates<Input, Output> {
  isViolation(operations: readonly Operation<Input, Output>[]): boolean;
}

function shortestPrefix<Input, Output>(
  operations: readonly Operation<Input, Output>[],
  judge: Violates<Input, Output>,
): Operation<Input, Output>[] {
  // Only a return can introduce a violation, so it is enough to cut the history at returns.
  const returns = operations
    .map(returnAt)
    .filter(Number.isFinite)
    .sort((a, b) => a - b);
  let shortest = cutAt(operations, returns.at(-1) ?? 0);
  let lowest = 0;
  let highest = returns.length - 1;
  while (lowest < highest) {
    const middle = (lowest + highest) >>> 1;
    const candidate = cutAt(operations, returns[middle] as number);
    if (!judge.isViolation(candidate)) lowest = middle + 1;
    else {
      shortest = candidate;
      highest = middle;
    }
  }
  return shortest;
}

/** Removes droppable operations, first in large chunks and then one by one, until none can be removed. */
function dropOperations<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  judge: Violates<Input, Output>,
): readonly Operation<Input, Output>[] {
  let current = operations;
  let pieceSize = Math.ceil(operations.length / 2);
  for (;;) {
    const before = current.length;
    // Drop early operations first, so that the last of several writes that could explain a read is kept.
    for (const piece of pieces(current, pieceSize)) {
      const candidate = withoutDroppable(model, current, piece);
      if (candidate.length < current.length && judge.isViolation(candidate)) current = candidate;
    }
    if (pieceSize > 1) pieceSize = Math.ceil(pieceSize / 2);
    else if (current.length === before) return current;
  }
}

function pieces<T>(list: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(list.length / size) }, (_, index) =>
    list.slice(index * size, (index + 1) * size),
  );
}

/**
 * Removes the droppable operations of `piece` from `operations`. Each is tested against the operations that remain at
 * that point.
 */
function withoutDroppable<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  piece: readonly Operation<Input, Output>[],
): readonly Operation<Input, Output>[] {
  let left = operations;
  // Drop reads first, because a write is more likely to be droppable once its readers are gone.
  for (const operation of [...piece].sort((a, b) => Number(isRead(model, b)) - Number(isRead(model, a)))) {
    const rest = left.filter((other) => other !== operation);
    if (model.droppable(operation, rest)) left = rest;
  }
  return left;
}

function isRead<State, Input, Output>(
  model: Model<State, Input, Output>,
  operation: Operation<Input, Output>,
): boolean {
  const output = outputOf(operation);
  return output !== null && model.readOnly(operation.input, output);
}

function lastReturn(operations: readonly Operation<unknown, unknown>[]): number {
  return Math.max(...operations.map(returnAt).filter(Number.isFinite));
}
