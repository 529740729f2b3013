import { Buffer } from 'node:buffer';
import * as zlib from 'node:zlib';
import { assert, crc32 as crc32InScript, isWellFormed, utf8Length } from '@skerry/base';
import { StorageCorruptError, storageKeyBytesMax, type StorageWrite } from '@skerry/replica';
import { compress, inflate } from './compression.ts';

/**
 * The format of a record in LMDB. The stored key is one namespace byte followed by the key in UTF-8. The stored value
 * is the payload followed by a big-endian CRC-32 of the stored key and the payload. The checksum thus also detects an
 * intact value under the wrong key. LMDB stores most keys and values contiguously, so the startup check needs only one
 * pass over each.
 *
 * A compressed payload is marked by inverting all bits of its checksum. The marker takes no space, and every record of
 * formats 7 and 8 remains a valid uncompressed record, whatever bytes it starts with.
 *
 * The namespace byte separates the storage's own records, such as the identity, from the core's. It also permits the
 * empty key, which LMDB forbids. A second LMDB database would cost more, because every commit would write its root.
 */
const spaceOwn = 0;
const spaceRecords = 1;
const crcBytes = 4;

/** A stored key that sorts after the keys of all records. */
export const afterRecords: Buffer = Buffer.from([spaceRecords + 1]);

/** `zlib.crc32` exists since Node 20.15 and 22.2, and is about ten times as fast as the JavaScript version. */
const fastestCrc32 = typeof zlib.crc32 === 'function' ? zlib.crc32 : crc32InScript;

export function crc32(bytes: Uint8Array, seed = 0): number {
  // For an empty array without backing memory, zlib ignores the seed and returns 0.
  return bytes.length === 0 ? seed : fastestCrc32(bytes, seed);
}

/**
 * The LMDB encoding of one submitted batch: stored keys and stored values (null for a delete), in the original order.
 */
export interface EncodedBatch {
  readonly keys: readonly Buffer[];
  readonly values: readonly (Buffer | null)[];
  readonly bytes: number;
}

/** The stored form of a key. */
export function encodeKey(key: string): Buffer {
  const stored = Buffer.allocUnsafe(1 + keyLength(key));
  stored[0] = spaceRecords;
  writeKey(stored, key, 1);
  return stored;
}

/** The stored form of a range bound, which may have any length: its bytes beyond the longest key affect no comparison. */
export function encodeBound(bound: string): Buffer {
  if (keyLength(bound) <= storageKeyBytesMax) return encodeKey(bound);
  return Buffer.concat([Buffer.of(spaceRecords), Buffer.from(bound)], 1 + storageKeyBytesMax + 1);
}

export function encodeOwnKey(name: string): Buffer {
  return Buffer.from(`${String.fromCharCode(spaceOwn)}${name}`);
}

export function decodeKey(stored: Uint8Array): string {
  return Buffer.from(stored.buffer, stored.byteOffset, stored.byteLength).toString('utf8', 1);
}

/** A write whose value may be compressed already. */
type RecordWrite = StorageWrite & { readonly isCompressed?: true };

/** Like {@link encodeBatch}, but compresses the values that are worth compressing. */
export function encodeCompressing(batch: readonly StorageWrite[]): EncodedBatch {
  return encodeBatch(
    batch.map((write): RecordWrite => {
      const value = write.value === null ? null : compress(write.key, write.value);
      return value === null ? write : { key: write.key, value, isCompressed: true };
    }),
  );
}

/**
 * Encodes a batch into a single allocation. LMDB keeps that buffer alive until its writer thread has copied the bytes.
 */
export function encodeBatch(batch: readonly RecordWrite[]): EncodedBatch {
  let bytes = 0;
  for (const { key, value } of batch) bytes += 1 + keyLength(key) + (value === null ? 0 : value.length + crcBytes);
  const slab = Buffer.allocUnsafeSlow(bytes);
  const keys: Buffer[] = [];
  const values: (Buffer | null)[] = [];
  let at = 0;
  for (const { key, value, isCompressed } of batch) {
    const keyStart = at;
    slab[at++] = spaceRecords;
    at += writeKey(slab, key, at);
    keys.push(slab.subarray(keyStart, at));
    if (value === null) {
      values.push(null);
      continue;
    }
    const valueStart = at;
    slab.set(value, at);
    at += value.length;
    const crc = crc32(slab.subarray(keyStart, at));
    at = slab.writeUInt32BE(isCompressed === true ? ~crc >>> 0 : crc, at);
    values.push(slab.subarray(valueStart, at));
  }
  return { keys, values, bytes };
}

/** The stored value of one record, for the few that are not written through a batch. */
export function encodeValue(storedKey: Uint8Array, payload: Uint8Array): Buffer {
  const stored = Buffer.allocUnsafe(payload.length + crcBytes);
  stored.set(payload);
  stored.writeUInt32BE(crc32(payload, crc32(storedKey)), payload.length);
  return stored;
}

/**
 * Returns the payload of a stored value, either as a view or decompressed. Throws {@link StorageCorruptError} if the
 * checksum does not match.
 */
export function decodeValue(storedKey: Uint8Array, stored: Uint8Array): Uint8Array {
  return plainValue(storedKey, checkValue(storedKey, stored));
}

export function plainValue(storedKey: Uint8Array, { payload, isCompressed }: CheckedValue): Uint8Array {
  const plain = isCompressed ? inflate(payload) : payload;
  if (plain === null) throw recordDamage(storedKey, 'cannot be decompressed');
  return plain;
}

/** A payload in its stored form, which may be compressed. */
export interface CheckedValue {
  readonly payload: Uint8Array;
  readonly isCompressed: boolean;
  /** The CRC-32 of the stored key. */
  readonly keyHash: number;
}

/**
 * Verifies a stored value without decompressing it. Throws {@link StorageCorruptError} if the checksum does not match.
 */
export function checkValue(storedKey: Uint8Array, stored: Uint8Array): CheckedValue {
  const payloadBytes = stored.length - crcBytes;
  if (payloadBytes >= 0) {
    // Use a plain Uint8Array, because callers expect slice() to copy, and a Buffer's slice() returns a view.
    const payload = new Uint8Array(stored.buffer, stored.byteOffset, payloadBytes);
    const crc = new DataView(stored.buffer, stored.byteOffset + payloadBytes).getUint32(0);
    const keyHash = crc32(storedKey);
    const difference = crc32(payload, keyHash) ^ crc;
    if (difference === 0 || difference === ~0) return { payload, isCompressed: difference !== 0, keyHash };
  }
  throw recordDamage(storedKey, 'does not match its checksum');
}

export function recordDamage(storedKey: Uint8Array, what: string): StorageCorruptError {
  const key = JSON.stringify(decodeKey(storedKey));
  return new StorageCorruptError(`record ${key} ${what}`, `data.mdb, key ${key}`);
}

/** For an ASCII key up to this length, a JavaScript loop is faster than a call into Node's native code. */
const shortKeyLength = 64;

/** Returns the key's length in UTF-8 bytes. */
export function keyLength(key: string): number {
  return key.length <= shortKeyLength ? utf8Length(key) : Buffer.byteLength(key);
}

/** Writes the key as UTF-8, asserts that it is a valid storage key, and returns its length in bytes. */
export function writeKey(target: Buffer, key: string, at: number): number {
  let i = 0;
  if (key.length <= shortKeyLength)
    for (let unit = 0; i < key.length && (unit = key.charCodeAt(i)) < 0x80; i++) target[at + i] = unit;
  const keyBytes = i === key.length ? i : target.write(key, at);
  checkKey(key, keyBytes);
  return keyBytes;
}

function checkKey(key: string, keyBytes: number): void {
  // Fast path for ASCII keys, which have one byte per character. This runs for every record, and building the assertion
  // details below costs more than the checks.
  if (keyBytes === key.length && keyBytes <= storageKeyBytesMax) return;
  assert(keyBytes <= storageKeyBytesMax, 'storage key is too long', { keyBytes, storageKeyBytesMax });
  assert(isWellFormed(key), 'storage key has a lone surrogate', { key: JSON.stringify(key) });
}
