import { assert, ByteReader, ByteWriter, DecodeError, equalBytes } from '@skerry/base';
import {
  compareStamps,
  decodeStamp,
  encodeStamp,
  isTombstone,
  visiblePart,
  deadlineOf,
  valueVersion,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import { readList } from '../encoding/fields.ts';
import type { StateHeader } from '../header.ts';
import { deadline } from '../encoding/record.ts';
import { publishedValue, type KeyRecord } from '../values/key-record.ts';

/**
 * One change of a committed value in the feed, which watches read. The changes of one Raft entry are stored and
 * delivered together.
 */
export interface Change {
  readonly key: string;
  readonly stamp: Stamp;
  /** The register's value, or null if the key was deleted or has another type. */
  readonly value: Uint8Array | null;
  /** True if the value is not a register. A watcher then reads the key's current value on delivery. */
  readonly typed: boolean;
  /** The value's deadline. A deletion has one only if it is the value's expiry. */
  readonly expiresAtMs?: number | undefined;
}

/** A change in the form that it has while its Raft entry is being applied. */
export interface AppliedChange extends Change {
  /** The key's previous value, which the feed does not store. */
  readonly before: Value | null;
}

/** Describes the change of `key` between two records. */
export function changeTo(key: string, record: KeyRecord, previous: KeyRecord | null): AppliedChange {
  const value = publishedValue(record);
  const visible = visiblePart(value);
  const typed = visible !== null && visible.type !== 'register';
  return {
    key,
    stamp: valueVersion(value),
    typed,
    value: visible?.type === 'register' ? visible.value : null,
    expiresAtMs: deadlineOf(record.value),
    before: publishedValue(previous),
  };
}

/**
 * False if readers see the same value and version as before. A merge can rewrite a tombstone or hidden parts of a
 * value, and another region can resend a tombstone that this one has collected. `collected` is the latest timestamp of
 * a collected tombstone.
 */
export function isVisible(
  { stamp, typed, value, before }: AppliedChange,
  { collected, clusterVersion }: Pick<StateHeader, 'collected' | 'clusterVersion'>,
): boolean {
  if (typed) return true;
  const mayBeResent = value === null && compareStamps(stamp, collected) <= 0;
  if (before === null) return !mayBeResent;
  // A resent tombstone can replace an older one, which an evicted region delivered after the collection.
  if (mayBeResent && isTombstone(before) && hasRule(clusterVersion, 'hidesResentTombstones')) return false;
  if (compareStamps(valueVersion(before), stamp) !== 0) return true;
  const visible = visiblePart(before);
  if (visible === null) return value !== null;
  return visible.type !== 'register' || visible.value === null || value === null || !equalBytes(visible.value, value);
}

/**
 * Removes the changes from index `from` on that the next change replaces with a value of a merging type. They belong to
 * one command, such as a restore with a write for each element, so no reader can see the values between them.
 */
export function dropIntermediate(changes: AppliedChange[], from: number): void {
  let length = from;
  for (const change of changes.slice(from)) {
    const previous = length > from ? changes[length - 1] : undefined;
    if (change.typed && previous?.key === change.key) changes[length - 1] = { ...change, before: previous.before };
    else changes[length++] = change;
  }
  changes.length = length;
}

/** How a change stores its value: not at all, inline, or as an offset and length in the Raft entry that contains it. */
const kinds = { none: 0, inline: 1, inEntry: 2 } as const;

/** A stored change, whose value may be a reference into the Raft entry that made it. */
export type StoredChange = Omit<Change, 'value'> & {
  readonly value: Uint8Array | null | { readonly start: number; readonly length: number };
};

/**
 * `entry` is the data of the Raft entry that made the changes. Values that are views of it are stored as references,
 * because the Raft log keeps an entry as long as the feed keeps its changes.
 */
export function encodeChanges(changes: readonly Change[], entry: Uint8Array | null): Uint8Array {
  const writer = new ByteWriter(48 * changes.length);
  const buffer = entry?.buffer;
  writer.varint(changes.length);
  for (const { key, stamp, typed, value, expiresAtMs } of changes) {
    writer.text(key);
    encodeStamp(writer, stamp);
    if (expiresAtMs !== undefined) deadline.write(writer, expiresAtMs);
    writer.bool(typed);
    if (value === null) {
      writer.u8(kinds.none);
      continue;
    }
    const start = entry === null || value.buffer !== buffer ? -1 : value.byteOffset - entry.byteOffset;
    if (entry === null || start < 0 || start + value.length > entry.length) writer.u8(kinds.inline).bytes(value);
    else writer.u8(kinds.inEntry).varint(start).varint(value.length);
  }
  return writer.finish();
}

export function decodeChanges(bytes: Uint8Array): StoredChange[] {
  return readList(new ByteReader(bytes.slice()), (r) => ({
    key: r.text(),
    stamp: decodeStamp(r),
    expiresAtMs: deadline.read(r),
    typed: r.bool(),
    value: decodeStored(r),
  }));
}

/** Returns the change with its value. A referenced value becomes a view of `entry`. */
export function resolveChange({ value, ...change }: StoredChange, entry: () => Uint8Array): Change {
  if (value === null || value instanceof Uint8Array) return { ...change, value };
  const data = entry();
  const { start, length } = value;
  assert(start + length <= data.length, 'a value lies within its log entry', { start, length, entry: data.length });
  return { ...change, value: data.subarray(start, start + length) };
}

function decodeStored(reader: ByteReader): StoredChange['value'] {
  const kind = reader.u8();
  switch (kind) {
    case kinds.none:
      return null;
    case kinds.inline:
      return reader.bytes();
    case kinds.inEntry:
      return { start: reader.varint(), length: reader.varint() };
    default:
      throw new DecodeError(`value of a change of kind ${kind}`);
  }
}
