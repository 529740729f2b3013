import type { Version } from './version.ts';

/**
 * The sequential specification of an object, against which a concurrent history is checked (Herlihy & Wing 1990,
 * section 2). A model is deterministic: the state and the input determine the next state. The output only determines
 * whether the step is legal.
 */
export interface Model<State, Input, Output> {
  readonly name: string;
  init(): State;
  /** Applies an operation. A null `output` means that the result is unknown, so the step is legal with any result. */
  step(state: State, input: Input, output: Output | null): Step<State>;
  /**
   * Names the independent object that `input` works on. Histories of different objects are judged apart: a history is
   * linearizable exactly when each object's part is (locality, Herlihy & Wing 1990; P-compositionality, Horn &
   * Kroening 2015).
   */
  partition(input: Input): string;
  equal(a: State, b: State): boolean;
  /** 32-bit hash; equal states have equal hashes. */
  hash(state: State): number;
  /** True if an operation with this output leaves every state as it is, wherever it takes effect. */
  readOnly(input: Input, output: Output): boolean;
  /**
   * Returns the version in the response, if the model requires versions to increase: after a legal step with version v,
   * no step with a lower version is ever legal. Returns undefined if the response had no version.
   */
  versionOf(output: Output): Version | undefined;
  /** The operation's effect, which is the same at every position in an order. A null output means no response. */
  effect(input: Input, output: Output | null): Effect;
  /** Formats an operation for display, for example `set(a, "1")` or `get(a) -> "1"`. */
  describe(input: Input, output: Output | null): string;
  /**
   * Returns true if every linearization of `rest` plus `operation` remains valid without `operation`. The shrinker may
   * then drop it without introducing a violation. All operations belong to one partition.
   */
  droppable(operation: Operation<Input, Output>, rest: readonly Operation<Input, Output>[]): boolean;
}

export type Step<State> = { readonly ok: true; readonly state: State } | { readonly ok: false };

/** The value that an operation reads from its object, and the value that it writes. */
export interface Effect {
  /** The value that the operation must find, or `any` if it depends on the current value in some other way. */
  readonly observes: { readonly value: string | null } | 'any' | 'nothing';
  /**
   * The value that the operation writes. It is `any` if that depends on the current value, as for an append, and
   * `nothing` if the operation does not write.
   */
  readonly leaves: { readonly value: string | null } | 'any' | 'nothing';
}

/** A step that the specification does not allow. */
export const illegal: { readonly ok: false } = { ok: false };

/** One call of one process. Times are positions in the recorded order of events, not clock readings. */
export interface Operation<Input, Output> {
  /** Unique in its history. */
  readonly id: number;
  readonly process: string;
  readonly input: Input;
  readonly callAt: number;
  readonly completion: Completion<Output>;
}

/**
 * A `returned` operation took effect at one instant between `callAt` and `at`. An `unknown` operation may take effect
 * at any instant after `callAt`, or never. Omit operations that are known to have had no effect.
 */
export type Completion<Output> =
  | { readonly kind: 'returned'; readonly output: Output; readonly at: number }
  | { readonly kind: 'unknown' };

/** Returns the time at which the operation returned, or infinity if its outcome is unknown. */
export function returnAt(operation: Operation<unknown, unknown>): number {
  return operation.completion.kind === 'returned' ? operation.completion.at : Number.POSITIVE_INFINITY;
}

/** Returns the operation's output, or null if its outcome is unknown. */
export function outputOf<Output>(operation: Operation<unknown, Output>): Output | null {
  return operation.completion.kind === 'returned' ? operation.completion.output : null;
}

/**
 * Groups the operations by independent object. The smallest group comes first, because it is the cheapest to search.
 */
export function partitionOperations<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): Map<string, Operation<Input, Output>[]> {
  const parts = new Map<string, Operation<Input, Output>[]>();
  for (const operation of operations) {
    const name = model.partition(operation.input);
    const part = parts.get(name);
    if (part === undefined) parts.set(name, [operation]);
    else part.push(operation);
  }
  return new Map([...parts].sort(([, a], [, b]) => a.length - b.length));
}
