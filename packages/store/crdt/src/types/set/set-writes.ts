import { CausalContext } from '../../context.ts';
import { DotEntries, type DotEntry } from '../../dot-entries.ts';
import type { Dot } from '../../dot.ts';
import { lifetimeOfWrite, mergeLifetimes, type Lifetime } from '../../lifetime.ts';
import { operationDelta, type Operation } from '../../operation.ts';
import type { SetOperation, SetState } from './set.ts';
import { mergeValues, type MergeResult, type Value } from '../../value.ts';

/** True for an addition to or a removal from a set that {@link applySetWrites} can apply. */
export function isSetWrite({ body }: Operation): boolean {
  return body.type === 'set' && body.clears === undefined;
}

/**
 * Gives the same state as applying the writes one by one, with a single merge. If the set loses to another type, it is
 * therefore discarded once, and not once for each element. The state gets its own copies of the elements.
 */
export function applySetWrites(state: Value | null, operations: readonly Operation[]): MergeResult {
  const removed = new CausalContext();
  const written: Dot[] = [];
  const added: DotEntry<Uint8Array>[] = [];
  let lifetime: Lifetime = { writtenAt: null, deletedAt: null };
  for (const operation of operations) {
    const { dot, stamp, body } = operation;
    const write = body as SetOperation;
    const own = body.deadline === undefined ? lifetimeOfWrite(stamp) : (operationDelta(operation).parts[0] as SetState);
    lifetime = mergeLifetimes(lifetime, own);
    for (const observed of write.observed) removed.add(observed);
    written.push(dot);
    if (write.action === 'add') added.push({ dot, payload: write.element.slice() });
  }
  const context = CausalContext.of(written);
  context.merge(removed);
  const entries = DotEntries.of(added.filter(({ dot }) => !removed.has(dot)));
  const delta: Value = { parts: [{ type: 'set', ...lifetime, writes: { entries, context } }] };
  return state === null ? { state: delta, discarded: [] } : mergeValues(state, delta);
}
