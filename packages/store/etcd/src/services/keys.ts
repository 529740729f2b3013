import { isUtf8 } from 'node:buffer';
import { intervalOfBytes, leaseNumber, type KeyInterval, type KeyState } from '@skerry/api';
import { refusal } from '../errors.ts';
import type { KeyValue } from '../generated/rpc.ts';

/** An interval without keys. */
export const noKeys: KeyInterval = { key: '\0', end: '\0' };

/** The key with these bytes. Throws if Skerry cannot store it. The node checks its length. */
export function keyOf(bytes: Buffer): string {
  const key = bytes.toString();
  // Decoding replaces invalid bytes with U+FFFD, so only such a key needs the slower check.
  if (key.includes('\uFFFD') && !isUtf8(bytes)) throw invalidKey(bytes, 'is not valid UTF-8');
  if (key.includes('\0')) throw invalidKey(bytes, 'contains U+0000');
  return key;
}

function invalidKey(bytes: Buffer, problem: string): Error {
  const shown = JSON.stringify(bytes.toString('utf8', 0, 64));
  return refusal('INVALID_ARGUMENT', `the key ${shown} ${problem}; keys must be UTF-8 text without U+0000`);
}

/** The keys that a request names. An empty `rangeEnd` means one key, and a zero byte means no upper bound. */
export function intervalOf({ key, rangeEnd }: { readonly key: Buffer; readonly rangeEnd: Buffer }): KeyInterval {
  if (rangeEnd.length === 0) return { key: keyOf(key) };
  return intervalOfBytes(key, isUnbounded(rangeEnd) ? null : rangeEnd);
}

export function isUnbounded(rangeEnd: Buffer): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

export const leasePrefix = 'etcd.';

export function leaseName(id: bigint): string {
  return leasePrefix + BigInt.asUintN(64, id).toString(16);
}

/** No revision or count reaches 2^53, so a larger number compares like the largest exact one. */
export function clamp(number: number): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(number, Number.MAX_SAFE_INTEGER));
}

export function keyValueOf(state: KeyState): KeyValue {
  return {
    key: state.key,
    createRevision: state.createRevision,
    modRevision: state.modRevision,
    version: state.changeCount,
    value: state.value ?? undefined,
    lease: state.lease === undefined ? undefined : leaseNumber(state.lease),
  };
}
