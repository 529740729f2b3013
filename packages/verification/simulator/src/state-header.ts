import { ByteReader } from '@skerry/base';
import { CausalContext, decodeStamp } from '@skerry/crdt';
import type { LogPosition } from '@skerry/checkers';
import { decodeConfigState } from '@skerry/raft';

/** The fields of a partition's state header that the checkers use. */
export interface HeaderFacts {
  readonly applied: number;
  /** The bytes that must be equal on all replicas: everything except the start of the node's own change feed. */
  readonly common: Uint8Array;
  /** For each origin's log, the last applied entry and the first retained entry. */
  readonly positions: readonly LogPosition[];
  /** The ID of the log that this region writes. */
  readonly origin: number;
  /**
   * The partition owns the keys whose hash modulo this value equals its number. It is 0 if the partition has never
   * split.
   */
  readonly modulus: number;
}

/** Decodes a state header independently of the code that writes it. It throws if the layout has changed. */
export function headerFacts(bytes: Uint8Array): HeaderFacts {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  const applied = reader.varint();
  reader.varint();
  decodeConfigState(reader);
  reader.u48();
  decodeStamp(reader);
  CausalContext.decode(reader);
  for (let left = reader.count(); left > 0; left--) {
    reader.u48();
    decodeStamp(reader);
  }
  reader.u48();
  reader.u48();
  for (let left = 4; left > 0; left--) reader.varint();
  const before = reader.offset;
  reader.varint();
  const after = reader.offset;
  for (let left = reader.count(); left > 0; left--) {
    reader.text();
    reader.u48();
  }
  const own = reader.u48();
  reader.varint();
  const positions: LogPosition[] = [];
  for (let left = reader.count(); left > 0; left--) {
    const origin = reader.u48();
    reader.text();
    const position = { origin, applied: reader.varint(), first: reader.varint() };
    positions.push(position);
    reader.varint();
    reader.varint();
    reader.bool();
    if (reader.bool()) skipPositions(reader);
  }
  for (let left = reader.count(); left > 0; left--) skipRegion(reader);
  for (let left = reader.count(); left > 0; left--) {
    reader.u48();
    reader.text();
  }
  decodeStamp(reader);
  reader.varint();
  if (reader.bool()) {
    reader.u8();
    reader.text();
    reader.u48();
    reader.varint();
    decodeStamp(reader);
  }
  decodeStamp(reader);
  skipTakenAway(reader);
  reader.varint();
  decodeStamp(reader);
  // Read the names of the features that are in use.
  const features = version > 5 ? Array.from({ length: reader.count() }, () => reader.text()) : [];
  const [modulus = 0] = features.includes('split') ? [reader.varint(), reader.u8(), reader.varint()] : [];
  if (features.includes('split')) for (let left = 3 * reader.count() + 1; left > 0; left--) reader.varint();
  if (features.includes('revisions')) {
    for (let left = 13; left > 0; left--) reader.varint();
    reader.text();
    reader.varint();
    if (version > 6) for (let left = 3; left > 0; left--) reader.varint();
  }
  // Skip the tagged fields.
  for (let left = version > 7 ? reader.count() : 0; left > 0; left--) {
    reader.varint();
    reader.bytes();
  }
  reader.end();
  const common = new Uint8Array(before + bytes.length - after);
  common.set(bytes.subarray(0, before));
  common.set(bytes.subarray(after), before);
  return { applied, common, positions, origin: own, modulus };
}

/** Skips a region's record: its addresses, its nodes, whether it was evicted, and its last report. */
function skipRegion(reader: ByteReader): void {
  reader.text();
  for (let left = reader.count(); left > 0; left--) reader.text();
  for (let left = reader.count(); left > 0; left--) for (let fields = 4; fields > 0; fields--) reader.text();
  reader.bool();
  decodeStamp(reader);
  if (reader.bool()) decodeStamp(reader);
  if (!reader.bool()) return;
  reader.u48();
  reader.varint();
  skipPositions(reader);
}

/** Skips a list of log positions. */
function skipPositions(reader: ByteReader): void {
  for (let left = reader.count(); left > 0; left--) {
    reader.u48();
    reader.varint();
  }
}

/**
 * Skips the removals of writes that have not arrived yet: their dots, and then, for each counter key, the removed
 * increments of each replica and generation.
 */
function skipTakenAway(reader: ByteReader): void {
  CausalContext.decode(reader);
  for (let left = reader.count(); left > 0; left--) {
    reader.text();
    for (let sums = reader.count(); sums > 0; sums--) {
      reader.u48();
      reader.varint();
      reader.varint();
    }
  }
}
