import { ByteReader, ByteWriter, crc32, DecodeError, hashText, utf8Encode } from '@skerry/base';

/**
 * Records how much of a log has been returned. The position can be found again after the log has grown or its beginning
 * has been rotated out, and in an older copy of the log.
 *
 * Line numbers break on rotation, and timestamps break when two records share a second. The position is therefore a
 * record count plus two lists of hashes. Hashes of the first records detect a rotation, and hashes of the last
 * {@link tailMax} returned records locate where those records end now.
 */
export interface LogPosition {
  /** The number of records returned so far, across all rotations. It is informational only. */
  readonly total: number;
  /** The number of records before the position, in the log as the last caller saw it. */
  readonly length: number;
  /** Hash of each of the first records of the log as the last caller saw it. */
  readonly head: readonly number[];
  /** Hash of each of the last records before the position, in order. */
  readonly tail: readonly number[];
}

const headMax = 32;
/**
 * The number of hashes in `tail`. After a rotation, a copy of the log that is more than this many records out of date
 * looks like a new log.
 */
export const tailMax = 512;
const formatVersion = 1;

export const positionStart: LogPosition = { total: 0, length: 0, head: [], tail: [] };

/** The records of a log, with lazily computed hashes. */
export class HashedLog {
  readonly records: readonly string[];
  readonly #hashes: number[] = [];

  constructor(records: readonly string[]) {
    this.records = records;
  }

  get length(): number {
    return this.records.length;
  }

  /** Returns a 53-bit hash of a record, which combines two independent hash functions. */
  hashAt(index: number): number {
    const known = this.#hashes[index];
    if (known !== undefined) return known;
    const record = this.records[index] as string;
    const hash = hashText(record) * 2 ** 21 + (crc32(utf8Encode(record)) >>> 11);
    this.#hashes[index] = hash;
    return hash;
  }

  hashes(from: number, to: number): number[] {
    return Array.from({ length: Math.max(0, to - from) }, (_, i) => this.hashAt(from + i));
  }
}

/**
 * Returns the index in `log` of the first record that has not been returned yet: 0 if none was returned, and
 * `log.length` if all were.
 *
 * If several places match (hundreds of identical records across a rotation), the earliest is chosen, so records may be
 * returned twice but are never lost. A new log is mistaken for an older copy while all its records equal the first
 * records of the previous log. This does not happen if the records have timestamps.
 */
export function findPosition(log: HashedLog, position: LogPosition): number {
  const { length, head, tail } = position;
  if (tail.length === 0) return 0;
  // Usually the log has not been rotated: it has only grown, or it is an older copy.
  const headFits = head.slice(0, log.length).every((hash, index) => log.hashAt(index) === hash);
  if (headFits && fits(length)) return Math.min(length, log.length);

  // The log was rotated. Try every alignment of the tail with the log, and choose the match with the longest overlap.
  let best = { end: 0, overlap: 0 };
  for (let end = 1; end < log.length + tail.length; end++) {
    const overlap = Math.min(end, log.length) - Math.max(0, end - tail.length);
    if (overlap > best.overlap && fits(end)) best = { end, overlap };
  }
  return Math.min(best.end, log.length);

  /** Whether the tail, ending before index `end`, agrees with every record that it covers. */
  function fits(end: number): boolean {
    const start = end - tail.length;
    for (let index = Math.min(end, log.length) - 1; index >= Math.max(0, start); index--) {
      if (log.hashAt(index) !== tail[index - start]) return false;
    }
    return true;
  }
}

/** Returns the position after the last record of `log`, given that the records from index `from` are being returned. */
export function positionAfter(log: HashedLog, from: number, before: LogPosition): LogPosition {
  const fresh = log.hashes(Math.max(from, log.length - tailMax), log.length);
  return {
    total: before.total + log.length - from,
    length: log.length,
    head: log.hashes(0, Math.min(headMax, log.length)),
    tail: [...before.tail, ...fresh].slice(-tailMax),
  };
}

export function encodePosition({ total, length, head, tail }: LogPosition): Uint8Array {
  const writer = new ByteWriter(32 + 8 * (head.length + tail.length)).u8(formatVersion).varint(total).varint(length);
  for (const hashes of [head, tail]) {
    writer.varint(hashes.length);
    for (const hash of hashes) writer.u32(Math.floor(hash / 2 ** 21)).u32(hash % 2 ** 21);
  }
  return writer.finish();
}

/** Decodes a stored position. Throws a DecodeError if the bytes did not come from {@link encodePosition}. */
export function decodePosition(bytes: Uint8Array): LogPosition {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== formatVersion)
    throw new DecodeError(`the stored log position has format ${version}, expected ${formatVersion}`);
  const total = reader.varint();
  const length = reader.varint();
  const hashes = (): number[] => Array.from({ length: reader.count(8) }, () => reader.u32() * 2 ** 21 + reader.u32());
  const position = { total, length, head: hashes(), tail: hashes() };
  reader.end();
  return position;
}
