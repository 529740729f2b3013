import { DecodeError, type ByteReader, type ByteWriter } from '@skerry/base';
import type { CausalContext } from './context.ts';
import { decodeDelete, deleteDelta, encodeDelete, type DeleteOperation } from './delete.ts';
import { decodeDot, encodeDot, type Dot } from './dot.ts';
import { decodeStamp, encodeStamp, stampBytes, type Stamp } from './stamp.ts';
import type { Taken } from './type.ts';
import { generationHolding } from './types/counter/counter.ts';
import { overwrites } from './types/register.ts';
import { describe, describedAt, valueTypes, type Part, type TypedWrite } from './types/registry.ts';
import { mergeValues, partOf, type Discarded, type MergeResult, type Value } from './value.ts';

export type OperationBody = TypedWrite | DeleteOperation;

/** The operation form of a write: what is replicated. `prepareOperation` makes it from the state that the writer saw. */
export interface Operation {
  readonly dot: Dot;
  /** Only here and never inside the body, so that a leader can fix another one: `{ ...operation, stamp }`. */
  readonly stamp: Stamp;
  readonly body: OperationBody;
}

/**
 * Applies an operation by merging its delta (Almeida, Shoker and Baquero 2018), so that operations and states mix
 * freely and a duplicate changes nothing. Operations of a key should arrive in causal order; one that comes early is
 * not lost and not counted twice, but until the rest is there the state may show what no replica ever showed.
 * `applied`: the dots whose writes, of any key, have been here already. Where tombstones are dropped, a counter needs them to tell
 * what it does not know yet from what it has forgotten.
 */
export function applyOperation(state: Value | null, op: Operation, applied: CausalContext | null = null): MergeResult {
  const whole = operationDelta(op);
  if (isOverwrite(whole, state)) return { state: whole, discarded: nothingDiscarded };
  const gone: Discarded[] = [];
  const delta = applied === null ? whole : arriving(whole, { state, applied }, gone);
  if (state === null) return { state: delta, discarded: gone };
  const merged = mergeValues(state, delta);
  const lost = op.body.type === 'delete' ? [] : lossesOf(op.body, state, merged.state);
  if (gone.length + lost.length === 0) return merged;
  return { state: merged.state, discarded: [...gone, ...merged.discarded, ...lost] };
}

const nothingDiscarded: readonly Discarded[] = [];

/** Nearly every write is a register in place of the one that its writer saw, which leaves nothing to merge. */
function isOverwrite({ parts }: Value, state: Value | null): boolean {
  if (parts.length !== 1 || state?.parts.length !== 1) return false;
  const write = parts[0] as Part;
  const before = state.parts[0] as Part;
  return write.type === 'register' && before.type === 'register' && overwrites(write, before);
}

/** The smallest state that holds the operation's effect. */
export function operationDelta({ body, dot, stamp }: Operation): Value {
  if (body.type === 'delete') return deleteDelta(body, dot, stamp);
  return { parts: [describe(body).delta(body, dot, stamp)] };
}

/** What is left of the delta where these dots have been. */
function arriving(
  delta: Value,
  { state, applied }: { readonly state: Value | null; readonly applied: CausalContext },
  gone: Discarded[],
): Value {
  if (delta.parts.every((part) => describe(part).arriving === undefined)) return delta;
  const parts = delta.parts.map(
    (part) => describe(part).arriving?.(part, { state: partOf(state, part.type), applied }, gone) ?? part,
  );
  return { parts };
}

function lossesOf(body: TypedWrite, before: Value, after: Value): readonly Discarded[] {
  const type = describe(body);
  if (type.losses === undefined) return [];
  const [then, now] = [partOf(before, body.type), partOf(after, body.type)];
  return then === null || now === null ? [] : type.losses(body, then, now);
}

/**
 * The same operation with copies of what stays in the state: a view would keep all that was decoded with it in memory, for as
 * long as the state is kept decoded.
 */
export function withOwnBytes(op: Operation): Operation {
  const { body } = op;
  const own = body.type === 'delete' ? body : (describe(body).withOwnBytes?.(body) ?? body);
  return own === body ? op : { ...op, body: own };
}

/** The operation as it is promoted where the committed value is `state`, which its writer may have seen more than. */
export function confirmOperation(op: Operation, state: Value | null): Operation {
  const { body } = op;
  if (body.type === 'delete') return op;
  const confirmed = describe(body).confirm?.(body, partOf(state, body.type), op.dot.replica) ?? body;
  return confirmed === body ? op : { ...op, body: confirmed };
}

/** The generation of a counter's increment in `value`; null: it is not known any more. */
export function generationOf(value: Value | null, increment: Dot): number | null {
  return generationHolding(partOf(value, 'counter'), increment);
}

/** The effects that it takes away or takes the place of. */
export function takenAway(body: OperationBody): Taken {
  if (body.type !== 'delete') return describe(body).takes(body);
  const taken = body.parts.map((part) => describe(part).takenBy(part));
  return { dots: taken.flatMap(({ dots }) => dots), sums: taken.flatMap(({ sums = [] }) => sums) };
}

/**
 * What is left of a write that was taken away before it came: a delete of what it took away itself, since whoever took it away
 * names it alone. null: nothing.
 */
export function leftOf(op: Operation): Operation | null {
  const { dot, body } = op;
  if (body.type === 'delete') return op;
  const left = describe(body).left(body, dot);
  if (left === 'all') return op;
  return left === null ? null : { ...op, body: { type: 'delete', parts: [left] } };
}

/**
 * Of a write that comes where its key was deleted and forgotten. One that only takes away makes no key there, as it would
 * not if the tombstone were still in place.
 */
export function withoutKey(body: OperationBody): OperationBody {
  const deleted = body.type === 'delete' ? null : (describe(body).asDelete?.(body) ?? null);
  return deleted === null ? body : { type: 'delete', parts: [deleted] };
}

/** Somebody observed the copy `op`, which is not applied itself, and `first`, the other copy of its write, is still there. */
export function copyWasReplaced(value: Value, { dot, body }: Operation, first: Dot): boolean {
  const part = body.type === 'delete' ? null : partOf(value, body.type);
  return part !== null && describe(part).copies?.wasReplaced(part, dot, first) === true;
}

/** The same write, in place of `first` too; null: of a type whose writes replace none, or replace by stamp. */
export function observing(body: OperationBody, first: Dot): OperationBody | null {
  return body.type === 'delete' ? null : (describe(body).copies?.observing(body, first) ?? null);
}

/** Writes are told apart by the place of their type. The delete came after six of them. */
const deleteTag = 6;

export function encodeOperation(w: ByteWriter, { dot, stamp, body }: Operation): void {
  encodeDot(w, dot);
  encodeStamp(w, stamp);
  if (body.type === 'delete') return encodeDelete(w.u8(deleteTag), body);
  const place = valueTypes.indexOf(body.type);
  describe(body).encodeWrite(w.u8(place < deleteTag ? place : place + 1), body);
}

/** True if the encoded operation sets a register. Reads no further than its type. */
export function isRegisterOperation(r: ByteReader): boolean {
  r.skip(6).varint();
  return valueTypes[r.skip(stampBytes).u8()] === 'register';
}

/** Bytes inside the result are views of the input: copy the input first if it is reused. */
export function decodeOperation(r: ByteReader): Operation {
  const dot = decodeDot(r);
  const stamp = decodeStamp(r);
  const tag = r.u8();
  if (tag === deleteTag) return { dot, stamp, body: decodeDelete(r) };
  if (tag > valueTypes.length) throw new DecodeError(`unknown operation ${tag}`);
  return { dot, stamp, body: describedAt(tag < deleteTag ? tag : tag - 1).decodeWrite(r) };
}
