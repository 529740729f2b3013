import { isWellFormed, utf8Length } from '@skerry/base';
import { type ErrorDetails, type ReplicaErrorCode, boundBytesMax } from '@skerry/api';
import type { NodeLimits } from './core-api.ts';

/** The error with which validation rejects a request. */
export interface Refusal {
  readonly code: ReplicaErrorCode;
  readonly detail: string;
  readonly details?: ErrorDetails;
}

export function badRequest(detail: string | null): Refusal | null {
  return detail === null ? null : { code: 'BAD_REQUEST', detail };
}

export function refusalOfKey(key: string, limits: NodeLimits): Refusal | null {
  if (key.length === 0) return { code: 'KEY_EMPTY', detail: 'a key must have at least 1 byte' };
  const bytes = key.length * 3 <= limits.keyBytesMax ? key.length : utf8Length(key);
  if (bytes > limits.keyBytesMax)
    return { code: 'KEY_TOO_LONG', ...sizeExceeded(`the key has ${bytes} bytes`, 'keyBytesMax', limits) };
  return isWellFormed(key) ? null : { code: 'KEY_NOT_UTF8', detail: 'the key contains a lone surrogate' };
}

export function refusalOfValue(value: Uint8Array | null, limits: NodeLimits): Refusal | null {
  if (value === null || value.length <= limits.valueBytesMax) return null;
  return { code: 'VALUE_TOO_LARGE', ...sizeExceeded(`the value has ${value.length} bytes`, 'valueBytesMax', limits) };
}

function sizeExceeded(what: string, limit: 'keyBytesMax' | 'valueBytesMax', limits: NodeLimits): Omit<Refusal, 'code'> {
  const details = { bytesMax: limits[limit], setting: `limits.${limit}` };
  return { detail: limitExceededMessage(what, limit, limits), details };
}

/** Formats the message for an exceeded limit: the actual value, the limit, and the node setting that raises it. */
export function limitExceededMessage<Limit extends keyof NodeLimits>(
  what: string,
  limit: Limit,
  limits: Pick<NodeLimits, Limit>,
): string {
  return `${what}, the limit is ${limits[limit]}; to allow more, raise limits.${limit} on the nodes`;
}

/** `count` includes the conditions and the steps of both branches. */
export function refusalOfTxnSize(count: number, limits: Pick<NodeLimits, 'txnOperationsMax'>): Refusal | null {
  if (count <= limits.txnOperationsMax) return null;
  const detail = limitExceededMessage(`the transaction has ${count} operations`, 'txnOperationsMax', limits);
  return { code: 'TXN_TOO_LARGE', detail };
}

export function refusalOfLease(lease: string | null | undefined): Refusal | null {
  if (lease === undefined || lease === null || /^[A-Za-z0-9._-]{1,64}$/.test(lease)) return null;
  return { code: 'BAD_REQUEST', detail: 'a lease ID must be 1 to 64 characters from A-Z a-z 0-9 . _ -' };
}

export const writeWithoutId: Refusal = {
  code: 'BAD_REQUEST',
  detail: 'a write must include a client ID and a sequence number',
};

/** Validates a prefix, or the start or end of an interval. Returns null if it is valid. */
export function refusalOfBound(bound: string): Refusal | null {
  if (!isWellFormed(bound))
    return { code: 'KEY_NOT_UTF8', detail: 'a bound of the interval contains a lone surrogate' };
  const bytes = utf8Length(bound);
  if (bytes <= boundBytesMax) return null;
  return {
    code: 'KEY_TOO_LONG',
    detail: `a bound of the interval has ${bytes} bytes, the limit is ${boundBytesMax}`,
    details: { bytesMax: boundBytesMax },
  };
}
