import { hashText } from '@skerry/base';
import { illegal, type Model, type Step } from '../model.ts';

/** A write's change to its key. The first change to a missing counter, set or list creates it. */
export type KeyChange =
  /** A null value deletes the key. */
  | { readonly kind: 'put'; readonly value: string | null }
  | { readonly kind: 'add'; readonly amount: number }
  | { readonly kind: 'include' | 'exclude' | 'append'; readonly element: string };

export type PartitionInput =
  | { readonly op: 'change'; readonly partition: string; readonly key: string; readonly change: KeyChange }
  | { readonly op: 'readAll'; readonly partition: string };

export type PartitionOutput =
  | { readonly outcome: 'applied' }
  | { readonly outcome: 'read'; readonly values: PartitionValues };

/** The value of each existing key. */
export type PartitionValues = ReadonlyMap<string, KeyValue>;
/** Elements of sets are sorted. */
export type KeyValue = string | number | readonly string[];

export interface PartitionState {
  readonly values: PartitionValues;
  /** A hash of all keys and values that does not depend on their order. */
  readonly hash: number;
}

/**
 * Models a whole partition as one object, with changes to single keys and snapshot reads of all keys, such as a backup.
 * A key-by-key check would accept a snapshot whose keys come from different instants.
 */
export const partitionModel: Model<PartitionState, PartitionInput, PartitionOutput> = {
  name: 'partition',
  init: () => ({ values: new Map(), hash: 0 }),
  step(state, input, output): Step<PartitionState> {
    if (input.op === 'readAll')
      return output === null || (output.outcome === 'read' && isSame(state.values, output.values))
        ? { ok: true, state }
        : illegal;
    if (output !== null && output.outcome !== 'applied') return illegal;
    const before = state.values.get(input.key);
    const after = changed(before, input.change);
    const values = new Map(state.values);
    if (after === null) values.delete(input.key);
    else values.set(input.key, after);
    return { ok: true, state: { values, hash: state.hash ^ hashOf(input.key, before) ^ hashOf(input.key, after) } };
  },
  partition: (input) => input.partition,
  equal: (a, b) => a.hash === b.hash && isSame(a.values, b.values),
  hash: (state) => state.hash,
  readOnly: (input) => input.op === 'readAll',
  versionOf: () => undefined,
  // The state is not a single value, so every operation is treated as depending on all of it.
  effect: (input) => ({ observes: 'any', leaves: input.op === 'readAll' ? 'nothing' : 'any' }),
  describe: (input) =>
    input.op === 'readAll' ? `read all of ${input.partition}` : `${input.key}: ${JSON.stringify(input.change)}`,
  droppable: () => false,
};

function changed(before: KeyValue | undefined, change: KeyChange): KeyValue | null {
  switch (change.kind) {
    case 'put':
      return change.value;
    case 'add':
      return (typeof before === 'number' ? before : 0) + change.amount;
    case 'append':
      return [...listOf(before), change.element];
    case 'include':
      return [...new Set([...listOf(before), change.element])].toSorted();
    case 'exclude':
      return listOf(before).filter((element) => element !== change.element);
  }
}

function listOf(value: KeyValue | undefined): readonly string[] {
  return typeof value === 'object' ? value : [];
}

function isSame(a: PartitionValues, b: PartitionValues): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) {
    const other = b.get(key);
    if (other !== value && (other === undefined || JSON.stringify(other) !== JSON.stringify(value))) return false;
  }
  return true;
}

function hashOf(key: string, value: KeyValue | null | undefined): number {
  return value === null || value === undefined ? 0 : hashText(JSON.stringify([key, value]));
}
