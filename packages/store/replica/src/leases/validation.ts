import { isWellFormed, utf8Length } from '@skerry/base';
import {
  foreverMs,
  leaseTtlMsMax,
  lockDelayMsMax,
  noKey,
  sessionDescriptionBytesMax,
  type LeaseGrantOperation,
  type LeasesOperation,
} from '@skerry/api';

export function grantProblem({ ttlMs, key, session }: LeaseGrantOperation): string | null {
  const isForever = session !== undefined && ttlMs === foreverMs;
  if (!isForever && !isBetween(ttlMs, 1, leaseTtlMsMax)) return 'ttlMs must be between 1 ms and one year';
  if (session === undefined) return null;
  const { lockDelayMs, description } = session;
  if (key !== noKey) return 'a session must be granted with an empty key';
  if (!isBetween(lockDelayMs, 0, lockDelayMsMax)) return `lockDelayMs must be between 0 and ${lockDelayMsMax}`;
  if (!isWellFormed(description)) return "the session's description contains a lone surrogate";
  const bytes = utf8Length(description);
  if (bytes <= sessionDescriptionBytesMax) return null;
  return `the session's description has ${bytes} bytes, the limit is ${sessionDescriptionBytesMax}`;
}

export function leasesProblem(
  { name, prefix, after, limit, waitAbove = 0 }: LeasesOperation,
  { listLimitMax, keyBytesMax }: { readonly listLimitMax: number; readonly keyBytesMax: number },
): string | null {
  if (!/^[A-Za-z0-9._-]{0,64}$/.test(name) || (name === '' && !prefix))
    return 'a lease ID must be 1 to 64 characters from A-Z a-z 0-9 . _ -';
  if (!isWellFormed(after) || utf8Length(after) > keyBytesMax) return 'after must be the next of an earlier response';
  if (!isBetween(limit, 0, listLimitMax)) return `limit must be between 0 and ${listLimitMax}`;
  return isBetween(waitAbove, 0, Number.MAX_SAFE_INTEGER) ? null : 'waitAbove must be a non-negative integer';
}

function isBetween(value: number, min: number, max: number): boolean {
  return Number.isSafeInteger(value) && value >= min && value <= max;
}
