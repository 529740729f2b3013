import { z } from 'zod';
import { errorCodes, type ErrorCode, type ErrorDetails } from '@skerry/api';
import { httpViewSchema, type HttpView } from './values.ts';
import { httpTxnResultSchema, type HttpTxnResult } from './transactions.ts';
import type { Outcome, ReceiptState } from '@skerry/api';
import { httpViolationSchema, type HttpViolation } from './schemas.ts';

/**
 * The response body for one key in the HTTP API (docs/http.md). JSON carries a value as text. A value that is not UTF-8
 * is sent as base64, and `encoding` is then set. The request body of a `PUT` is the raw value.
 */
export interface HttpKeyResponse {
  readonly valid: boolean;
  readonly timeout: boolean;
  /** Absent if `view` holds the value. */
  readonly value?: string | null;
  readonly encoding?: 'base64';
  readonly version: string | null;
  /** The value, for every type except the register. Absent if the key does not exist. */
  readonly view?: HttpView;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
  readonly outcome?: Outcome;
  /** The URL at which to query the state of the write: `/v1/receipts/<receipt>`. */
  readonly receipt?: string;
  /** The URL that returns the write's outcome once it is known: `/v1/tickets/<ticket>`. */
  readonly ticket?: string;
  /** The response may be stale, because the node did not catch up with the request's `Skerry-Session` in time. */
  readonly behind?: true;
  /**
   * For a local read, how long ago the node last heard from the leader, also in `Skerry-Staleness-Ms`. Absent if
   * unknown.
   */
  readonly stalenessMs?: number;
  /** For a write with `regions`, the regions that have it. */
  readonly replicatedTo?: readonly string[];
  /** For the ticket of a transaction, as in the transaction's own response. */
  readonly succeeded?: boolean;
  readonly results?: readonly HttpTxnResult[];
  readonly short?: readonly string[];
  /** The region that served the request. Every response also has it in the `Skerry-Region` header. */
  readonly region: string;
}

export interface HttpSwapBody {
  readonly newValue: string | null;
  readonly oldValue: string | null;
  /** The encoding of both values. The default is text. */
  readonly encoding?: 'base64' | 'text';
}

/**
 * A key with its value, which is in `value` for a register and in `view` for other types. `value` is null only if the key
 * was deleted. Both are absent if only keys were requested.
 */
export interface HttpEntry {
  readonly key: string;
  readonly value?: string | null;
  readonly encoding?: 'base64';
  readonly view?: HttpView;
  readonly version: string;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
  /** Set on a deletion if the value has reached its deadline. */
  readonly expired?: true;
}

export interface HttpListResponse {
  readonly entries: readonly HttpEntry[];
  readonly next: string | null;
  readonly timeout: boolean;
  /** As in {@link HttpKeyResponse}. */
  readonly behind?: true;
  readonly stalenessMs?: number;
  readonly region: string;
}

/** The response to deleting a prefix, with the number of keys that were deleted. */
export interface HttpDeletedResponse {
  readonly deleted: number;
  readonly region: string;
}

export interface HttpWatchEvent {
  /** With `consistent=false`, `pending` marks a change that is not committed. */
  readonly events: readonly (HttpEntry & { readonly pending?: true })[];
  readonly cursor: string;
  readonly reset?: 'more' | 'last';
  /** As in {@link HttpKeyResponse}. */
  readonly behind?: true;
}

export interface HttpReceiptResponse {
  readonly state: ReceiptState;
  readonly reason?: string;
  readonly version: string | null;
  readonly timeout: boolean;
  readonly replicatedTo?: readonly string[];
  readonly region: string;
}

/** RFC 9457 problem details; `code` is a row of the error table. */
export interface HttpProblem {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  /** Facts from `detail`, for programs. */
  readonly details?: ErrorDetails;
  readonly code: ErrorCode;
  readonly definite: boolean;
  readonly retry: string;
  readonly ticket?: string;
  /** For a prefix delete, the number of keys that were deleted before the error. */
  readonly deleted?: number;
  /** Both are set if a write with `regions` timed out after this region had committed it. */
  readonly outcome?: 'applied';
  readonly replicatedTo?: readonly string[];
  /** The first stored values that violate a schema, and so prevent it from being set. */
  readonly violations?: readonly HttpViolation[];
  /** The region that returned the error. */
  readonly region?: string;
}

const base64 = z.literal('base64').exactOptional();
const outcome = z.enum(['applied', 'refused', 'notApplied', 'undecided']);
const errorCode = z.enum(errorCodes as [ErrorCode, ...ErrorCode[]]);
const view = httpViewSchema.exactOptional();
const stalenessMs = z.int().min(0).exactOptional();
const behind = z.literal(true).exactOptional();
const replicatedTo = z.array(z.string()).exactOptional();
const expiresAtMs = z.int().exactOptional();
const entry = z.strictObject({
  key: z.string(),
  value: z.string().nullable().exactOptional(),
  encoding: base64,
  view,
  version: z.string(),
  expiresAtMs,
  expired: z.literal(true).exactOptional(),
});

const keyResponse = z.strictObject({
  valid: z.boolean(),
  timeout: z.boolean(),
  value: z.string().nullable().exactOptional(),
  encoding: base64,
  version: z.string().nullable(),
  view,
  expiresAtMs,
  outcome: outcome.exactOptional(),
  receipt: z.string().exactOptional(),
  ticket: z.string().exactOptional(),
  behind,
  stalenessMs,
  replicatedTo,
  succeeded: z.boolean().exactOptional(),
  results: z.array(httpTxnResultSchema).exactOptional(),
  short: z.array(z.string()).exactOptional(),
  region: z.string(),
});
export const httpKeyResponseSchema: z.ZodType<HttpKeyResponse> = keyResponse;
/** `conflicts` is set if the conflict ledger still has writes of the key, such as newer ones. */
export const httpPurgeResponseSchema: z.ZodType = keyResponse.extend({ conflicts: z.literal(true).exactOptional() });
/** `warnings` says what the write of a protection or a freeze has ended or narrowed, and which patterns look wrong. */
export const httpRuleWriteResponseSchema: z.ZodType = keyResponse.extend({
  warnings: z.array(z.string()).exactOptional(),
});
/** `content` is null if the key does not exist. `contentError` replaces it if the node could not load the chunks. */
export const httpDocumentResponseSchema: z.ZodType = keyResponse.extend({
  content: z.looseObject({}).nullable().exactOptional(),
  contentError: z.strictObject({ code: errorCode, detail: z.string() }).exactOptional(),
  history: z
    .strictObject({ percent: z.int(), operations: z.int(), operationsMax: z.int(), bytes: z.int(), bytesMax: z.int() })
    .exactOptional(),
  conflicts: z
    .array(
      z.strictObject({ path: z.array(z.union([z.string(), z.int()])), value: z.unknown(), lost: z.array(z.unknown()) }),
    )
    .exactOptional(),
});
export const httpSwapBodySchema: z.ZodType<HttpSwapBody> = z.strictObject({
  newValue: z.string().nullable(),
  oldValue: z.string().nullable(),
  encoding: z.enum(['base64', 'text']).exactOptional(),
});
export const httpListResponseSchema: z.ZodType<HttpListResponse> = z.strictObject({
  entries: z.array(entry),
  next: z.string().nullable(),
  timeout: z.boolean(),
  behind,
  stalenessMs,
  region: z.string(),
});
export const httpDeletedResponseSchema: z.ZodType<HttpDeletedResponse> = z.strictObject({
  deleted: z.int().min(0),
  region: z.string(),
});
export const httpWatchEventSchema: z.ZodType<HttpWatchEvent> = z.strictObject({
  events: z.array(entry.extend({ pending: z.literal(true).exactOptional() })),
  cursor: z.string(),
  reset: z.enum(['more', 'last']).exactOptional(),
  behind,
});
export const httpReceiptResponseSchema: z.ZodType<HttpReceiptResponse> = z.strictObject({
  state: z.enum(['accepted', 'promoted', 'merged', 'superseded', 'rejected', 'unknown']),
  reason: z.string().exactOptional(),
  version: z.string().nullable(),
  timeout: z.boolean(),
  replicatedTo,
  region: z.string(),
});
/** Later releases can add fields. */
const errorDetailsSchema: z.ZodType<ErrorDetails> = z.looseObject({
  action: z.string().exactOptional(),
  type: z.string().exactOptional(),
  bytesMax: z.number().exactOptional(),
  setting: z.string().exactOptional(),
  count: z.number().exactOptional(),
  countMin: z.number().exactOptional(),
  route: z.string().exactOptional(),
});
export const httpProblemSchema: z.ZodType<HttpProblem> = z.strictObject({
  type: z.string(),
  title: z.string(),
  status: z.int(),
  detail: z.string(),
  details: errorDetailsSchema.exactOptional(),
  code: errorCode,
  definite: z.boolean(),
  retry: z.enum(['no', 'sameNode', 'otherNode', 'later']),
  ticket: z.string().exactOptional(),
  deleted: z.int().min(0).exactOptional(),
  outcome: z.literal('applied').exactOptional(),
  replicatedTo,
  violations: z.array(httpViolationSchema).exactOptional(),
  region: z.string().exactOptional(),
});
