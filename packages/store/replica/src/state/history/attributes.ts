import { ByteReader, ByteWriter } from '@skerry/base';
import { decodeValue, encodeValue, equalDots, partOf, type Dot, type Value } from '@skerry/crdt';
import { noteLayout, type Note } from './note.ts';
import type { Field } from '../encoding/record.ts';
import { flag, tagged } from '../encoding/tagged.ts';

/**
 * Metadata about the write that a register (a last-writer-wins value) currently holds. A partition records it only
 * from the cluster version that introduced it. Attributes travel to other regions with the value, in
 * region logs and anti-entropy, but are not part of the digests that anti-entropy compares.
 */
export interface Attributes {
  /** The author and message of the write. */
  readonly note?: Note | undefined;
  /** The key is attached to a lease in the region that wrote the value, and is deleted when that lease ends. */
  readonly isLeased?: true | undefined;
}

/** The encoding of the attributes. The numbers are field tags, which must never be reused. */
export const attributesLayout: Field<Attributes> = tagged<Attributes>({ note: [1, noteLayout], isLeased: [2, flag] });

export interface AttributedValue {
  readonly value: Value;
  readonly attributes?: Attributes | undefined;
}

/** The dot (write ID) of the write that the value's register holds; null for a tombstone and for other types. */
export function registerDot(value: Value): Dot | null {
  const register = partOf(value, 'register');
  return register === null || register.value === null ? null : register.dot;
}

/**
 * The attributes of a write. Undefined if the write has none, or if the register in `value` does not hold that write.
 */
export function attributesOfWrite(
  value: Value,
  { dot, note, isLeased }: { readonly dot: Dot; readonly note: Note | null; readonly isLeased: boolean },
): Attributes | undefined {
  const currentDot = note === null && !isLeased ? null : registerDot(value);
  return currentDot !== null && equalDots(currentDot, dot)
    ? { note: note ?? undefined, isLeased: isLeased || undefined }
    : undefined;
}

/** Carries attributes through a merge: returns those of the input `source` if its write won in `merged`. */
export function keptAttributes(merged: Value, source: AttributedValue | null): Attributes | undefined {
  if (source?.attributes === undefined) return undefined;
  const [mergedDot, sourceDot] = [registerDot(merged), registerDot(source.value)];
  return mergedDot !== null && sourceDot !== null && equalDots(mergedDot, sourceDot) ? source.attributes : undefined;
}

/** Encodes a value for anti-entropy. Its attributes, if it has any, follow the value. */
export function encodeAttributedValue({ value, attributes }: AttributedValue): Uint8Array {
  const writer = new ByteWriter(256);
  encodeValue(writer, value);
  if (attributes !== undefined) attributesLayout.write(writer, attributes);
  return writer.finish();
}

/** The result shares no memory with `bytes`. */
export function decodeAttributedValue(bytes: Uint8Array): AttributedValue {
  const reader = new ByteReader(bytes.slice());
  const value = decodeValue(reader);
  return reader.remaining === 0 ? { value } : { value, attributes: attributesLayout.read(reader) };
}
