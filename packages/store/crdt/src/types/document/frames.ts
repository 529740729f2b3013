/* Reads the headers of Automerge's binary format, without Automerge. */
import { ByteReader, DecodeError, toHex } from '@skerry/base';
import { inflateStart } from './inflate.ts';

export interface Frame {
  readonly type: number;
  /** The frame with its header. */
  readonly bytes: Uint8Array;
  readonly contents: Uint8Array;
}

export const savedDocumentType = 0;
const plainChangeType = 1;
const compressedChangeType = 2;
const magic = 0x85_6f_4a_83;
const hashBytes = 32;
/** Hashes and random actors do not compress, so a header without a message exceeds its compressed change by at most this. */
const headerSlackBytes = 256;
/** A message can be a thousand times as long as its compressed form, so the headers that are read together share this limit. */
const longHeadersBytesMax = 1_024 * 1_024;
const actionColumn = 0x42;
/** The contents of the action column for a single operation that creates a map, a list or a text. */
const containerActions: ReadonlySet<string> = new Set(['7f00', '7f02', '7f04']);

/**
 * Splits `bytes` into Automerge chunks: magic (4 bytes), checksum (4), type (1), length (LEB128), contents. Throws if
 * the last chunk is truncated, as after a crash, because Automerge would silently ignore it.
 */
export function framesOf(bytes: Uint8Array): Frame[] {
  const frames: Frame[] = [];
  const r = new ByteReader(bytes);
  do {
    const start = r.offset;
    if (checksumOfHash(r.raw(8)) !== magic) throw new DecodeError('the bytes are not in the format of Automerge');
    const type = r.u8();
    const contents = r.bytes();
    frames.push({ type, contents, bytes: bytes.subarray(start, r.offset) });
  } while (r.remaining > 0);
  return frames;
}

export function isChange({ type }: Frame): boolean {
  return type === plainChangeType || type === compressedChangeType;
}

/** The checksum of a change is the start of its hash, even if the change is compressed. */
export function checksumOf({ bytes }: Frame): number {
  return checksumOfHash(bytes.subarray(4, 8));
}

/** `hash` is in bytes, or in hex. */
export function checksumOfHash(hash: Uint8Array | string): number {
  if (typeof hash === 'string') return Number.parseInt(hash.slice(0, 8), 16);
  return hash.subarray(0, 4).reduce((sum, byte) => sum * 256 + byte, 0);
}

/** The hashes of the changes that a change depends on. */
export function dependenciesOf(change: Frame): Uint8Array[] {
  const count = readerOf(change, 8).varint();
  return readHashes(readerOf(change, Math.min(8 + count * hashBytes, change.contents.length + headerSlackBytes)));
}

/** The rest of a change's header. */
export interface ChangeOrigin {
  /** In hex, as are `earlierActors`. */
  readonly actor: string;
  /** The actors that must have written before: those whose operations it refers to, and its own unless this is its first change. */
  readonly earlierActors: readonly string[];
  /** True for a change like those of `DeterministicContainers`, which do not depend on the latest changes. */
  readonly isContainer: boolean;
}

/** The replicated state depends on how much of a compressed header is read. */
export interface HeaderRules {
  /** Before cluster version 0.8, a header that is much longer than its compressed change counts as malformed. */
  readonly isBefore08?: boolean;
}

/** The origins of the changes among `frames`. */
export function originsOf(frames: readonly Frame[], { isBefore08 = false }: HeaderRules): ChangeOrigin[] {
  const changes = frames.filter(isChange);
  const compressedCount = changes.filter(({ type }) => type === compressedChangeType).length;
  const extraBytes = isBefore08 ? 0 : Math.ceil(longHeadersBytesMax / Math.max(1, compressedCount));
  return changes.map((change) => originOf(change, extraBytes));
}

/** `extraBytes` limits the decompression for a long header. The actors that follow an even longer message stay unknown. */
export function originOf(change: Frame, extraBytes: number = longHeadersBytesMax): ChangeOrigin {
  const bytesMax = change.contents.length + headerSlackBytes + extraBytes;
  const r = readerOf(change, bytesMax);
  const isCutShort = extraBytes > 0 && r.remaining === bytesMax;
  readHashes(r);
  const actor = toHex(r.bytes());
  const isFirst = r.varint() === 1;
  const readRest = (): ChangeOrigin => readOrigin(r, actor, isFirst);
  if (!isCutShort) return readRest();
  return unlessMalformed({ actor, earlierActors: isFirst ? [] : [actor], isContainer: false }, readRest);
}

/** Reads the part of a header that follows the sequence number. */
function readOrigin(r: ByteReader, actor: string, isFirst: boolean): ChangeOrigin {
  // The number of the first operation, the time, which may be negative, and the message.
  r.varint();
  while (r.u8() >= 0x80);
  r.bytes();
  const others = readActors(r);
  const columns = Array.from({ length: r.count(2) }, () => ({ id: r.varint(), length: r.varint() }));
  const at = columns.findIndex(({ id }) => id === actionColumn);
  const start = columns.slice(0, at).reduce((sum, { length }) => sum + length, 0);
  const isSingle = isFirst && columns[at]?.length === 2 && start + 2 <= r.remaining;
  const isContainer = isSingle && containerActions.has(toHex(r.skip(start).raw(2)));
  return { actor, earlierActors: isFirst ? others : [actor, ...others], isContainer };
}

/** A saved document lists all of its actors, but only the hashes of its latest changes. */
export function savedHeaderOf({ contents }: Frame): { readonly actors: string[]; readonly heads: Uint8Array[] } {
  const r = new ByteReader(contents);
  return { actors: readActors(r), heads: readHashes(r) };
}

function readerOf({ type, contents }: Frame, bytesMax: number): ByteReader {
  if (type === plainChangeType) return new ByteReader(contents);
  return new ByteReader(inflateStart(contents, bytesMax));
}

function readHashes(r: ByteReader): Uint8Array[] {
  return Array.from({ length: r.count(hashBytes) }, () => r.raw(hashBytes));
}

function readActors(r: ByteReader): string[] {
  return Array.from({ length: r.count() }, () => toHex(r.bytes()));
}

/** Automerge chunks are length-prefixed, so their concatenation is valid Automerge data. */
export function concatChunks(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

/** Replicas store chunks without validating them. */
export function unlessMalformed<T>(fallback: T, decide: () => T): T {
  try {
    return decide();
  } catch (error) {
    if (error instanceof DecodeError) return fallback;
    throw error;
  }
}
