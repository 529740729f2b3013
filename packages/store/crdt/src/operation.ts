import type { CausalContext } from './context.ts';
import { deleteDelta, type DeleteOperation } from './delete.ts';
import type { Dot } from './dot.ts';
import { deadlineDelta, type DeadlineOperation } from './expiry/changes.ts';
import { clearingDelta, residualOfClearing, type Clearing } from './expiry/clearing.ts';
import type { DeadlineChange } from './expiry/deadlines.ts';
import type { Stamp } from './stamp.ts';
import type { RemovedWrites } from './type-description.ts';
import { generationOfIncrement } from './types/counter/counter.ts';
import { overwrites } from './types/register.ts';
import { crdtOf, type Part, type TypedWrite } from './types/registry.ts';
import { mergeValues, partOf, type Discarded, type MergeResult, type Value } from './value.ts';

/*
 * A key's `Value` has one *part* per CRDT type that the key was written as. `partOf` selects the part of a type, and
 * `crdtOf` selects that type's implementation (`TypeDescription`). A *loss* (`Discarded`) is a value that a merge
 * discarded, which the conflict ledger lists. A tombstone is *collected* when it is removed from storage.
 */

/** Present if the operation sets, repeats or removes the deadline of a merging type. */
interface WithDeadline {
  readonly deadline?: DeadlineChange;
}

/** `clears` is present if the writer found an expired value. */
export type ContentWrite = TypedWrite & WithDeadline & { readonly clears?: Clearing };

export type OperationBody = ContentWrite | (DeleteOperation & WithDeadline) | DeadlineOperation;

export function writesContent(body: OperationBody): body is ContentWrite {
  return body.type !== 'delete' && body.type !== 'deadline';
}

/** False for a write or delete of a register, which any later write replaces. All other operations count whatever follows them. */
export function mergesByContent({ body }: Operation): boolean {
  return body.type === 'delete' ? body.parts.some(({ type }) => type !== 'register') : body.type !== 'register';
}

/** A write in the form in which it is replicated. `prepareOperation` creates it from the state that the writer saw. */
export interface Operation {
  /** The write's unique ID: its writer and that writer's sequence number. */
  readonly dot: Dot;
  /** The body never contains the timestamp, so that a leader can replace it with `{ ...operation, stamp }`. */
  readonly stamp: Stamp;
  readonly body: OperationBody;
}

/**
 * Applies an operation by merging its delta (Almeida, Shoker and Baquero 2018), so operations and states can be mixed
 * freely, and a duplicate changes nothing.
 * A key's operations should arrive in causal order. An early operation is neither lost nor counted twice, but until its
 * predecessors arrive, the state may show a value that no replica ever had.
 * `applied` has the dots, of any key, that this replica has already applied. If tombstones are collected, a counter
 * needs them to distinguish increments that have not arrived yet from those that were deleted.
 */
export function applyOperation(state: Value | null, op: Operation, applied: CausalContext | null = null): MergeResult {
  const fullDelta = operationDelta(op);
  if (isOverwrite(fullDelta, state)) return { state: fullDelta, discarded: nothingDiscarded };
  const dropped: Discarded[] = [];
  const delta = applied === null ? fullDelta : withoutDeleted(fullDelta, { state, applied }, dropped);
  if (state === null) return { state: delta, discarded: dropped };
  const merged = mergeValues(state, delta);
  const lost = writesContent(op.body) ? lossesOf(op.body, state, merged.state) : [];
  if (dropped.length + lost.length === 0) return merged;
  return { state: merged.state, discarded: [...dropped, ...merged.discarded, ...lost] };
}

const nothingDiscarded: readonly Discarded[] = [];

/** Detects the fast path: nearly every write replaces the register that its writer saw, and then needs no merge. */
function isOverwrite({ parts }: Value, state: Value | null): boolean {
  if (parts.length !== 1 || state?.parts.length !== 1) return false;
  const write = parts[0] as Part;
  const before = state.parts[0] as Part;
  return (
    write.type === 'register' &&
    before.type === 'register' &&
    before.deadlines === undefined &&
    overwrites(write, before)
  );
}

/** The smallest state that holds the operation's effect. */
export function operationDelta({ body, dot, stamp }: Operation): Value {
  if (body.type === 'deadline') return deadlineDelta(body, dot);
  let delta =
    body.type === 'delete' ? deleteDelta(body, dot, stamp) : { parts: [crdtOf(body).delta(body, dot, stamp)] };
  if (body.deadline !== undefined) {
    const deadlines = [{ ...body.deadline, dot, writtenAt: stamp }];
    const withDeadline = (part: Part): Part => (part.type === 'register' ? part : { ...part, deadlines });
    delta = { parts: delta.parts.map(withDeadline) };
  }
  if (body.type === 'delete' || body.clears === undefined) return delta;
  return mergeValues(clearingDelta(body.clears, { type: body.type, dot, stamp }), delta).state;
}

/** Removes from the delta whatever `applied` shows this replica has already deleted. Adds the losses to `dropped`. */
function withoutDeleted(
  delta: Value,
  { state, applied }: { readonly state: Value | null; readonly applied: CausalContext },
  dropped: Discarded[],
): Value {
  if (delta.parts.every((part) => crdtOf(part).withoutDeleted === undefined)) return delta;
  const parts = delta.parts.map(
    (part) => crdtOf(part).withoutDeleted?.(part, { state: partOf(state, part.type), applied }, dropped) ?? part,
  );
  return { parts };
}

/** The values that the write discarded, in addition to those that `mergeValues` reports. */
function lossesOf(body: TypedWrite, before: Value, after: Value): readonly Discarded[] {
  const type = crdtOf(body);
  if (type.losses === undefined) return [];
  const [oldPart, newPart] = [partOf(before, body.type), partOf(after, body.type)];
  return oldPart === null || newPart === null ? [] : type.losses(body, oldPart, newPart);
}

/**
 * Returns the operation with copies of the bytes that the state retains. Decoded bytes are subarrays of the input, and
 * would keep the entire input buffer in memory for as long as the decoded state is cached.
 */
export function withOwnBytes(op: Operation): Operation {
  const { body } = op;
  const copied = writesContent(body) ? (crdtOf(body).withOwnBytes?.(body) ?? body) : body;
  return copied === body ? op : { ...op, body: copied };
}

/**
 * Adjusts a pending write, which a node accepted without a quorum, for its *promotion*: the leader commits it through
 * Raft on top of the committed value `state`. Its writer may have seen other pending writes that `state` lacks.
 */
export function adjustForPromotion(op: Operation, state: Value | null): Operation {
  const { body } = op;
  if (!writesContent(body)) return op;
  const adjusted = crdtOf(body).adjustForPromotion?.(body, partOf(state, body.type), op.dot.replica) ?? body;
  return adjusted === body ? op : { ...op, body: adjusted };
}

/**
 * The generation of a counter increment in `value`; null if `value` no longer has the increment. A generation groups
 * one writer's increments, so that those after a delete stay apart from the deleted ones (see `CounterEntry`).
 */
export function counterGenerationOf(value: Value | null, increment: Dot): number | null {
  return generationOfIncrement(partOf(value, 'counter'), increment);
}

/** The writes that the operation removes or replaces. */
export function removedWrites(body: OperationBody): RemovedWrites {
  if (body.type === 'deadline') return { dots: [] };
  if (body.type !== 'delete')
    return body.clears === undefined ? crdtOf(body).removes(body) : removedWrites(body.clears);
  const removed = body.parts.map((part) => crdtOf(part).removedByDelete(part));
  return { dots: removed.flatMap(({ dots }) => dots), sums: removed.flatMap(({ sums = [] }) => sums) };
}

/**
 * The remaining effect of a write that was removed before it arrived. For example, B replaces A, and C removes B. If C
 * arrives before B, then B must still delete A, because C lists only B. Returns that delete, the unchanged operation if
 * it only removes, or null if no effect remains.
 */
export function residualOperation(op: Operation): Operation | null {
  const { dot, body } = op;
  if (!writesContent(body)) return op;
  const residual = crdtOf(body).residual(body, dot);
  if (residual === 'all') return op;
  if (body.clears !== undefined) return { ...op, body: residualOfClearing(body.clears, residual) };
  return residual === null ? null : { ...op, body: { type: 'delete', parts: [residual] } };
}

/**
 * Adapts a write to a key whose tombstone was collected. A write that only removes content becomes a delete, so that it
 * does not recreate the key. It would not have done so with the tombstone in place either.
 */
export function forCollectedKey(body: OperationBody): OperationBody {
  const deleted = writesContent(body) && body.clears === undefined ? (crdtOf(body).asDelete?.(body) ?? null) : null;
  return deleted === null ? body : { type: 'delete', parts: [deleted] };
}

/**
 * True if a write has replaced the given duplicate, while the original `originalDot` is still live.
 *
 * A *duplicate* arises when a client retries a quorum-less write and a second node accepts it under a new dot. Only the
 * original is applied. A writer that saw only the duplicate removes it by its dot, which leaves the original live. This
 * function detects that case. The caller then applies the duplicate as {@link alsoReplacing} rewrites it: the duplicate
 * removes the original, and adds nothing because it is already replaced itself. Counters and documents use
 * {@link deleteOfOriginal} instead.
 */
export function duplicateWasReplaced(value: Value, { dot, body }: Operation, originalDot: Dot): boolean {
  const part = writesContent(body) ? partOf(value, body.type) : null;
  return part !== null && crdtOf(part).copies?.wasReplaced(part, dot, originalDot) === true;
}

/**
 * Returns a duplicate's body, changed to replace its original `originalDot` too. Returns null if writes of its type
 * replace nothing, or replace by timestamp.
 */
export function alsoReplacing(value: Value, { dot, body }: Operation, originalDot: Dot): OperationBody | null {
  if (!writesContent(body)) return null;
  const state = partOf(value, body.type);
  return state && (crdtOf(body).copies?.observing(body, originalDot, { state, copy: dot }) ?? null);
}

/**
 * For a duplicate counter or document write that was removed before it arrived, returns the delete of the original
 * `originalDot`. The delete has the effect that the removal would have had if it had named the original's dot (see
 * `DotAliases`). Returns null if `value` has nothing to remove.
 */
export function deleteOfOriginal(value: Value, { dot, body }: Operation, originalDot: Dot): DeleteOperation | null {
  if (!writesContent(body)) return null;
  const part = partOf(value, body.type);
  const deleted = part && crdtOf(body).deleteOriginal?.(part, body, { from: dot, to: originalDot });
  return deleted ? { type: 'delete', parts: [deleted] } : null;
}
