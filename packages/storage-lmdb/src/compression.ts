import { Buffer } from 'node:buffer';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';

/** From about here LMDB gives a value pages of its own, and what is left of the last one is lost. */
const compressedBytesMin = 2_000;
/** A larger payload would hold up the event loop for more than some 10 ms. Part of the format: nothing is inflated to more. */
export const inflatedBytesMax: number = 2 * 1_024 * 1_024;
/** Every read from the tree pays for inflating: a payload has to shrink to this share of its room. */
const roomShareMax = 7 / 8;
const pageBytes = 4_096;
/** The header of a page and the checksum of a record. */
const overheadBytes = 28;
const lengthBytes = 4;

/**
 * Where the replica keeps the values of keys (`replica/src/store/keys.ts`). Its logs are left alone: they are gone soon, and their
 * entries are large whenever many small values come at once.
 */
const valueKey = /^s\/[\da-f]+\/\d+\/k\//;

/** The length of the payload (32 bits, big-endian), then the payload as a Brotli stream (RFC 7932). Null: that does not pay. */
export function compress(key: string, payload: Uint8Array): Uint8Array | null {
  if (payload.length < compressedBytesMin || payload.length > inflatedBytesMax || !valueKey.test(key)) return null;
  const stream = brotliCompressSync(payload, { params: { [constants.BROTLI_PARAM_QUALITY]: 1 } });
  if (roomOf(lengthBytes + stream.length) > roomShareMax * roomOf(payload.length)) return null;
  const compressed = Buffer.allocUnsafe(lengthBytes + stream.length);
  compressed.writeUInt32BE(payload.length);
  compressed.set(stream, lengthBytes);
  return compressed;
}

/** Inverse of {@link compress}. Null: these bytes were not made by it. */
export function inflate(compressed: Uint8Array): Uint8Array | null {
  try {
    const bytes = new DataView(compressed.buffer, compressed.byteOffset, compressed.length).getUint32(0);
    if (bytes > inflatedBytesMax) return null;
    // With one byte to spare, zlib needs no second buffer to find that there is no more.
    const options = { maxOutputLength: bytes, chunkSize: bytes + 1 };
    const payload = brotliDecompressSync(compressed.subarray(lengthBytes), options);
    // Not the Buffer, whose slice() is a view where a Uint8Array's is a copy.
    return payload.length === bytes ? new Uint8Array(payload.buffer, payload.byteOffset, bytes) : null;
  } catch {
    return null;
  }
}

/** What a payload takes in the tree, about. */
function roomOf(bytes: number): number {
  return bytes < compressedBytesMin ? bytes : Math.ceil((bytes + overheadBytes) / pageBytes) * pageBytes;
}
