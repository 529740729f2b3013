import { ByteReader, ByteWriter } from '@skerry/base';
import { decodeValue, encodeValue, equalDots, partOf, type Dot, type Value } from '@skerry/crdt';
import { noteLayout, type Note } from '../history/note.ts';
import type { Field } from '../record.ts';
import { flag, tagged } from '../tagged.ts';

/**
 * The metadata that a finalized partition keeps about the write that a register holds. Attributes replicate with the
 * value, in region logs and anti-entropy, but are not part of its digest.
 */
export interface Attributes {
  readonly note?: Note | undefined;
  /** A lease of the region that wrote the value will delete it. */
  readonly isLeased?: true | undefined;
}

export const attributesLayout: Field<Attributes> = tagged<Attributes>({ note: [1, noteLayout], isLeased: [2, flag] });

export interface AttributedValue {
  readonly value: Value;
  readonly attributes?: Attributes | undefined;
}

/** The dot of the write that the value's register holds; null for a tombstone and for other types. */
export function registerDot(value: Value): Dot | null {
  const register = partOf(value, 'register');
  return register === null || register.value === null ? null : register.dot;
}

/** The attributes of a write, or undefined unless the register in `value` holds that write. */
export function attributesOfWrite(
  value: Value,
  { dot, note, isLeased }: { readonly dot: Dot; readonly note: Note | null; readonly isLeased: boolean },
): Attributes | undefined {
  const currentDot = note === null && !isLeased ? null : registerDot(value);
  return currentDot !== null && equalDots(currentDot, dot)
    ? { note: note ?? undefined, isLeased: isLeased || undefined }
    : undefined;
}

/** The attributes of `source`, if `merged` holds the same write. */
export function keptAttributes(merged: Value, source: AttributedValue | null): Attributes | undefined {
  if (source?.attributes === undefined) return undefined;
  const [mergedDot, sourceDot] = [registerDot(merged), registerDot(source.value)];
  return mergedDot !== null && sourceDot !== null && equalDots(mergedDot, sourceDot) ? source.attributes : undefined;
}

/** A value as anti-entropy carries it. */
export function encodeExchanged({ value, attributes }: AttributedValue): Uint8Array {
  const writer = new ByteWriter(256);
  encodeValue(writer, value);
  if (attributes !== undefined) attributesLayout.write(writer, attributes);
  return writer.finish();
}

/** The result shares no memory with `bytes`. */
export function decodeExchanged(bytes: Uint8Array): AttributedValue {
  const reader = new ByteReader(bytes.slice());
  const value = decodeValue(reader);
  return reader.remaining === 0 ? { value } : { value, attributes: attributesLayout.read(reader) };
}
