import { DecodeError, type ByteReader, type ByteWriter } from '@skerry/base';
import type { CausalContext } from './context.ts';
import type { Dot } from './dot.ts';
import { latestStamp } from './lifetime.ts';
import { compareStamps, stampMax, stampZero, type Stamp } from './stamp.ts';
import type { Loss } from './type.ts';
import { describe, describedAt, valueTypes, type Part, type ValueType } from './types/registry.ts';

/**
 * The state form of a key: at most one part per type, in the order of {@link valueTypes}, and at least one. Nearly
 * always it is a single part. A second one stays behind where a deleted key was written as another type, or where
 * two regions created it with two types at once.
 *
 * Then the living part with the latest write is visible everywhere, and the other is reported as discarded. It is
 * hidden, not dropped: a merge that drops the loser is not associative. (Counter written at 5, register at 7, counter
 * at 9: merged from the left, the increments of 5 would be gone; merged from the right they would count.) A delete
 * of the key takes away the hidden part too.
 */
export interface Value {
  readonly parts: readonly Part[];
}

export type Discarded = Loss<Part>;

export interface MergeResult {
  readonly state: Value;
  readonly discarded: readonly Discarded[];
}

/** Associative, commutative and idempotent in `state`. Both arguments stay as they are. */
export function mergeValues(a: Value, b: Value): MergeResult {
  const discarded: Discarded[] = [];
  const first = a.parts[0];
  const second = b.parts[0];
  if (a.parts.length === 1 && b.parts.length === 1 && first !== undefined && first.type === second?.type) {
    // Nearly always; one type hides no other.
    return { state: { parts: [describe(first).merge(first, second, discarded)] }, discarded };
  }
  const parts: Part[] = [];
  for (const type of valueTypes) {
    const [mine, theirs] = [partOf(a, type), partOf(b, type)];
    if (mine !== null && theirs !== null) parts.push(describe(mine).merge(mine, theirs, discarded));
    else if (mine !== null || theirs !== null) parts.push((mine ?? theirs) as Part);
  }
  const state = { parts };
  const shown = visiblePart(state);
  for (const before of new Set([visiblePart(a)?.type, visiblePart(b)?.type])) {
    const loser = parts.find((part) => part.type === before);
    if (shown === null || loser === undefined || loser === shown || !isLiving(loser)) continue;
    discarded.push({ reason: 'otherType', loser, stamp: partStamp(loser), winnerStamp: partStamp(shown) });
  }
  return { state, discarded };
}

/** The part of one type, hidden or deleted as it may be. */
export function partOf<T extends ValueType>(value: Value | null, type: T): Extract<Part, { type: T }> | null {
  if (value === null) return null;
  for (const part of value.parts) if (part.type === type) return part as Extract<Part, { type: T }>;
  return null;
}

/** True if the part is there for users, be it empty; false if it is what a delete left behind. */
export function isLiving(part: Part): boolean {
  return describe(part).isLiving(part);
}

/** The latest write or delete of a part. */
function partStamp(part: Part): Stamp {
  return part.type === 'register' ? part.stamp : latestStamp(part);
}

/** What users see of a key; null if it is deleted. */
export function visiblePart(value: Value): Part | null {
  let shown: Part | null = null;
  for (const part of value.parts) {
    if (isLiving(part) && (shown === null || compareStamps(writeStamp(part), writeStamp(shown)) > 0)) shown = part;
  }
  return shown;
}

function writeStamp(part: Part): Stamp {
  return (part.type === 'register' ? part.stamp : part.writtenAt) ?? stampZero;
}

/** The type of a key; null if there is no such key or only a tombstone of it. */
export function valueType(value: Value | null): ValueType | null {
  return value === null ? null : (visiblePart(value)?.type ?? null);
}

/** The highest stamp in a value, deletes included: the key's version. It never falls. */
export function valueStamp(value: Value): Stamp {
  let highest = stampZero;
  for (const part of value.parts) highest = stampMax(partStamp(part), highest);
  return highest;
}

/** True if nothing is left but what deletes leave. Its owner may drop it once every region has applied the delete. */
export function isTombstone(value: Value): boolean {
  return visiblePart(value) === null;
}

/** How many writes a value is made of, about: what it costs to keep, to encode or to show. */
export function valueWeight(value: Value): number {
  return value.parts.reduce((sum, part) => sum + describe(part).weight(part), 0);
}

/** Dots of the writes that a value is made of. */
export function valueDots(value: Value): readonly Dot[] {
  return value.parts.flatMap((part) => describe(part).dots(part));
}

/**
 * The same value in less space. `seen` holds only dots whose effect, if it concerns this key, is already in `value`:
 * the dots that a partition has applied. Dots count all writes of a replica, so those of one key are full of holes
 * until they are rounded up by this.
 */
export function compactValue(value: Value, seen: CausalContext): Value {
  return { parts: value.parts.map((part) => describe(part).compact(part, seen)) };
}

const valueFormat = 1;

/** One encoding per state, so that equal states have equal digests. */
export function encodeValue(w: ByteWriter, value: Value): void {
  w.u8(valueFormat).u8(value.parts.length);
  for (const part of value.parts) {
    w.u8(valueTypes.indexOf(part.type));
    describe(part).encode(w, part);
  }
}

/** Bytes inside the result are views of the input: copy the input first if it is reused. */
export function decodeValue(r: ByteReader): Value {
  const format = r.u8();
  if (format !== valueFormat) throw new DecodeError(`unknown value format ${format}`);
  return { parts: decodeParts(r, 'a value', (place) => describedAt(place).decode(r)) };
}

/** At least one, each with the place of its type before it, in order. */
export function decodeParts<T>(r: ByteReader, what: string, next: (place: number) => T): readonly T[] {
  const count = r.u8();
  if (count === 0 || count > valueTypes.length) throw new DecodeError(`${what} cannot have ${count} parts`);
  if (count === 1) return [next(r.u8())];
  const parts: T[] = [];
  let previous = -1;
  for (let i = 0; i < count; i++) {
    const place = r.u8();
    if (place <= previous) throw new DecodeError(`parts of ${what} are out of order`);
    parts.push(next(place));
    previous = place;
  }
  return parts;
}
