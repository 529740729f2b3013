import type { Entry } from './entry-list.ts';
import { outputOf, returnAt, type Effect, type Model, type Operation } from './model.ts';
import { versionsOf } from './version-order.ts';

/**
 * Prunes the linearizability search by skipping a write when another choice for the next operation is at least as good.
 * A write is *blind* if it observes nothing. A blind write is *unseen* if no operation observes its value and its
 * response has no version.
 *
 * - An unseen write with an unknown outcome never has to take effect. If it is removed from an order, any operation
 *   between it and the next write is optional too.
 * - An unseen write that can come next may be placed directly before any blind write that comes next. The blind write
 *   leaves the same value, and removing the unseen write from its later position is harmless, as above.
 * - If two equal writes can come next, the one that returns first may be placed first, because they are
 *   interchangeable.
 *
 * Each rule prefers a choice that is earlier in one total order: unseen before seen, then by return time. The earliest
 * choice is therefore never pruned, and every pruned order has an equivalent that is still searched.
 */
export class Choices {
  readonly #isBlind: readonly boolean[];
  readonly #isUnseen: readonly boolean[];
  /** Each operation's input and output as JSON, to detect equal operations. It is null for read-only operations. */
  readonly #texts: readonly (string | null)[];
  readonly #returns: readonly number[];

  constructor(model: Model<unknown, unknown, unknown>, operations: readonly Operation<unknown, unknown>[]) {
    const effects = operations.map((operation) => model.effect(operation.input, outputOf(operation)));
    const versions = versionsOf(model, operations);
    const observed = new Set(effects.flatMap(({ observes }) => (typeof observes === 'object' ? [observes.value] : [])));
    const isAllObserved = effects.some(({ observes }) => observes === 'any');
    this.#isBlind = effects.map(isBlind);
    this.#isUnseen = effects.map(
      (effect, index) =>
        !isAllObserved && isBlind(effect) && versions[index] === undefined && !observed.has(effect.leaves.value),
    );
    this.#texts = operations.map(({ input, completion }, index) => {
      if (effects[index]?.leaves === 'nothing') return null;
      return JSON.stringify([input, completion.kind === 'returned' ? completion.output : null]);
    });
    this.#returns = operations.map(returnAt);
  }

  /**
   * Returns true if the search can skip operation `index` here. `first` is the first remaining entry; the calls between
   * it and the next return are the alternatives.
   */
  isNeedless(index: number, first: Entry): boolean {
    const text = this.#texts[index];
    if (text === null) return false;
    const isUnseen = this.#isUnseen[index] === true;
    if (isUnseen && this.#returns[index] === Number.POSITIVE_INFINITY) return true;
    for (let entry = first; entry.kind === 'call'; entry = entry.next) {
      const other = entry.index;
      if (other === index) continue;
      if (this.#texts[other] === text && this.#isBefore(other, index)) return true;
      if (!this.#isBlind[index] || !this.#isUnseen[other] || entry.match === null) continue;
      if (!isUnseen || this.#isBefore(other, index)) return true;
    }
    return false;
  }

  #isBefore(a: number, b: number): boolean {
    const [returnA, returnB] = [this.#returns[a] as number, this.#returns[b] as number];
    return returnA === returnB ? a < b : returnA < returnB;
  }
}

function isBlind(effect: Effect): effect is Effect & { readonly leaves: { readonly value: string | null } } {
  return effect.observes === 'nothing' && typeof effect.leaves === 'object';
}
