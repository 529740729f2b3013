import { Buffer } from 'node:buffer';
import { StorageCorruptError } from '@skerry/replica';
import { crc32 } from '../record.ts';

/**
 * The on-disk format of a journal file. Records follow each other, each starting on a page boundary, and the rest of
 * the file is zeros. Each record's header contains its journal, file and offset, so a misplaced record is invalid.
 *
 * | bytes | content |
 * | --- | --- |
 * | 0 to 3 | {@link magic} |
 * | 4 to 7 | journal ID, chosen at random when the journal is created |
 * | 8 to 13 | file number |
 * | 14 to 19 | offset of the record in the file |
 * | 20 to 25 | number of batches in the file, up to and including this record |
 * | 26 | kind: file header (the first page), batch, or end of file |
 * | 28 to 31 | payload length; in a file header, the size of the rest of the file |
 * | 32 to 35 | CRC-32 of the payload |
 * | 36 to 39 | CRC-32 of bytes 0 to 35 |
 */
export const pageBytes = 4_096;
/** The unit that a disk writes atomically, even in a power failure. */
export const sectorBytes = 512;
const headBytes = 40;
const magic = 0x534b_4a32;
const kinds = ['file', 'batch', 'end'] as const;

export interface FileName {
  readonly journal: number;
  readonly file: number;
}

interface Head {
  readonly kind: (typeof kinds)[number];
  readonly at: number;
  readonly count: number;
  readonly length: number;
  readonly checksum: number;
}

export interface FoundFile {
  /** The payloads of the file's batches, as views of its content. */
  readonly batches: readonly Buffer[];
  /** The start offset of the last record. `end` is the offset just after that record. */
  readonly last: number;
  readonly end: number;
  /** True if the file is complete, and the journal continues in the next file. */
  readonly isClosed: boolean;
}

export const fileNamePrefix = 'journal-';

export function fileNameOf(file: number): string {
  return `${fileNamePrefix}${file}`;
}

/**
 * Returns the size of a record on disk. It is rounded up to whole pages, so that writing the next record never touches
 * a page of an acknowledged one.
 */
export function recordBytes(payloadBytes: number): number {
  return Math.ceil((headBytes + payloadBytes) / pageBytes) * pageBytes;
}

/** Encodes the header page of a file of size `bytes`. */
export function encodeFilePage(name: FileName, bytes: number): Buffer {
  const page = Buffer.alloc(pageBytes, 0xff);
  encodeHead(name, { kind: 'file', at: 0, count: 0, length: bytes - pageBytes, checksum: 0 }).copy(page);
  return page;
}

/** Encodes a batch record or an end record, as buffers to be written consecutively. */
export function encodeRecord(
  name: FileName,
  place: Pick<Head, 'kind' | 'at' | 'count'>,
  payload: readonly Uint8Array[],
): readonly Uint8Array[] {
  let length = 0;
  let checksum = 0;
  for (const piece of payload) {
    length += piece.length;
    checksum = crc32(piece, checksum);
  }
  const head = encodeHead(name, { length, checksum, ...place });
  return [head, ...payload, ones.subarray(0, recordBytes(length) - headBytes - length)];
}

/**
 * Records are padded with ones. A zeroed sector then reveals a torn write, unless a value itself contains such a
 * sector.
 */
const ones = new Uint8Array(pageBytes).fill(0xff);
const zeros = new Uint8Array(pageBytes);

function encodeHead({ journal, file }: FileName, { kind, at, count, length, checksum }: Head): Buffer {
  const head = Buffer.alloc(headBytes);
  head.writeUInt32LE(magic, 0);
  head.writeUInt32LE(journal, 4);
  head.writeUIntLE(file, 8, 6);
  head.writeUIntLE(at, 14, 6);
  head.writeUIntLE(count, 20, 6);
  head.writeUInt8(kinds.indexOf(kind), 26);
  head.writeUInt32LE(length, 28);
  head.writeUInt32LE(checksum, 32);
  head.writeUInt32LE(crc32(head.subarray(0, headBytes - 4)), headBytes - 4);
  return head;
}

/** Returns null if no valid record header of this file starts at `at`. */
function readHead(content: Buffer, at: number, { journal, file }: FileName): Head | null {
  const head = content.subarray(at, at + headBytes);
  if (head.length < headBytes || head.readUInt32LE(0) !== magic) return null;
  if (crc32(head.subarray(0, headBytes - 4)) !== head.readUInt32LE(headBytes - 4)) return null;
  if (head.readUInt32LE(4) !== journal || head.readUIntLE(8, 6) !== file || head.readUIntLE(14, 6) !== at) return null;
  const kind = kinds[head.readUInt8(26)];
  if (kind === undefined) return null;
  return { kind, at, count: head.readUIntLE(20, 6), length: head.readUInt32LE(28), checksum: head.readUInt32LE(32) };
}

/** Parses a whole file. Throws {@link StorageCorruptError} for any damage that a crash cannot explain. */
export function readJournalFile(content: Buffer, name: FileName): FoundFile {
  const first = readHead(content, 0, name);
  if (first?.kind !== 'file' || first.length !== content.length - pageBytes)
    throw damaged(name, 0, 'its header page or its length is invalid');
  const batches: Buffer[] = [];
  let last = 0;
  for (let at = pageBytes; ;) {
    const head = readHead(content, at, name);
    const payload = head === null ? null : content.subarray(at + headBytes, at + headBytes + head.length);
    if (head === null || payload === null || payload.length < head.length || crc32(payload) !== head.checksum) {
      checkOpenEnd(content, at, name);
      return { batches, last, end: at, isClosed: false };
    }
    if (head.kind === 'batch') batches.push(payload);
    if (head.count !== batches.length)
      throw damaged(name, at, `a record declares ${head.count} batches but contains ${batches.length}`);
    last = at;
    at += recordBytes(head.length);
    if (head.kind === 'end') return { batches, last, end: at, isClosed: true };
  }
}

/** Returns the offset at which the file's trailing zero pages begin, but at least `from`. */
export function contentEnd(content: Buffer, from: number): number {
  let end = content.length;
  while (end > from && isZero(content.subarray(end - pageBytes, end))) end -= pageBytes;
  return end;
}

/**
 * Checks that the bytes after the last valid record can be explained by a crash. Records are written one at a time over
 * zeros, and a disk writes whole sectors. A crash therefore leaves either nothing, or one record with some sectors
 * still zero. Anything else means that the disk has lost acknowledged data.
 */
function checkOpenEnd(content: Buffer, at: number, name: FileName): void {
  const end = contentEnd(content, at);
  if (end === at) return;
  const head = readHead(content, at, name);
  if (head === null) {
    if (!isZero(content.subarray(at, at + sectorBytes)))
      throw damaged(name, at, 'a record is corrupt in a way that a crash cannot explain');
    // The torn record's length was lost with its first sector, so check that no later page starts another record.
    for (let next = at + pageBytes; next < end; next += pageBytes)
      if (readHead(content, next, name) !== null) throw damaged(name, at, 'a record is missing before a later record');
    return;
  }
  const recordEnd = at + recordBytes(head.length);
  if (end > recordEnd) throw damaged(name, at, 'a record is corrupt and is followed by a later record');
  for (let sector = at; sector < recordEnd; sector += sectorBytes)
    if (isZero(content.subarray(sector, sector + sectorBytes))) return;
  throw damaged(name, at, 'a record is corrupt in a way that a crash cannot explain');
}

function isZero(bytes: Buffer): boolean {
  return bytes.equals(zeros.subarray(0, bytes.length));
}

function damaged({ file }: FileName, at: number, what: string): StorageCorruptError {
  const name = fileNameOf(file);
  return new StorageCorruptError(`the journal is damaged: ${what}`, `${name}, byte ${at}`);
}
