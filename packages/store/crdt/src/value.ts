import { DecodeError, type ByteReader, type ByteWriter } from '@skerry/base';
import type { CausalContext } from './context.ts';
import type { Dot } from './dot.ts';
import { latestStamp } from './lifetime.ts';
import { compareStamps, stampMax, stampZero, type Stamp } from './stamp.ts';
import type { Loss } from './type-description.ts';
import { crdtOf, typeAtIndex, valueTypes, type Part, type ValueType } from './types/registry.ts';

/**
 * The state of a key. It has one or more *parts*, at most one per type, in the order of {@link valueTypes}. Nearly all
 * keys have a single part. A second part appears if a deleted key is written as another type, or if two regions
 * concurrently create the key with different types.
 * The live part with the latest write is then visible on every replica, and the other is reported as discarded. The
 * loser is hidden rather than dropped, because dropping it would make the merge non-associative. For example, take a
 * counter written at time 5, a register at 7 and the counter again at 9: the increments at 5 would vanish or count,
 * depending on the merge order. Deleting the key also removes the hidden parts.
 */
export interface Value {
  readonly parts: readonly Part[];
}

export type Discarded = Loss<Part>;

export interface MergeResult {
  readonly state: Value;
  readonly discarded: readonly Discarded[];
}

/** Merges two states without modifying them. The resulting `state` is associative, commutative and idempotent. */
export function mergeValues(a: Value, b: Value): MergeResult {
  const discarded: Discarded[] = [];
  const first = a.parts[0];
  const second = b.parts[0];
  if (a.parts.length === 1 && b.parts.length === 1 && first !== undefined && first.type === second?.type) {
    // The common case: with a single type, no part can be hidden.
    return { state: { parts: [crdtOf(first).merge(first, second, discarded)] }, discarded };
  }
  const parts: Part[] = [];
  for (const type of valueTypes) {
    const [mine, theirs] = [partOf(a, type), partOf(b, type)];
    if (mine !== null && theirs !== null) parts.push(crdtOf(mine).merge(mine, theirs, discarded));
    else if (mine !== null || theirs !== null) parts.push((mine ?? theirs) as Part);
  }
  const state = { parts };
  const visible = visiblePart(state);
  for (const before of new Set([visiblePart(a)?.type, visiblePart(b)?.type])) {
    const loser = parts.find((part) => part.type === before);
    if (visible === null || loser === undefined || loser === visible || !isLiving(loser)) continue;
    discarded.push({ reason: 'otherType', loser, stamp: partStamp(loser), winnerStamp: partStamp(visible) });
  }
  return { state, discarded };
}

/** The part of the given type, even if it is hidden or deleted. */
export function partOf<T extends ValueType>(value: Value | null, type: T): Extract<Part, { type: T }> | null {
  if (value === null) return null;
  for (const part of value.parts) if (part.type === type) return part as Extract<Part, { type: T }>;
  return null;
}

/** True if the part exists for users, even if it is empty; false if it is a tombstone. */
export function isLiving(part: Part): boolean {
  return crdtOf(part).isLiving(part);
}

/** The timestamp of a part's latest write or delete. */
function partStamp(part: Part): Stamp {
  return part.type === 'register' ? part.stamp : latestStamp(part);
}

/** The part that users see; null if the key is deleted. */
export function visiblePart(value: Value): Part | null {
  let visible: Part | null = null;
  for (const part of value.parts) {
    if (isLiving(part) && (visible === null || compareStamps(writeStamp(part), writeStamp(visible)) > 0))
      visible = part;
  }
  return visible;
}

/** The timestamp of a live part's latest write. */
export function writeStamp(part: Part): Stamp {
  return (part.type === 'register' ? part.stamp : part.writtenAt) ?? stampZero;
}

/** The type of a key; null if the key does not exist or is deleted. */
export function valueType(value: Value | null): ValueType | null {
  return value === null ? null : (visiblePart(value)?.type ?? null);
}

/** The highest timestamp in a value, including deletes. It never decreases, and `valueVersion` derives from it. */
export function valueStamp(value: Value): Stamp {
  let highest = stampZero;
  for (const part of value.parts) highest = stampMax(partStamp(part), highest);
  return highest;
}

/** True if all parts are deleted. The caller may collect the value once every region has applied the delete. */
export function isTombstone(value: Value): boolean {
  return visiblePart(value) === null;
}

/** The approximate number of writes in a value, as a measure of the cost to store, encode or read it. */
export function valueWeight(value: Value): number {
  return value.parts.reduce((sum, part) => sum + crdtOf(part).weight(part), 0);
}

/** The dots of the writes in a value. */
export function valueDots(value: Value): readonly Dot[] {
  return value.parts.flatMap((part) => crdtOf(part).dots(part));
}

/**
 * Returns an equivalent, smaller value. A replica numbers its writes across all keys, so the dots of one key are full
 * of gaps, which this function fills from `seen`. Pass the dots that the partition has applied: each must be reflected
 * in `value` already, or belong to another key.
 */
export function compactValue(value: Value, seen: CausalContext): Value {
  return { parts: value.parts.map((part) => crdtOf(part).compact(part, seen)) };
}

const valueFormat = 1;

/** The encoding is canonical, so that equal states have equal digests. */
export function encodeValue(w: ByteWriter, value: Value): void {
  w.u8(valueFormat).u8(value.parts.length);
  for (const part of value.parts) {
    w.u8(valueTypes.indexOf(part.type));
    crdtOf(part).encode(w, part);
  }
}

/** Bytes inside the result are views of the input: copy the input first if it is reused. */
export function decodeValue(r: ByteReader): Value {
  const format = r.u8();
  if (format !== valueFormat) throw new DecodeError(`unknown value format ${format}`);
  return { parts: decodeParts(r, 'a value', (typeIndex) => typeAtIndex(typeIndex).decode(r)) };
}

/**
 * Decodes one or more parts, each preceded by its type's index, in ascending order. `what` names the input in errors.
 */
export function decodeParts<T>(r: ByteReader, what: string, next: (typeIndex: number) => T): readonly T[] {
  const count = r.u8();
  if (count === 0 || count > valueTypes.length) throw new DecodeError(`${what} cannot have ${count} parts`);
  if (count === 1) return [next(r.u8())];
  const parts: T[] = [];
  let previous = -1;
  for (let i = 0; i < count; i++) {
    const typeIndex = r.u8();
    if (typeIndex <= previous) throw new DecodeError(`parts of ${what} are out of order`);
    parts.push(next(typeIndex));
    previous = typeIndex;
  }
  return parts;
}
