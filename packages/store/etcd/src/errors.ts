import { isRuleRefusal } from '@skerry/delivery-records';
import { errorEntry, type Answer, type ErrorCode, type Outcome } from '@skerry/api';

/** The gRPC status codes in use, each with the HTTP status that the JSON gateway gives it. */
const statuses = {
  UNKNOWN: { grpc: 2, http: 500 },
  INVALID_ARGUMENT: { grpc: 3, http: 400 },
  DEADLINE_EXCEEDED: { grpc: 4, http: 504 },
  NOT_FOUND: { grpc: 5, http: 404 },
  PERMISSION_DENIED: { grpc: 7, http: 403 },
  RESOURCE_EXHAUSTED: { grpc: 8, http: 429 },
  FAILED_PRECONDITION: { grpc: 9, http: 400 },
  OUT_OF_RANGE: { grpc: 11, http: 400 },
  UNIMPLEMENTED: { grpc: 12, http: 501 },
  INTERNAL: { grpc: 13, http: 500 },
  UNAVAILABLE: { grpc: 14, http: 503 },
  UNAUTHENTICATED: { grpc: 16, http: 401 },
} as const;

export type StatusName = keyof typeof statuses;

/** The failure of a call, as its client receives it. */
export class EtcdError extends Error {
  override readonly name = 'EtcdError';
  readonly status: StatusName;
  /** The cause in Skerry's terms, if the message is one of etcd's. Clients compare messages, so it travels in a header. */
  readonly detail: string;

  constructor(status: StatusName, message: string, detail = '') {
    super(message);
    this.status = status;
    this.detail = detail;
  }

  get code(): number {
    return statuses[this.status].grpc;
  }

  get httpStatus(): number {
    return statuses[this.status].http;
  }
}

/** The errors that clients recognize by their code and text. */
const knownErrors = {
  emptyKey: ['INVALID_ARGUMENT', 'key is not provided'],
  keyNotFound: ['INVALID_ARGUMENT', 'key not found'],
  valueProvided: ['INVALID_ARGUMENT', 'value is provided'],
  leaseProvided: ['INVALID_ARGUMENT', 'lease is provided'],
  tooManyOperations: ['INVALID_ARGUMENT', 'too many operations in txn request'],
  duplicateKey: ['INVALID_ARGUMENT', 'duplicate key given in txn request'],
  invalidSort: ['INVALID_ARGUMENT', 'invalid sort option'],
  requestTooLarge: ['INVALID_ARGUMENT', 'request is too large'],
  compacted: ['OUT_OF_RANGE', 'mvcc: required revision has been compacted'],
  futureRevision: ['OUT_OF_RANGE', 'mvcc: required revision is a future revision'],
  noSpace: ['RESOURCE_EXHAUSTED', 'mvcc: database space exceeded'],
  tooManyRequests: ['RESOURCE_EXHAUSTED', 'too many requests'],
  leaseNotFound: ['NOT_FOUND', 'requested lease not found'],
  leaseExists: ['FAILED_PRECONDITION', 'lease already exists'],
  ttlTooLarge: ['OUT_OF_RANGE', 'too large lease TTL'],
  noToken: ['INVALID_ARGUMENT', 'user name is empty'],
  invalidToken: ['UNAUTHENTICATED', 'invalid auth token'],
  authenticationFailed: ['INVALID_ARGUMENT', 'authentication failed, invalid user ID or password'],
  authenticationOff: ['FAILED_PRECONDITION', 'authentication is not enabled'],
  permissionDenied: ['PERMISSION_DENIED', 'permission denied'],
  noLeader: ['UNAVAILABLE', 'no leader'],
  timeout: ['UNAVAILABLE', 'request timed out'],
  stopped: ['UNAVAILABLE', 'server stopped'],
} as const;

type KnownError = keyof typeof knownErrors;

export function knownError(name: KnownError, detail = ''): EtcdError {
  const [status, text] = knownErrors[name];
  return new EtcdError(status, `etcdserver: ${text}`, detail);
}

/** An error for which etcd has no counterpart. */
export function refusal(status: StatusName, reason: string): EtcdError {
  return new EtcdError(status, `skerry: ${reason}`);
}

const counterparts: { readonly [Code in ErrorCode]?: KnownError } = {
  KEY_EMPTY: 'emptyKey',
  VALUE_TOO_LARGE: 'requestTooLarge',
  HISTORY_TRIMMED: 'compacted',
  REVISION_UNKNOWN: 'futureRevision',
  STORAGE_FULL: 'noSpace',
  OVERLOADED: 'tooManyRequests',
  RATE_LIMITED: 'tooManyRequests',
  LEASE_NOT_FOUND: 'leaseNotFound',
  LEASE_EXISTS: 'leaseExists',
  FORBIDDEN: 'permissionDenied',
  NO_LEADER: 'noLeader',
  STOPPING: 'stopped',
};

/** Translates an error of the node. */
export function errorOf({ code, detail }: Extract<Answer, { kind: 'error' }>, hasToken: boolean): EtcdError {
  const known = code === 'UNAUTHENTICATED' ? (hasToken ? 'invalidToken' : 'noToken') : counterparts[code];
  if (known !== undefined) return knownError(known, detail);
  const { definite, retry, httpStatus, text } = errorEntry(code);
  // A client must not conclude that a write failed when it may have been applied.
  if (!definite) return knownError('timeout', detail);
  const reason = detail === '' ? text : detail;
  // A node enables history when it starts with a front end, so that error passes.
  if (retry !== 'no' || code === 'HISTORY_DISABLED') return refusal('UNAVAILABLE', reason);
  if (isRuleRefusal(code)) return refusal('PERMISSION_DENIED', `${code}: ${reason}`);
  if (code === 'LIMIT_EXCEEDED') return refusal('RESOURCE_EXHAUSTED', reason);
  const isInvalid = httpStatus === 400 || httpStatus === 413 || code === 'SCHEMA_VIOLATION';
  return refusal(isInvalid ? 'INVALID_ARGUMENT' : 'FAILED_PRECONDITION', reason);
}

/** Throws if an operation timed out. */
export function checkOutcome(outcome: Outcome): void {
  if (outcome === 'notApplied') throw knownError('noLeader');
  if (outcome === 'undecided') throw knownError('timeout');
}
