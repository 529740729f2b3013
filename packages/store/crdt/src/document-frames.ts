/* Reads the headers of Automerge's binary format, without Automerge. */
import { ByteReader, DecodeError, toHex } from '@skerry/base';

export interface Frame {
  readonly type: number;
  /** The frame with its header. */
  readonly bytes: Uint8Array;
  readonly contents: Uint8Array;
}

export const savedDocumentType = 0;
const plainChangeType = 1;
const hashBytes = 32;
const checksumBytes = 4;

/**
 * Splits `bytes` into Automerge chunks: magic (4 bytes), checksum (4), type (1), length (LEB128), contents. Throws if
 * the last chunk is truncated, as after a crash, because Automerge would silently ignore it.
 */
export function framesOf(bytes: Uint8Array): Frame[] {
  const frames: Frame[] = [];
  const r = new ByteReader(bytes);
  do {
    const start = r.offset;
    r.raw(8);
    const type = r.u8();
    const contents = r.bytes();
    frames.push({ type, contents, bytes: bytes.subarray(start, r.offset) });
  } while (r.remaining > 0);
  return frames;
}

/** The checksum of a change is the start of its hash. */
export function checksumOf({ bytes }: Frame): string {
  return toHex(bytes.subarray(4, 4 + checksumBytes));
}

/**
 * True if `changes` certainly depend on a change that neither they nor `chunks` contain. A saved document does not list
 * the hashes of its changes, so it may contain any.
 */
export function lacksDependency(changes: Uint8Array, chunks: readonly Uint8Array[]): boolean {
  try {
    const missing = new Set(framesOf(changes).flatMap(dependenciesOf));
    for (const chunk of [changes, ...chunks]) {
      if (missing.size === 0) break;
      for (const frame of framesOf(chunk)) {
        if (frame.type === savedDocumentType) return false;
        missing.delete(checksumOf(frame));
      }
    }
    return missing.size > 0;
  } catch (error) {
    // Replicas store chunks without validating them.
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

/** The checksums of the changes that an uncompressed change depends on. */
function dependenciesOf({ type, contents }: Frame): string[] {
  if (type !== plainChangeType) return [];
  const r = new ByteReader(contents);
  const checksums: string[] = [];
  for (let left = r.varint(); left > 0; left--) checksums.push(toHex(r.raw(hashBytes).subarray(0, checksumBytes)));
  return checksums;
}
