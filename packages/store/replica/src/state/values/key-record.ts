import { ByteReader, ByteWriter, DecodeError, Slab } from '@skerry/base';
import {
  decodeStamp,
  decodeValue,
  encodeStamp,
  encodeValue,
  equalStamps,
  valueStamp,
  valueTypes,
  expiredForm,
  type Operation,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import { skipTagged } from '../encoding/tagged.ts';
import { attributesLayout, type Attributes } from '../history/attributes.ts';

/** The state machine's record for one key: a value of any type, or a tombstone. */
export interface KeyRecord {
  readonly value: Value;
  /** The lease that the key is attached to. It is not replicated to other regions. */
  readonly lease: string | null;
  /**
   * The timestamp that the writer assigned, if the leader changed it at promotion; otherwise null. Clients and nodes
   * that saw the write before its promotion refer to it by this timestamp.
   */
  readonly given: Stamp | null;
  /** Present for a register that was written while history was enabled. */
  readonly revisions?: KeyRevisions | undefined;
  /** See {@link LeaseAttachment}. Absent means 0. */
  readonly lockIndex?: number | undefined;
  /** The record's tagged fields. */
  readonly attributes?: Attributes | undefined;
  /** The cluster time at which this region reported the value's expiry to watches and the history. It is not replicated to other regions. */
  readonly hiddenAtMs?: number | undefined;
  /** The time under which the index of deadlines has the key, if the deadline was extended since. */
  readonly indexedAtMs?: number | undefined;
}

/** The value as watches and the history know it. Reads hide an expired value earlier, by a clock. */
export function publishedValue(record: KeyRecord): Value;
export function publishedValue(record: KeyRecord | null): Value | null;
export function publishedValue(record: KeyRecord | null): Value | null {
  return record && (record.hiddenAtMs === undefined ? record.value : expiredForm(record.value));
}

/** True if the stored record has `hiddenAtMs`. */
export function isHiddenRecord(record: Uint8Array): boolean {
  return ((record[0] ?? 0) & isHidden) !== 0;
}

/** The lease and lock state of a key, which exist only in this region. */
export interface LeaseAttachment {
  /** The attached lease. If it is a session, that session holds the key's lock. */
  readonly lease: string | null;
  /** How often a session has acquired the key since its last plain write. */
  readonly lockIndex: number;
}

export interface KeyRevisions {
  readonly modRevision: number;
  readonly createRevision: number;
  /** The number of writes since the key was created. */
  readonly changeCount: number;
}

/** Memory for encoded records, which are retained until they are durable. */
const stagedSlab = new Slab();

const hasLease = 1;
const hasGiven = 2;
const hasRevisions = 4;
const hasLockIndex = 8;
const hasAttributes = 16;
const isHidden = 32;
const isIndexedEarlier = 64;

export function encodeKeyRecord(record: KeyRecord): Uint8Array {
  return writeKeyRecord(record, stagedSlab).finish();
}

export function writeKeyRecord(record: KeyRecord, slab: Slab | null = null): ByteWriter {
  const writer = new ByteWriter(152 + registerBytes(record) + (record.lease?.length ?? 0), slab);
  const { revisions, lockIndex = 0, attributes, hiddenAtMs, indexedAtMs } = record;
  writer.u8(
    (record.lease === null ? 0 : hasLease) |
      (record.given === null ? 0 : hasGiven) |
      (revisions === undefined ? 0 : hasRevisions) |
      (lockIndex === 0 ? 0 : hasLockIndex) |
      (attributes === undefined ? 0 : hasAttributes) |
      (hiddenAtMs === undefined ? 0 : isHidden) |
      (indexedAtMs === undefined ? 0 : isIndexedEarlier),
  );
  if (record.lease !== null) writer.text(record.lease);
  if (record.given !== null) encodeStamp(writer, record.given);
  if (revisions !== undefined)
    writer.varint(revisions.modRevision).varint(revisions.createRevision).varint(revisions.changeCount);
  if (lockIndex !== 0) writer.varint(lockIndex);
  if (attributes !== undefined) attributesLayout.write(writer, attributes);
  if (hiddenAtMs !== undefined) writer.u48(hiddenAtMs);
  if (indexedAtMs !== undefined) writer.u48(indexedAtMs);
  encodeValue(writer, record.value);
  return writer;
}

/** The size of the register's value, if the record has one. */
function registerBytes({ value }: KeyRecord): number {
  const first = value.parts[0];
  return first?.type === 'register' ? (first.value?.length ?? 0) : 0;
}

/** Decodes from a copy, because `bytes` may be the storage's own memory. */
export function decodeKeyRecord(bytes: Uint8Array): KeyRecord {
  return viewKeyRecord(bytes.slice());
}

/** Decodes without copying. The result refers to `bytes`, which must not change afterwards. */
export function viewKeyRecord(bytes: Uint8Array): KeyRecord {
  const reader = new ByteReader(bytes);
  const flags = reader.u8();
  if (flags >= 2 * isIndexedEarlier) throw new DecodeError(`flags of a key: ${flags}`);
  const lease = (flags & hasLease) === 0 ? null : reader.text();
  const given = (flags & hasGiven) === 0 ? null : decodeStamp(reader);
  const revisions = (flags & hasRevisions) === 0 ? undefined : readRevisions(reader);
  const lockIndex = (flags & hasLockIndex) === 0 ? undefined : reader.varint();
  const attributes = (flags & hasAttributes) === 0 ? undefined : attributesLayout.read(reader);
  const hiddenAtMs = (flags & isHidden) === 0 ? undefined : reader.u48();
  const indexedAtMs = (flags & isIndexedEarlier) === 0 ? undefined : reader.u48();
  return { value: decodeValue(reader), lease, given, revisions, lockIndex, attributes, hiddenAtMs, indexedAtMs };
}

function readRevisions(reader: ByteReader): KeyRevisions {
  return { modRevision: reader.varint(), createRevision: reader.varint(), changeCount: reader.varint() };
}

/**
 * Estimates the cost of decoding a record, in bytes to parse. A register costs 0 at any size, because its value is a
 * view. A set of a thousand elements takes about a millisecond.
 */
export function bytesToDecode(record: Uint8Array): number {
  const reader = new ByteReader(record);
  const flags = reader.u8();
  if ((flags & hasLease) !== 0) reader.text();
  if ((flags & hasGiven) !== 0) decodeStamp(reader);
  if ((flags & hasRevisions) !== 0) readRevisions(reader);
  if ((flags & hasLockIndex) !== 0) reader.varint();
  if ((flags & hasAttributes) !== 0) skipTagged(reader);
  if ((flags & isHidden) !== 0) reader.u48();
  if ((flags & isIndexedEarlier) !== 0) reader.u48();
  // A value begins with its format, the number of its parts, and the type of the first: see `encodeValue`.
  const [, count, type] = [reader.u8(), reader.u8(), reader.u8()];
  return count === 1 && valueTypes[type] === 'register' ? 0 : record.length;
}

/**
 * False if the record holds no register that a lease can delete. Other types are slow to decode, so scans check this
 * first.
 */
export function mayBeLeased(record: Uint8Array): boolean {
  return ((record[0] ?? 0) & (hasLease | hasAttributes)) !== 0 || bytesToDecode(record) === 0;
}

/**
 * Returns {@link KeyRecord.given} for a value whose latest write is `op`. `given` is the timestamp that the writer
 * assigned.
 */
export function givenStampIfChanged(op: Operation, given: Stamp): Stamp | null {
  return equalStamps(given, op.stamp) ? null : given;
}

/** {@link KeyRecord.given} after an older write was merged into `current`. */
export function retainedGivenStamp(value: Value, current: KeyRecord | null): Stamp | null {
  return current !== null && equalStamps(valueStamp(value), valueStamp(current.value)) ? current.given : null;
}
