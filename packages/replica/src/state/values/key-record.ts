import { ByteReader, ByteWriter, DecodeError, Slab } from '@skerry/base';
import {
  decodeStamp,
  decodeValue,
  encodeStamp,
  encodeValue,
  equalStamps,
  valueStamp,
  valueTypes,
  type Operation,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import { skipTagged } from '../tagged.ts';
import { attributesLayout, type Attributes } from './attributes.ts';

/** What the state machine holds for one key: a value of any type, or the tombstone of one. */
export interface KeyRecord {
  readonly value: Value;
  /** The lease that the key is attached to, which only this region knows. */
  readonly lease: string | null;
  /**
   * The value's stamp was fixed by a leader, above or below the one that its writer gave it, which is this: whoever saw the
   * write before its promotion names it so. null: it is as it was given.
   */
  readonly given: Stamp | null;
  /** Of a register that was written while history was on. */
  readonly revisions?: KeyRevisions | undefined;
  /** See {@link Holding}. Absent means 0. */
  readonly lockIndex?: number | undefined;
  /** The record's tagged fields. */
  readonly attributes?: Attributes | undefined;
}

/** What a key has in this region only. */
export interface Holding {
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

/** Encoded records are held until they are durable. */
const stagedSlab = new Slab();

const hasLease = 1;
const hasGiven = 2;
const hasRevisions = 4;
const hasLockIndex = 8;
const hasAttributes = 16;

export function encodeKeyRecord(record: KeyRecord): Uint8Array {
  return writeKeyRecord(record, stagedSlab).finish();
}

export function writeKeyRecord(record: KeyRecord, slab: Slab | null = null): ByteWriter {
  const writer = new ByteWriter(152 + registerBytes(record) + (record.lease?.length ?? 0), slab);
  const { revisions, lockIndex = 0, attributes } = record;
  writer.u8(
    (record.lease === null ? 0 : hasLease) |
      (record.given === null ? 0 : hasGiven) |
      (revisions === undefined ? 0 : hasRevisions) |
      (lockIndex === 0 ? 0 : hasLockIndex) |
      (attributes === undefined ? 0 : hasAttributes),
  );
  if (record.lease !== null) writer.text(record.lease);
  if (record.given !== null) encodeStamp(writer, record.given);
  if (revisions !== undefined)
    writer.varint(revisions.modRevision).varint(revisions.createRevision).varint(revisions.changeCount);
  if (lockIndex !== 0) writer.varint(lockIndex);
  if (attributes !== undefined) attributesLayout.write(writer, attributes);
  encodeValue(writer, record.value);
  return writer;
}

/** The size of the register's value, if the record has one. */
function registerBytes({ value }: KeyRecord): number {
  const first = value.parts[0];
  return first?.type === 'register' ? (first.value?.length ?? 0) : 0;
}

/** The contents are copies, since `bytes` may be storage's own memory. */
export function decodeKeyRecord(bytes: Uint8Array): KeyRecord {
  return viewKeyRecord(bytes.slice());
}

/** The contents are views of `bytes`, which stay as they are. */
export function viewKeyRecord(bytes: Uint8Array): KeyRecord {
  const reader = new ByteReader(bytes);
  const flags = reader.u8();
  if (flags >= 2 * hasAttributes) throw new DecodeError(`flags of a key: ${flags}`);
  const lease = (flags & hasLease) === 0 ? null : reader.text();
  const given = (flags & hasGiven) === 0 ? null : decodeStamp(reader);
  const revisions = (flags & hasRevisions) === 0 ? undefined : readRevisions(reader);
  const lockIndex = (flags & hasLockIndex) === 0 ? undefined : reader.varint();
  const attributes = (flags & hasAttributes) === 0 ? undefined : attributesLayout.read(reader);
  return { value: decodeValue(reader), lease, given, revisions, lockIndex, attributes };
}

function readRevisions(reader: ByteReader): KeyRevisions {
  return { modRevision: reader.varint(), createRevision: reader.varint(), changeCount: reader.varint() };
}

/**
 * How much of a record has to be taken apart to decode it. A register is a view, whatever its size; a thousand elements of a set take a
 * millisecond.
 */
export function bytesToDecode(record: Uint8Array): number {
  const reader = new ByteReader(record);
  const flags = reader.u8();
  if ((flags & hasLease) !== 0) reader.text();
  if ((flags & hasGiven) !== 0) decodeStamp(reader);
  if ((flags & hasRevisions) !== 0) readRevisions(reader);
  if ((flags & hasLockIndex) !== 0) reader.varint();
  if ((flags & hasAttributes) !== 0) skipTagged(reader);
  // A value begins with its format, the number of its parts, and the type of the first: see `encodeValue`.
  const [, count, type] = [reader.u8(), reader.u8(), reader.u8()];
  return count === 1 && valueTypes[type] === 'register' ? 0 : record.length;
}

/** False if the record holds no register that a lease can delete. Other types are slow to decode, so scans ask this first. */
export function mayBeLeased(record: Uint8Array): boolean {
  return ((record[0] ?? 0) & (hasLease | hasAttributes)) !== 0 || bytesToDecode(record) === 0;
}

/** {@link KeyRecord.given} of a value whose latest write is `op`, to which its writer gave the stamp `given`. */
export function renamedFrom(op: Operation, given: Stamp): Stamp | null {
  return equalStamps(given, op.stamp) ? null : given;
}

/** {@link KeyRecord.given} after an older write was merged into `current`. */
export function keptGiven(value: Value, current: KeyRecord | null): Stamp | null {
  return current !== null && equalStamps(valueStamp(value), valueStamp(current.value)) ? current.given : null;
}
