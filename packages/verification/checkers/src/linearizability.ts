import { assert } from '@skerry/base';
import { Choices } from './choices.ts';
import { ConfigurationCache, LinearizedSet } from './configurations.ts';
import { entryList, lift, unlift, type Entry } from './entry-list.ts';
import { Budget, type LimitReason, type Limits } from './limits.ts';
import { outputOf, partitionOperations, type Model, type Operation } from './model.ts';
import { VersionOrder, versionsOf } from './version-order.ts';

/**
 * The result of a search. `ok` includes a valid order for each partition. `violated` includes the longest valid prefix
 * that was found, and `partition` names the object with the violation. Operations are listed in linearization order.
 */
export type Linearizability<Input, Output> =
  | {
      readonly verdict: 'ok';
      readonly steps: number;
      readonly orders: ReadonlyMap<string, readonly Operation<Input, Output>[]>;
    }
  | {
      readonly verdict: 'violated';
      readonly steps: number;
      readonly partition: string;
      readonly longest: readonly Operation<Input, Output>[];
      /** The operation that could not be placed before its return, after the `longest` order. */
      readonly blocked: Operation<Input, Output>;
    }
  | { readonly verdict: 'unknown'; readonly steps: number; readonly partition: string; readonly reason: LimitReason };

/**
 * Checks whether each operation can have taken effect at one instant between its call and its return, in an order that
 * the model allows (Herlihy & Wing 1990). It uses the search of Wing & Gong 1993, with the undo stack and the
 * configuration cache of Lowe 2017. Each partition is searched separately (Horn & Kroening 2015).
 */
export function checkLinearizability<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  limits: Limits = {},
): Linearizability<Input, Output> {
  const budget = new Budget(limits);
  const orders = new Map<string, readonly Operation<Input, Output>[]>();
  let gaveUp: { partition: string; reason: LimitReason } | null = null;
  for (const [partition, part] of partitionOperations(model, operations)) {
    const result = new Search(model, part, budget).run();
    switch (result.kind) {
      case 'ok':
        orders.set(partition, result.order);
        break;
      case 'violated':
        return {
          verdict: 'violated',
          steps: budget.steps,
          partition,
          longest: result.longest,
          blocked: result.blocked,
        };
      case 'unknown':
        // Another partition may still hold a violation that is cheaper to find.
        gaveUp ??= { partition, reason: result.reason };
        break;
    }
  }
  if (gaveUp !== null) return { verdict: 'unknown', steps: budget.steps, ...gaveUp };
  return { verdict: 'ok', steps: budget.steps, orders };
}

type SearchResult<Input, Output> =
  | { kind: 'ok'; order: Operation<Input, Output>[] }
  | { kind: 'violated'; longest: Operation<Input, Output>[]; blocked: Operation<Input, Output> }
  | { kind: 'unknown'; reason: LimitReason };

interface Placed<State> {
  readonly entry: Entry;
  readonly stateBefore: State;
  /** True if nothing is gained by placing another operation here instead. */
  readonly forced: boolean;
}

class Search<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #operations: readonly Operation<Input, Output>[];
  readonly #budget: Budget;
  readonly #end: Entry;
  readonly #linearized: LinearizedSet;
  readonly #versionOrder: VersionOrder;
  readonly #choices: Choices;
  readonly #cache: ConfigurationCache<State>;
  readonly #placed: Placed<State>[] = [];
  #state: State;
  /**
   * The number of returned operations that are not placed yet. Operations of unknown outcome never have to be placed.
   */
  #required: number;
  #longest: { readonly indexes: readonly number[]; readonly blocked: number } | null = null;

  constructor(model: Model<State, Input, Output>, operations: readonly Operation<Input, Output>[], budget: Budget) {
    this.#model = model;
    this.#operations = operations;
    this.#budget = budget;
    this.#end = entryList(operations);
    this.#linearized = new LinearizedSet(operations.length);
    this.#versionOrder = new VersionOrder(versionsOf(model, operations), this.#linearized);
    this.#choices = new Choices(model, operations);
    this.#cache = new ConfigurationCache(model);
    this.#state = model.init();
    this.#required = operations.filter((operation) => operation.completion.kind === 'returned').length;
  }

  run(): SearchResult<Input, Output> {
    let entry = this.#first();
    while (this.#required > 0) {
      const spent = this.#budget.spend();
      if (spent !== null) return { kind: 'unknown', reason: spent };
      if (this.#cache.size > this.#budget.configurationsMax) return { kind: 'unknown', reason: 'configurations' };
      assert(entry.kind !== 'end', 'a returned operation has its return in the list', { required: this.#required });

      const tried = entry.kind === 'call' ? this.#place(entry) : this.#block(entry);
      if (tried === 'placed') entry = this.#first();
      else if (tried === 'next') entry = entry.next;
      else {
        const undone = this.#undo();
        if (undone === null) return this.#violated();
        entry = undone.next;
      }
    }
    return { kind: 'ok', order: this.#placed.map(({ entry: { index } }) => this.#operation(index)) };
  }

  /**
   * Returns the entry at which the search resumes after a state change: a read that matches the current state, if one
   * may come next. Such a read is a forced choice (see `#place`). If it were tried after the concurrent writes, the
   * search would first explore all their orders.
   */
  #first(): Entry {
    for (let entry = this.#end.next; entry.kind === 'call'; entry = entry.next) {
      const operation = this.#operation(entry.index);
      const { completion, input } = operation;
      if (completion.kind !== 'returned' || !this.#model.readOnly(input, completion.output)) continue;
      const step = this.#model.step(this.#state, input, outputOf(operation));
      if (step.ok && this.#model.equal(step.state, this.#state)) return entry;
    }
    return this.#end.next;
  }

  /**
   * Tries to linearize the call's operation next. Fails if the model forbids it, or if the search can prune this
   * choice.
   */
  #place(entry: Entry): 'placed' | 'next' | 'undo' {
    const operation = this.#operation(entry.index);
    const { completion, input } = operation;
    const step = this.#model.step(this.#state, input, outputOf(operation));
    if (!step.ok) return 'next';
    const idle = this.#model.equal(step.state, this.#state);
    if (this.#choices.isNeedless(entry.index, this.#end.next)) return 'next';
    const skipped = this.#versionOrder.skippedBy(entry.index);
    if (skipped !== null) {
      this.#note(skipped, entry.index);
      return 'next';
    }
    // Do not place an optional operation where it has no effect, because it could then no longer take effect later.
    if (idle && completion.kind === 'unknown') return 'next';
    // A legal read-only operation can always be placed first: in any order that continues from here, moving it to the
    // front changes nothing for the others. No alternative needs to be tried. Having no effect in this state only is
    // not enough, because a write of the current value may be needed later.
    const forced = idle && completion.kind === 'returned' && this.#model.readOnly(input, completion.output);
    this.#linearized.toggle(entry.index);
    if (!this.#cache.add(this.#linearized, step.state)) {
      this.#linearized.toggle(entry.index);
      return forced ? 'undo' : 'next';
    }
    this.#placed.push({ entry, stateBefore: this.#state, forced });
    this.#state = step.state;
    lift(entry);
    this.#versionOrder.placed(entry.index);
    if (completion.kind === 'returned') this.#required--;
    return 'placed';
  }

  /**
   * Handles a return whose call is not placed yet. No later entry may precede that operation, so the search backtracks.
   */
  #block(entry: Entry): 'undo' {
    this.#note(entry.index);
    return 'undo';
  }

  /**
   * Records the current order, followed by `last`, if it is the longest so far. `blocked` is the operation that it
   * cannot explain.
   */
  #note(blocked: number, last?: number): void {
    const length = this.#placed.length + (last === undefined ? 0 : 1);
    if (this.#longest !== null && length <= this.#longest.indexes.length) return;
    const indexes = this.#placed.map((placed) => placed.entry.index);
    this.#longest = { indexes: last === undefined ? indexes : [...indexes, last], blocked };
  }

  /** Backtracks to the last choice that was not forced, and returns its entry. Returns null if no choice is left. */
  #undo(): Entry | null {
    for (;;) {
      const last = this.#placed.pop();
      if (last === undefined) return null;
      this.#linearized.toggle(last.entry.index);
      this.#versionOrder.takenBack(last.entry.index);
      this.#state = last.stateBefore;
      unlift(last.entry);
      if (this.#operation(last.entry.index).completion.kind === 'returned') this.#required++;
      if (!last.forced) return last.entry;
    }
  }

  #violated(): SearchResult<Input, Output> {
    const longest = this.#longest;
    assert(longest !== null, 'a search that fails was blocked at least once');
    return {
      kind: 'violated',
      longest: longest.indexes.map((index) => this.#operation(index)),
      blocked: this.#operation(longest.blocked),
    };
  }

  #operation(index: number): Operation<Input, Output> {
    return this.#operations[index] as Operation<Input, Output>;
  }
}
