import { Buffer } from 'node:buffer';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

/** From about this size, LMDB stores a value on overflow pages and wastes the unused part of the last one. */
const compressedBytesMin = 2_000;
/**
 * Larger payloads are not compressed, because that would block the event loop for more than about 10 ms. This limit is
 * part of the storage format: no record may decompress to more.
 */
export const inflatedBytesMax: number = 2 * 1_024 * 1_024;
/**
 * Every read pays for decompression, so a payload is compressed only if it shrinks to this fraction of its disk space.
 */
const roomShareMax = 7 / 8;
const pageBytes = 4_096;
/** The header of a page and the checksum of a record. */
const overheadBytes = 28;
const lengthBytes = 4;

/**
 * Matches the storage keys of user values (`replica/src/store/keys.ts`), which are the only records to be compressed.
 * Log entries are short-lived, and become large whenever many small writes are batched.
 */
const valueKey = /^s\/[\da-f]+\/\d+\/k\//;

/**
 * Returns the payload's length (32 bits, big-endian) followed by the payload as a Brotli stream (RFC 7932). Returns
 * null if the record is not worth compressing.
 */
export function compress(key: string, payload: Uint8Array): Uint8Array | null {
  if (payload.length < compressedBytesMin || payload.length > inflatedBytesMax || !valueKey.test(key)) return null;
  const stream = brotliCompressSync(payload, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } });
  if (roomOf(lengthBytes + stream.length) > roomShareMax * roomOf(payload.length)) return null;
  const compressed = Buffer.allocUnsafe(lengthBytes + stream.length);
  compressed.writeUInt32BE(payload.length);
  compressed.set(stream, lengthBytes);
  return compressed;
}

/** The inverse of {@link compress}. Returns null if the input is not valid output of that function. */
export function inflate(compressed: Uint8Array): Uint8Array | null {
  try {
    const bytes = new DataView(compressed.buffer, compressed.byteOffset, compressed.length).getUint32(0);
    if (bytes > inflatedBytesMax) return null;
    // With one spare byte, zlib can detect the end of the stream without allocating a second buffer.
    const options = { maxOutputLength: bytes, chunkSize: bytes + 1 };
    const payload = brotliDecompressSync(compressed.subarray(lengthBytes), options);
    // Return a plain Uint8Array, because callers expect slice() to copy, and a Buffer's slice() returns a view.
    return payload.length === bytes ? new Uint8Array(payload.buffer, payload.byteOffset, bytes) : null;
  } catch {
    return null;
  }
}

/** Estimates the disk space that a payload occupies in LMDB. */
function roomOf(bytes: number): number {
  return bytes < compressedBytesMin ? bytes : Math.ceil((bytes + overheadBytes) / pageBytes) * pageBytes;
}
