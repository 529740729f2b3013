import { Buffer } from 'node:buffer';
import type { StorageWrite } from '@skerry/replica';
import { keyLength, writeKey } from '../record.ts';

/**
 * The journal encoding of one submitted batch. Its writes are concatenated. Each consists of the key length (2 bytes),
 * the value length (4 bytes, all ones for a delete), the key and the value. The writes are copied on submit, so the
 * caller may reuse its buffers.
 */
export interface JournalBatch {
  readonly content: Uint8Array;
  readonly bytes: number;
  readonly keys: readonly string[];
  /** Three numbers per key: its length in bytes, the offset of its value, and the value's length (-1 for a delete). */
  readonly places: ArrayLike<number>;
}

const headBytes = 6;
const deleted = 0xffff_ffff;

export function encodeJournalBatch(writes: readonly StorageWrite[]): JournalBatch {
  let bytes = 0;
  for (const { key, value } of writes) bytes += headBytes + keyLength(key) + (value?.length ?? 0);
  const content = Buffer.allocUnsafeSlow(bytes);
  const view = new DataView(content.buffer, content.byteOffset, bytes);
  const keys = writes.map(({ key }) => key);
  const places = new Int32Array(3 * writes.length);
  let at = 0;
  let place = 0;
  for (const { key, value } of writes) {
    const keyBytes = writeKey(content, key, at + headBytes);
    view.setUint16(at, keyBytes, true);
    view.setUint32(at + 2, value?.length ?? deleted, true);
    at += headBytes + keyBytes;
    places[place++] = keyBytes;
    places[place++] = at;
    places[place++] = value?.length ?? -1;
    if (value === null) continue;
    content.set(value, at);
    at += value.length;
  }
  return { content, bytes, keys, places };
}

/** Decodes one or more concatenated batches. The result refers to `content` without copying or modifying it. */
export function decodeJournalBatch(content: Buffer): JournalBatch {
  const keys: string[] = [];
  const places: number[] = [];
  for (let at = 0; at < content.length;) {
    const keyBytes = content.readUInt16LE(at);
    const valueBytes = content.readUInt32LE(at + 2);
    at += headBytes;
    keys.push(content.toString('utf8', at, at + keyBytes));
    at += keyBytes;
    places.push(keyBytes, at, valueBytes === deleted ? -1 : valueBytes);
    if (valueBytes !== deleted) at += valueBytes;
  }
  return { content, bytes: content.length, keys, places };
}

export function* writesOf({ content, keys, places }: JournalBatch): Iterable<StorageWrite> {
  for (let i = 0; i < keys.length; i++) {
    const [at, length] = [places[3 * i + 1] as number, places[3 * i + 2] as number];
    const value = length < 0 ? null : new Uint8Array(content.buffer, content.byteOffset + at, length);
    yield { key: keys[i] as string, value };
  }
}
