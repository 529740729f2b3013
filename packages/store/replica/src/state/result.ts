import { ByteReader, ByteWriter } from '@skerry/base';
import type { Dot, Stamp, Value } from '@skerry/crdt';
import {
  contentBytes,
  programResultBytes,
  type FailedCondition,
  type ReplicaErrorCode,
  type ValueView,
} from '@skerry/api';
import {
  bool,
  bytes,
  count,
  deadline,
  dot,
  list,
  marked,
  oneOf,
  optional,
  record,
  stamp,
  text,
  union,
  keyValue,
  type Field,
} from './encoding/record.ts';
import { failureLayout } from './retries/command-id.ts';
import type { LeaseOrder } from './leases/lease-order.ts';
import { programResultFields, type ProgramResult } from './transactions/program/layout.ts';
import { viewLayout } from './transactions/contents-layout.ts';

/**
 * The result of a command. It is kept by client and sequence until the client acknowledges it, so that a retry gets the
 * same result.
 */
export type CommandResult =
  | ({ readonly kind: 'applied'; readonly stamp: Stamp | null; readonly expiresAtMs?: number } & Miss)
  /** A swap whose expected value did not match, with the current value, or a change of the deadline of a missing key. */
  | {
      readonly kind: 'refused';
      readonly value: Uint8Array | null;
      readonly stamp: Stamp | null;
      readonly expiresAtMs?: number;
    }
  /** `short` lists the bounded counters whose share did not cover the takes, if there are any. */
  | {
      readonly kind: 'txn';
      readonly succeeded: boolean;
      readonly results: readonly TxnResult[];
      readonly short?: readonly string[];
    }
  | ProgramResult
  | { readonly kind: 'lease'; readonly ttlMs: number }
  /** The result for a keyless lease, with the partition's revision after the command. */
  | { readonly kind: 'leaseAt'; readonly ttlMs: number; readonly revision: number }
  /**
   * A grant or revocation in a partition that has split, which its descendants must repeat. `isFound` is false if there
   * was no lease to revoke.
   */
  | ({ readonly kind: 'leaseOrder'; readonly isFound: boolean } & LeaseOrder)
  /**
   * A write to a type other than register, with the new value. `value` is null for sets and documents, which may be
   * large.
   */
  | ({
      readonly kind: 'updated';
      readonly stamp: Stamp;
      readonly value: Value | null;
      readonly expiresAtMs?: number;
    } & Miss)
  /** A write that would have taken more than is available, with the current value, or null if the key has none. */
  | { readonly kind: 'declined'; readonly stamp: Stamp | null; readonly value: Value | null }
  /** `revision` is the latest one. A compaction is refused if its revision is `compacted` already, or lies in the `future`. */
  | { readonly kind: 'compact'; readonly verdict: 'applied' | 'compacted' | 'future'; readonly revision: number }
  | Rejection
  /**
   * A failed condition that the server evaluated, as recorded under an idempotency key. Only a cluster of version 0.4 or later has
   * this result.
   */
  | { readonly kind: 'conditionFailed'; readonly failure: FailedCondition }
  /** The idempotency key belongs to a different write. */
  | { readonly kind: 'keyReused' }
  /** A fence was committed before the write. */
  | { readonly kind: 'notApplied' }
  /** `detail` describes the step of a transaction that failed. */
  | { readonly kind: 'error'; readonly code: CommandErrorCode; readonly detail?: string }
  /** A quorum-less write was promoted (committed through Raft). Its receipt has the details. */
  | { readonly kind: 'promoted'; readonly stamp: Stamp | null; readonly dot: Dot };

/** Part of the result of a removal. It is stored, so that a retry continues exactly if the first attempt would have. */
export interface Miss {
  /** When the removal found nothing. The write that it was meant for may be on its way from another region (I39). */
  readonly missedAt?: Stamp;
}

/** An error whose message depends on the state. The command has changed nothing. */
export interface Rejection {
  readonly kind: 'rejected';
  readonly code: (typeof rejectionCodes)[number];
  readonly detail: string;
}
/** Encoded by index, so only append to this list. */
const rejectionCodes = [
  'WRONG_LOCK_REGION',
  'PREFIX_LEASED',
  'BAD_REQUEST',
  'REGION_UNKNOWN',
  'LIMIT_EXCEEDED',
  'TXN_TOO_LARGE',
  'HISTORY_DISABLED',
  'NOT_FOUND',
  'SCOPE_REQUIRED',
  'DEADLINE_PASSED',
] as const;

/**
 * The result of a read-only transaction that read a lot. `isPassing` marks it as transient: it is not stored, and a
 * retry reads again.
 */
export type UnstoredResult = Extract<CommandResult, { readonly kind: 'txn' }> & { readonly isPassing: true };

/**
 * A result that contains a value, with that value's key in `subject`, which access control needs. Results that 0.2
 * stored lack the key.
 */
export type KeyedResult = CommandResult & { readonly subject: string };

/** The key whose value a result contains; null if it is not known. */
export function resultKeyOf(result: object): string | null {
  return (result as Partial<KeyedResult>).subject ?? null;
}

export interface TxnResult extends Miss {
  readonly key: string;
  readonly value: Uint8Array | null;
  readonly stamp: Stamp | null;
  readonly expiresAtMs?: number;
  /** Only a step that names its type has one. */
  readonly view?: ValueView;
}

export type CommandErrorCode = Extract<
  ReplicaErrorCode,
  | 'LEASE_NOT_FOUND'
  | 'LEASE_EXISTS'
  | 'WRONG_TYPE'
  | 'SESSION_EXPIRED'
  | 'SEQUENCE_ANSWERED'
  | 'LIMIT_EXCEEDED'
  | 'TXN_TOO_LARGE'
>;
/**
 * Encoded by index. Transaction votes use the next index for `MOVED`, so appending a code would change their encoding.
 */
export const errorCodes: readonly CommandErrorCode[] = [
  'LEASE_NOT_FOUND',
  'LEASE_EXISTS',
  'WRONG_TYPE',
  'SESSION_EXPIRED',
  'SEQUENCE_ANSWERED',
  'LIMIT_EXCEEDED',
  'TXN_TOO_LARGE',
];

const missedAt = marked(0x41, stamp);

export const txnResultLayout: Field<TxnResult> = record<TxnResult>({
  key: text,
  missedAt,
  view: marked(2, viewLayout),
  expiresAtMs: deadline,
  stamp: optional(stamp),
  value: optional(bytes),
});

export const resultLayout: Field<CommandResult> = union<CommandResult>('kind of result', {
  applied: [0, { missedAt, expiresAtMs: deadline, stamp: optional(stamp) }],
  refused: [1, { expiresAtMs: deadline, stamp: optional(stamp), value: optional(bytes) }],
  txn: [
    2,
    {
      short: marked(2, list(text)),
      succeeded: bool,
      results: list(txnResultLayout),
    },
  ],
  lease: [3, { ttlMs: count }],
  notApplied: [4, {}],
  error: [5, { detail: marked(0x40, text), code: oneOf('error code', errorCodes) }],
  promoted: [6, { stamp: optional(stamp), dot }],
  updated: [7, { stamp, missedAt, expiresAtMs: deadline, value: optional(keyValue) }],
  declined: [8, { stamp: optional(stamp), value: optional(keyValue) }],
  leaseOrder: [9, { lease: text, ttlMs: count, order: count, atMs: count, isFound: bool }],
  keyReused: [20, {}],
  conditionFailed: [25, { failure: failureLayout }],
  program: [40, programResultFields],
  rejected: [30, { code: oneOf('error code', rejectionCodes), detail: text }],
  leaseAt: [60, { ttlMs: count, revision: count }],
  compact: [21, { verdict: oneOf('verdict', ['applied', 'compacted', 'future']), revision: count }],
});

export function encodeResult(result: CommandResult): Uint8Array {
  const writer = new ByteWriter(32 + readValueBytes(result));
  resultLayout.write(writer, result);
  // The key follows the result, because older records end without it.
  const subject = resultKeyOf(result);
  return (subject === null ? writer : writer.text(subject)).finish();
}

/** The size of the values that a transaction read. A program is a transaction of the etcd or Consul API. */
export function readValueBytes(result: CommandResult): number {
  if (result.kind === 'program') return programResultBytes(result);
  return result.kind === 'txn' ? txnResultBytes(result.results) : 0;
}

export function txnResultBytes(results: readonly TxnResult[]): number {
  return results.reduce((sum, { value, view }) => sum + (value?.length ?? 0) + contentBytes(view), 0);
}

/** True for results whose size is bounded by a few dozen bytes. */
export function isSmallResult(result: CommandResult): boolean {
  const { kind } = result;
  if (kind === 'conditionFailed' || (kind === 'error' && result.detail !== undefined)) return false;
  if (kind === 'program') return programResultBytes(result) <= 32;
  return kind !== 'refused' && kind !== 'rejected' && kind !== 'txn' && kind !== 'updated' && kind !== 'declined';
}

export function decodeResult(bytes: Uint8Array): CommandResult | KeyedResult {
  const reader = new ByteReader(bytes.slice());
  const result = resultLayout.read(reader);
  return reader.remaining > 0 ? { ...result, subject: reader.text() } : result;
}
