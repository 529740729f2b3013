import { crc32 } from '@skerry/base';
import { isTombstone, valueDigest, type Digest, type Value } from '@skerry/crdt';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { encoded, keyValue } from '../../state/encoding/record.ts';
import { userRange } from '../../state/stored.ts';
import { bucketOf } from '../../state/values/digests.ts';
import { bytesToDecode, decodeKeyRecord } from '../../state/values/key-record.ts';
import type { LinkMessage } from '../frames/link-message.ts';

/* The key listings that the two sides of anti-entropy compare. */

/** Limits for one page: keys scanned, bytes decoded during the scan, and keys returned. */
const scanCountMax = 20_000;
const scanBytesMax = 512 * 1_024;
const keyCountMax = 2_000;
const digestBytes = 8;

export type KeysPage = Extract<LinkMessage, { kind: 'keys' }>;

/**
 * The digest under which a page lists a value. A tombstone has a checksum, so that a region fetches it only once, however
 * often anti-entropy starts.
 */
export function listedDigest(key: string, value: Value): Digest {
  if (!isTombstone(value)) return valueDigest(key, value);
  const bytes = encoded(keyValue, value);
  return { high: bytes.length, low: crc32(bytes) };
}

/** Reads a page of about `bytesMax` of the keys after `after`: the keys in these buckets, and the tombstones of all buckets. */
export function readKeys(
  { state }: ReplicaContext,
  { after, buckets, bytesMax }: { after: string; buckets: ReadonlySet<number>; bytesMax: number },
): Pick<KeysPage, 'keys' | 'next'> {
  const found: { key: string; digest: Digest }[] = [];
  let [scanned, scannedBytes, foundBytes] = [0, 0, 0];
  for (const { key: storageKey, value } of state.keyRecords(userRange(state.keys, '', after))) {
    const key = storageKey.slice(state.keys.userFrom.length);
    const record = decodeKeyRecord(value);
    if (buckets.has(bucketOf(key)) || isTombstone(record.value)) {
      found.push({ key, digest: listedDigest(key, record.value) });
      foundBytes += key.length + digestBytes;
    }
    scannedBytes += bytesToDecode(value);
    const isFull = found.length >= keyCountMax || foundBytes >= bytesMax;
    if (isFull || ++scanned >= scanCountMax || scannedBytes >= scanBytesMax) return { keys: found, next: key };
  }
  return { keys: found, next: null };
}

/**
 * The local keys in these buckets after `after`, up to `until` (null for no limit). At the scan limit, the returned
 * `until` is the last key scanned.
 */
export function ownKeys(
  { state }: ReplicaContext,
  { after, until, buckets }: { after: string; until: string | null; buckets: ReadonlySet<number> },
): { readonly keys: readonly string[]; readonly until: string | null } {
  const names = state.keys;
  const from = after === '' ? names.userFrom : `${names.user(after)}\0`;
  const to = until === null ? names.userTo : `${names.user(until)}\0`;
  const keys: string[] = [];
  let scanned = 0;
  for (const { key: name } of state.keyRecords({ from, to })) {
    const key = name.slice(names.userFrom.length);
    if (buckets.has(bucketOf(key))) keys.push(key);
    if (++scanned === scanCountMax) return { keys, until: key };
  }
  return { keys, until };
}
