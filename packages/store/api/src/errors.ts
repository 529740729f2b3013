/** Whether and where the caller can retry. `later` means after a backoff, on any node. */
export type RetryAdvice = 'no' | 'sameNode' | 'otherNode' | 'later';

export interface ErrorEntry {
  /** A short description for people. The error's `detail` names the specific cause. */
  readonly text: string;
  readonly httpStatus: number;
  /**
   * True if the failed attempt has had no effect and never will. This says nothing about earlier attempts of the same
   * call, and an error that carries a ticket is always indefinite. When in doubt, use false.
   */
  readonly definite: boolean;
  readonly retry: RetryAdvice;
}

/** The errors that a node returns. */
const replicaErrors = {
  BAD_REQUEST: { text: 'The request is invalid.', httpStatus: 400, definite: true, retry: 'no' },
  KEY_EMPTY: { text: 'The key must not be empty.', httpStatus: 400, definite: true, retry: 'no' },
  KEY_TOO_LONG: { text: 'The key exceeds the size limit.', httpStatus: 400, definite: true, retry: 'no' },
  KEY_NOT_UTF8: { text: 'The key is not valid Unicode text.', httpStatus: 400, definite: true, retry: 'no' },
  VALUE_TOO_LARGE: {
    text: 'The value exceeds the size limit.',
    httpStatus: 413,
    definite: true,
    retry: 'no',
  },
  TXN_TOO_LARGE: {
    text: 'The transaction exceeds the limit on operations or bytes. Split it.',
    httpStatus: 413,
    definite: true,
    retry: 'no',
  },
  CROSS_PARTITION: {
    text: 'This transaction cannot span several partitions.',
    httpStatus: 400,
    definite: true,
    retry: 'no',
  },
  WRONG_TYPE: { text: 'The key holds a value of a different type.', httpStatus: 409, definite: true, retry: 'no' },
  LIMIT_EXCEEDED: {
    text: 'The request exceeds a limit on concurrent values, elements, document size or history, or watches per client.',
    httpStatus: 413,
    definite: true,
    retry: 'no',
  },
  REGION_UNKNOWN: { text: 'The region is unknown.', httpStatus: 404, definite: true, retry: 'no' },
  LEASE_NOT_FOUND: {
    text: 'The lease has expired, was revoked or was never granted.',
    httpStatus: 404,
    definite: true,
    retry: 'no',
  },
  LEASE_EXISTS: { text: 'A lease with this ID already exists.', httpStatus: 409, definite: true, retry: 'no' },
  WRONG_LOCK_REGION: {
    text: 'Only the lock region of a key accepts its etcd and Consul writes with a condition, lease or session, and changes of its rule.',
    httpStatus: 409,
    definite: true,
    retry: 'no',
  },
  PREFIX_LEASED: {
    text: 'The lock region of a prefix cannot change while a key under it has a lease or session.',
    httpStatus: 409,
    definite: true,
    retry: 'no',
  },
  IDEMPOTENCY_KEY_REUSED: {
    text: 'The idempotency key was already used for a different request, which may have been applied.',
    httpStatus: 422,
    definite: true,
    retry: 'no',
  },
  SESSION_EXPIRED: {
    text: 'The client session has expired. This attempt was not applied, but an earlier attempt may have been.',
    httpStatus: 409,
    definite: true,
    retry: 'no',
  },
  SEQUENCE_ANSWERED: {
    text: 'The result of this write was discarded after the client acknowledged it.',
    httpStatus: 409,
    definite: false,
    retry: 'no',
  },
  OUTCOME_UNKNOWN: {
    text: 'The global write is older than the outcomes that the cluster keeps. An earlier attempt may have been applied.',
    httpStatus: 409,
    definite: false,
    retry: 'no',
  },
  SCOPE_REQUIRED: {
    text: 'This condition cannot have one winner in a cluster of several regions, so it needs an explicit scope.',
    httpStatus: 400,
    definite: true,
    retry: 'no',
  },
  NO_MAJORITY: {
    text: 'The call depends on a majority of the voting regions, which this region cannot reach.',
    httpStatus: 503,
    definite: true,
    retry: 'later',
  },
  DEADLINE_PASSED: {
    text: 'The deadline of the value had passed when the global write was evaluated.',
    httpStatus: 409,
    definite: true,
    retry: 'no',
  },
  OUTCOMES_FULL: {
    text: 'The stored outcomes of global writes, or of writes with an idempotency key, have reached their limit.',
    httpStatus: 507,
    definite: true,
    retry: 'no',
  },
  RECEIPT_UNKNOWN: {
    text: 'The receipt has expired or belongs to another region.',
    httpStatus: 404,
    definite: true,
    retry: 'no',
  },
  TICKET_UNKNOWN: {
    text: 'The ticket has expired or belongs to another region.',
    httpStatus: 404,
    definite: true,
    retry: 'no',
  },
  CURSOR_INVALID: { text: 'The cursor was not issued by this region.', httpStatus: 400, definite: true, retry: 'no' },
  HISTORY_DISABLED: { text: 'The region does not record history.', httpStatus: 409, definite: true, retry: 'no' },
  HISTORY_TRIMMED: {
    text: 'The requested value is older than the history that is kept, or was purged.',
    httpStatus: 410,
    definite: true,
    retry: 'no',
  },
  REVISION_UNKNOWN: { text: 'The region has no such revision.', httpStatus: 400, definite: true, retry: 'no' },
  OVERLOADED: {
    text: 'Too many requests are in progress. Retry later.',
    httpStatus: 503,
    definite: true,
    retry: 'later',
  },
  PENDING_FULL: {
    text: 'The node has reached its limit of pending writes. Try another node.',
    httpStatus: 507,
    definite: true,
    retry: 'otherNode',
  },
  STORAGE_FULL: {
    text: 'The disk is full. Reads still work, and so do deletes while its reserve lasts. Writes resume when space is freed.',
    httpStatus: 507,
    definite: true,
    retry: 'later',
  },
  MEMBER_UNKNOWN: { text: 'The node is not a member of the region.', httpStatus: 404, definite: true, retry: 'no' },
  MEMBER_EXISTS: { text: 'The node is already a member of the region.', httpStatus: 409, definite: true, retry: 'no' },
  NO_LEADER: { text: 'The partition has no leader. Retry later.', httpStatus: 503, definite: true, retry: 'later' },
  UPGRADE_FIRST: {
    text: 'The cluster is not ready for the request, because a node or region is missing or runs an earlier version.',
    httpStatus: 503,
    definite: true,
    retry: 'no',
  },
  STOPPING: { text: 'The node is starting or stopping.', httpStatus: 503, definite: false, retry: 'otherNode' },
} as const;

export type ReplicaErrorCode = keyof typeof replicaErrors | 'NOT_FOUND' | 'WRITES_LOST' | 'BEHIND';

const otherErrors = {
  // Errors with which a connection is rejected or closed. Requests on it may already have been executed, so the errors
  // that can occur after the handshake are indefinite.
  MALFORMED_FRAME: {
    text: 'The frame violates the protocol.',
    httpStatus: 400,
    definite: false,
    retry: 'no',
  },
  FRAME_TOO_LARGE: {
    text: 'The frame exceeds the size limit of the node.',
    httpStatus: 413,
    definite: false,
    retry: 'no',
  },
  PROTOCOL_VERSION: {
    text: 'The two sides use different protocol versions, or one runs a release that the other no longer supports.',
    httpStatus: 400,
    definite: true,
    retry: 'otherNode',
  },
  WRONG_CLUSTER: {
    text: 'The node belongs to a different cluster.',
    httpStatus: 421,
    definite: true,
    retry: 'otherNode',
  },
  TOO_STALE: {
    text: 'The node has not heard from the leader within maxStalenessMs. Retry later, or at another node.',
    httpStatus: 503,
    definite: true,
    retry: 'later',
  },
  WRITES_LOST: {
    text: 'Writes that this session made or read were lost with their region. Repeat them if they are still needed.',
    httpStatus: 410,
    definite: true,
    retry: 'no',
  },
  NOT_SYNCHRONIZED: {
    text: 'The region started empty and has not caught up, so it cannot tell which keys exist. Retry later, or in another region.',
    httpStatus: 503,
    definite: true,
    retry: 'later',
  },
  WRONG_INCARNATION: {
    text: 'The node has a different data directory than when it joined the region.',
    httpStatus: 503,
    definite: true,
    retry: 'otherNode',
  },
  SLOW_CONSUMER: {
    text: 'The client is reading responses too slowly.',
    httpStatus: 503,
    definite: false,
    retry: 'later',
  },
  IDLE: { text: 'The connection was idle for too long.', httpStatus: 408, definite: false, retry: 'later' },
  UNKNOWN_FIELD: {
    text: 'The request contains an unknown field.',
    httpStatus: 400,
    definite: true,
    retry: 'no',
  },
  UNKNOWN_OPERATION: {
    text: 'The node does not support this operation.',
    httpStatus: 400,
    definite: true,
    retry: 'no',
  },

  RATE_LIMITED: {
    text: 'The caller exceeded its rate limit. Retry later.',
    httpStatus: 429,
    definite: true,
    retry: 'later',
  },
  SCHEMA_VIOLATION: {
    text: 'The value violates a schema of its key.',
    httpStatus: 422,
    definite: true,
    retry: 'no',
  },
  PROTECTED: {
    text: 'The key is protected, so it changes only through a staged rollout, or only by a global call.',
    httpStatus: 403,
    definite: true,
    retry: 'no',
  },
  FROZEN: { text: 'The key is frozen.', httpStatus: 403, definite: true, retry: 'no' },

  // Errors that only the HTTP APIs return.
  NOT_FOUND: { text: 'The requested resource does not exist.', httpStatus: 404, definite: true, retry: 'no' },
  METHOD_NOT_ALLOWED: {
    text: 'This path does not support the HTTP method.',
    httpStatus: 405,
    definite: true,
    retry: 'no',
  },
  UNSUPPORTED_MEDIA_TYPE: {
    text: 'The content type of the body is not supported.',
    httpStatus: 415,
    definite: true,
    retry: 'no',
  },
  PRECONDITION_FAILED: {
    text: 'The version of the key does not match the precondition, or saving a document could revert an edit.',
    httpStatus: 412,
    definite: true,
    retry: 'no',
  },
  PATCH_CONFLICT: {
    text: 'The JSON Patch does not fit the document: a path does not exist, or a test failed.',
    httpStatus: 409,
    definite: true,
    retry: 'no',
  },
  UNAUTHENTICATED: {
    text: 'The request requires a valid access token.',
    httpStatus: 401,
    definite: true,
    retry: 'no',
  },
  FORBIDDEN: { text: 'The access token does not permit this request.', httpStatus: 403, definite: true, retry: 'no' },
  FAULT_INJECTION_OFF: {
    text: 'The node was not started with --unsafe-fault-injection.',
    httpStatus: 403,
    definite: true,
    retry: 'no',
  },

  // Errors that the client raises itself.
  CONNECTION_LOST: {
    text: 'The connection closed before the response arrived.',
    httpStatus: 502,
    definite: false,
    retry: 'otherNode',
  },
  NO_ENDPOINT: {
    text: 'No node could be reached, so the request was not sent.',
    httpStatus: 503,
    definite: true,
    retry: 'later',
  },
  ABORTED: { text: 'The caller aborted the call.', httpStatus: 499, definite: false, retry: 'no' },
  TIMEOUT: { text: 'The request timed out.', httpStatus: 504, definite: false, retry: 'later' },
  CLOSED: { text: 'The client was closed.', httpStatus: 499, definite: false, retry: 'no' },
  BEHIND: {
    text: 'The region has an older state of the key than this client knows, because a write has not arrived from another region.',
    httpStatus: 503,
    definite: true,
    retry: 'later',
  },
  VALUE_NOT_TEXT: {
    text: "The value is not UTF-8. Read it with as: 'bytes'.",
    httpStatus: 422,
    definite: true,
    retry: 'no',
  },
} as const;

/**
 * Every error that a call can fail with, whether it comes from a replica, a connection, the HTTP API or the client.
 * `docs/reference/errors.md` is generated from this table.
 */
export const errorTable: typeof replicaErrors & typeof otherErrors = { ...replicaErrors, ...otherErrors };

/** The code of an error. docs/reference/errors.md describes each code. */
export type ErrorCode = keyof typeof errorTable;

export const errorCodes: readonly ErrorCode[] = Object.keys(errorTable) as ErrorCode[];

export function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(errorTable, text);
}

/** Returns the table's entry for `code`, with its literal types widened to `ErrorEntry`. */
export function errorEntry(code: ErrorCode): ErrorEntry {
  return errorTable[code];
}
