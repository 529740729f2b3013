import { isRuleRefusal } from '@skerry/delivery-records';
import { errorEntry, type ErrorCode } from '@skerry/api';

/** An error response. Consul sends the message as plain text, and clients match on its beginning. */
export class ConsulError extends Error {
  override readonly name = 'ConsulError';
  readonly status: number;
  readonly headers: Readonly<Record<string, string | number>>;

  constructor(status: number, message: string, headers: ConsulError['headers'] = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}

/** Clients retry after status 500, which Consul uses for every failure of its servers. */
export function noLeader(detail?: string): ConsulError {
  return new ConsulError(500, detail === undefined ? 'No cluster leader' : `No cluster leader: ${detail}`);
}

export function undecided(): ConsulError {
  return new ConsulError(500, 'leadership lost while committing log: the write may or may not take effect');
}

export function unsupported(feature: string): ConsulError {
  return new ConsulError(501, `Skerry does not support ${feature}. It serves Consul's KV, session and txn endpoints.`);
}

/** Translates an error of the node. */
export function errorOf({ code, detail }: { readonly code: ErrorCode; readonly detail: string }): ConsulError {
  if (code === 'UNAUTHENTICATED')
    return new ConsulError(403, `ACL not found: ${detail}. Consul tools take the token in CONSUL_HTTP_TOKEN`);
  if (code === 'FORBIDDEN') return new ConsulError(403, `Permission denied: ${detail}`);
  if (isRuleRefusal(code)) return new ConsulError(403, `Permission denied: ${code}: ${detail}`);
  if (code === 'WRONG_LOCK_REGION') return new ConsulError(403, detail);
  if (code === 'NO_LEADER') return noLeader(detail);
  const { httpStatus, text } = errorEntry(code);
  const message = detail === '' ? text : `${text} Cause: ${detail}`;
  if (httpStatus === 413) return new ConsulError(413, message);
  if (httpStatus === 429) return new ConsulError(429, message, { 'Retry-After': 1 });
  // A client takes 404 for a missing key, and 409 for a transaction that was rolled back.
  return new ConsulError(httpStatus < 500 && code !== 'HISTORY_DISABLED' ? 400 : 500, message);
}
