import { DecodeError, type ByteReader, type ByteWriter } from '@skerry/base';
import { decodeDelete, encodeDelete } from './delete.ts';
import { decodeDot, encodeDot } from './dot.ts';
import { decodeDeadlineChange, encodeDeadlineChange, type DeadlineChange } from './expiry/deadlines.ts';
import type { Operation, OperationBody } from './operation.ts';
import { decodeStamp, encodeStamp, stampBytes } from './stamp.ts';
import { crdtOf, typeAtIndex, valueTypes, type TypedWrite, type ValueType } from './types/registry.ts';

/**
 * In the encoding, a write's tag is the index of its type in `valueTypes`. Delete took tag 6 after the first six types,
 * so the tag of each later type is its index plus 1.
 */
const deleteTag = 6;
/** The first two introduce optional fields, which precede the tag of the body. */
const expiryTags = { deadline: 0x40, clears: 0x41, expiryDelete: 0x42, deadlineOnly: 0x43 } as const;

export function encodeOperation(w: ByteWriter, { dot, stamp, body }: Operation): void {
  encodeDot(w, dot);
  encodeStamp(w, stamp);
  if (body.deadline !== undefined) encodeDeadlineChange(w.u8(expiryTags.deadline), body.deadline);
  if (body.type === 'deadline')
    return encodeStamp(w.u8(expiryTags.deadlineOnly).u8(valueTypes.indexOf(body.valueType)), body.writtenAt);
  if (body.type === 'delete')
    return encodeDelete(w.u8(body.isExpiry === true ? expiryTags.expiryDelete : deleteTag), body);
  if (body.clears !== undefined) {
    encodeDelete(w.u8(expiryTags.clears), body.clears);
    encodeDot(w, body.clears.dot);
  }
  const typeIndex = valueTypes.indexOf(body.type);
  crdtOf(body).encodeWrite(w.u8(typeIndex < deleteTag ? typeIndex : typeIndex + 1), body);
}

/** True if the encoded operation only sets a register. Reads no further than its type. */
export function isRegisterOperation(r: ByteReader): boolean {
  // Skip the dot: a 6-byte replica ID and a varint sequence number.
  r.skip(6).varint();
  return valueTypes[r.skip(stampBytes).u8()] === 'register';
}

/** Bytes inside the result are views of the input: copy the input first if it is reused. */
export function decodeOperation(r: ByteReader): Operation {
  const dot = decodeDot(r);
  const stamp = decodeStamp(r);
  const body = r.skipU8(expiryTags.deadline) ? decodeBodyWith(r, decodeDeadlineChange(r)) : decodeBody(r);
  return { dot, stamp, body };
}

function decodeBodyWith(r: ByteReader, deadline: DeadlineChange): OperationBody {
  if (!r.skipU8(expiryTags.deadlineOnly)) return { ...decodeBody(r), deadline };
  return { type: 'deadline', valueType: typeAtIndex(r.u8()).type as ValueType, writtenAt: decodeStamp(r), deadline };
}

function decodeBody(r: ByteReader): OperationBody {
  const tag = r.u8();
  if (tag === deleteTag) return decodeDelete(r);
  if (tag === expiryTags.expiryDelete) return { ...decodeDelete(r), isExpiry: true };
  if (tag !== expiryTags.clears) return decodeWrite(r, tag);
  const clears = { ...decodeDelete(r), dot: decodeDot(r) };
  return { ...decodeWrite(r, r.u8()), clears };
}

function decodeWrite(r: ByteReader, tag: number): TypedWrite {
  if (tag > valueTypes.length || tag === deleteTag) throw new DecodeError(`unknown operation ${tag}`);
  return typeAtIndex(tag < deleteTag ? tag : tag - 1).decodeWrite(r);
}
