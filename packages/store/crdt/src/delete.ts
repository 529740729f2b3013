import type { ByteReader, ByteWriter } from '@skerry/base';
import type { Dot } from './dot.ts';
import type { Stamp } from './stamp.ts';
import { crdtOf, typeAtIndex, valueTypes, type DeletedPart, type Part } from './types/registry.ts';
import { decodeParts, isLiving, type Value } from './value.ts';

/**
 * Deletes a key of any type. A register is deleted by timestamp, like a write of null: a later write wins, and an
 * earlier one loses. The other types use observed-remove semantics: the delete removes the writes that it saw, and
 * concurrent writes survive (for documents, see `DocumentState`). Either way a tombstone remains, so that a late
 * message or an old state cannot restore the deleted value (I11).
 */
export interface DeleteOperation {
  readonly type: 'delete';
  /** In the order of `valueTypes`, not empty. */
  readonly parts: readonly DeletedPart[];
  /** Set if the value had expired in the deleting region, and no user asked for the delete. */
  readonly isExpiry?: true;
}

/**
 * Prepares a delete of all parts of `state`, including hidden ones. If no part is live, it also deletes the register
 * blindly. A node that has not received the key yet can therefore delete it, and the timestamps decide which write
 * wins.
 */
export function prepareDelete(state: Value | null): DeleteOperation {
  const parts = (state?.parts ?? []).map((part) => crdtOf(part).observe(part)).filter((part) => part !== null);
  const isAlive = state !== null && state.parts.some(isLiving);
  if (!isAlive && parts[0]?.type !== 'register') parts.unshift({ type: 'register', replaces: null });
  return { type: 'delete', parts };
}

export function deleteDelta(op: DeleteOperation, dot: Dot, stamp: Stamp): Value {
  const deletionOf = (deleted: DeletedPart): Part => {
    const part = crdtOf(deleted).deletion(deleted, dot, stamp);
    return op.isExpiry === true && part.type === 'register' ? { ...part, expiresAtMs: 0 } : part;
  };
  return { parts: op.parts.map(deletionOf) };
}

export function encodeDelete(w: ByteWriter, op: DeleteOperation): void {
  w.u8(op.parts.length);
  for (const part of op.parts) {
    w.u8(valueTypes.indexOf(part.type));
    crdtOf(part).encodeDeleted(w, part);
  }
}

export function decodeDelete(r: ByteReader): DeleteOperation {
  return { type: 'delete', parts: decodeParts(r, 'a delete', (typeIndex) => typeAtIndex(typeIndex).decodeDeleted(r)) };
}
