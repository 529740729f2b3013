import { registerValue, valueVersion, valueType, deadlineOf, type Stamp, type Value } from '@skerry/crdt';
import { fullRegionDetail } from '../group/space.ts';
import { versionOf } from '../state/offline/public-ids.ts';
import type {
  Answer,
  KeyAnswer,
  ProgramOperation,
  ReplicaErrorCode,
  TxnOperation,
  ValueType,
  ValueView,
  WriteOperation,
} from '@skerry/api';
import { isTake, hasSmallView } from '@skerry/api';
import { resultKeyOf } from '../state/result.ts';
import type { KeyedAnswer } from '../node/core-api.ts';
import { viewOf, deadlineField } from '../state/values/view.ts';
import type { WriteOutcome } from './waiting-writes.ts';

type WriteKind = WriteOperation['kind'] | 'program' | 'resolve';

/** The response to an administrative change that has timed out. It is indefinite, because its command may be in the log (I8). */
export const changeTimedOut: Answer = {
  kind: 'error',
  code: 'TIMEOUT',
  detail: 'the change timed out, but may still take effect; check the current state before you repeat it',
};

export function errorAnswer(code: ReplicaErrorCode, detail: string): Answer {
  return { kind: 'error', code, detail };
}

/** The same as {@link readAnswer} with the replica's staleness. A register's response is built in one step, since local gets are hot. */
export function localReadAnswer(value: Value | null, type: ValueType | null, stalenessMs: number | undefined): Answer {
  if (
    stalenessMs !== undefined &&
    type === null &&
    value !== null &&
    valueType(value) === 'register' &&
    deadlineOf(value) === undefined
  ) {
    const version = versionOf(valueVersion(value));
    return { kind: 'key', valid: true, timeout: false, value: registerValue(value), version, stalenessMs };
  }
  const answer = readAnswer(value, type);
  if (stalenessMs !== undefined && answer.kind === 'key')
    (answer as { stalenessMs?: number }).stalenessMs = stalenessMs;
  return answer;
}

/** The response to a read of one key. A null `type` means a plain `get`, which expects a register. */
export function readAnswer(value: Value | null, type: ValueType | null): Answer {
  const actual = valueType(value);
  if (value === null || actual === null)
    return { kind: 'key', valid: true, timeout: false, value: null, version: null };
  if (actual !== (type ?? 'register'))
    return { kind: 'error', code: 'WRONG_TYPE', detail: `the key is a ${actual}`, details: { type: actual } };
  const version = versionOf(valueVersion(value));
  const answer: KeyAnswer =
    type === null
      ? { kind: 'key', valid: true, timeout: false, value: registerValue(value), version }
      : { kind: 'key', valid: true, timeout: false, value: null, version, ...viewField(value) };
  return withDeadline(answer, deadlineOf(value));
}

/** Extends the response in place, because a copy would take as long as building it. */
export function withDeadline(answer: KeyAnswer, expiresAtMs: number | undefined): KeyAnswer {
  if (expiresAtMs !== undefined) (answer as { expiresAtMs?: number }).expiresAtMs = expiresAtMs;
  return answer;
}

function viewField(value: Value | null): { view?: ValueView } {
  const view = viewOf(value);
  return view === null ? {} : { view };
}

/** Marks a response that may be older than what the session has seen, unless it reveals nothing about the stored state. */
export function markBehind(answer: Answer): Answer {
  switch (answer.kind) {
    case 'key':
      if (answer.timeout || (answer.outcome === 'applied' && answer.view === undefined)) return answer;
      return { ...answer, behind: true };
    case 'list':
    case 'history':
    case 'range':
    case 'program':
    case 'txn':
      return answer.timeout ? answer : { ...answer, behind: true };
    case 'conflicts':
    case 'watch':
      return { ...answer, behind: true };
    default:
      return answer;
  }
}

export const timedOutRead: KeyAnswer = { kind: 'key', valid: false, timeout: true, value: null, version: null };

/** Adds the key that the response is about, if it is known. */
export function withSubject(answer: Answer, subject: string | null): Answer | KeyedAnswer {
  return subject === null ? answer : { ...answer, subject };
}

/** A ticket reveals a write ID, so a write that reuses the ID must not receive the values of the first one. */
export const reusedIdError: Answer = errorAnswer(
  'SEQUENCE_ANSWERED',
  'the write ID belongs to a different write; use a new sequence number for each write',
);

export const keyReusedError: Answer = errorAnswer(
  'IDEMPOTENCY_KEY_REUSED',
  'an earlier request with this Idempotency-Key differs from this one, or is a global call that is still undecided; it may have been applied, so to retry it, repeat it exactly as it was first sent',
);

/** True if `result` contains values that `operation` did not request. */
export function isResultOfOtherWrite(operation: WriteOperation | ProgramOperation, result: WriteOutcome): boolean {
  switch (result.kind) {
    case 'txn': {
      if (operation.kind !== 'txn') return true;
      const branch = result.succeeded ? operation.then : operation.otherwise;
      const read = new Set(branch.filter(({ kind }) => kind === 'get').map(({ key }) => key));
      return (
        result.results.some(({ key, value, view }, i) =>
          view === undefined ? value !== null && !read.has(key) : !returnsView(branch[i], key, view),
        ) || result.short?.some((key) => !operation.then.some((step) => step.key === key && isTake(step))) === true
      );
    }
    // The server removes the entries that the caller may not see.
    case 'program':
      return operation.kind !== 'program';
    case 'refused':
      if (operation.kind === 'expire' || operation.kind === 'restore') return result.stamp !== null;
      return operation.kind !== 'swap' || (resultKeyOf(result) ?? operation.key) !== operation.key;
    case 'updated':
    case 'declined':
      return operation.kind !== 'update' || (resultKeyOf(result) ?? operation.key) !== operation.key;
    default:
      return false;
  }
}

function returnsView(step: TxnOperation | undefined, key: string, { type }: ValueView): boolean {
  if (step?.key !== key) return false;
  return step.kind === 'update' ? step.change.type === type && hasSmallView(type) : step.kind === 'read';
}

const unknownTicketDetails: Readonly<Record<string, string>> = {
  SEQUENCE_ANSWERED: 'the outcome was already reported and is no longer stored',
  SESSION_EXPIRED: 'the session has expired',
};

/**
 * Builds the response to a consistent write from its outcome. If the outcome is undecided, the response carries
 * `ticket` for `resolve`.
 */
export function writeAnswer(operation: WriteKind, ticket: string, result: WriteOutcome): Answer {
  switch (result.kind) {
    case 'timedOut':
    case 'notApplied':
      return withoutEffect(operation, 'notApplied', operation !== 'resolve');
    case 'storageFull':
      return errorAnswer('STORAGE_FULL', fullRegionDetail);
    case 'overloaded':
      return errorAnswer(
        'OVERLOADED',
        'too many writes are queued at the leader; retry later, or raise limits.queuedBytesMax on the nodes',
      );
    case 'noMajority':
      return errorAnswer('NO_MAJORITY', result.detail);
    case 'compact':
      return compactAnswer(result);
    case 'rejected':
      return errorAnswer(result.code, result.detail);
    case 'conditionFailed':
      return { ...result.failure, kind: 'error' };
    case 'program':
      return programAnswer(result);
    case 'keyReused':
      return keyReusedError;
    case 'undecided':
      return { ...withoutEffect(operation, 'undecided', true), ticket } as Answer;
    case 'hidden':
      return Object.assign(writeAnswer(operation, ticket, { kind: 'undecided' }), { isHidden: true });
    case 'applied':
      return withDeadline(keyAnswer(result.stamp, 'applied'), result.expiresAtMs);
    case 'updated':
      return Object.assign(
        withDeadline(keyAnswer(result.stamp, 'applied'), result.expiresAtMs),
        viewField(result.value),
      );
    case 'declined':
      return Object.assign(keyAnswer(result.stamp, 'refused'), viewField(result.value));
    case 'promoted':
      return { kind: 'key', valid: true, timeout: false, value: null, version: versionOf(result.stamp) };
    case 'refused':
      return withDeadline(keyAnswer(result.stamp, 'refused', result.value), result.expiresAtMs);
    case 'txn':
      return txnAnswer(result);
    case 'lease':
      return { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: result.ttlMs };
    case 'leaseAt':
      return { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: result.ttlMs, revision: result.revision };
    case 'leaseOrder':
      return writeAnswer(
        operation,
        ticket,
        result.isFound ? { kind: 'lease', ttlMs: result.ttlMs } : { kind: 'error', code: 'LEASE_NOT_FOUND' },
      );
    case 'error':
      if (operation === 'resolve' && result.code in unknownTicketDetails)
        return errorAnswer('TICKET_UNKNOWN', unknownTicketDetails[result.code] as string);
      return errorAnswer(result.code, result.detail ?? errorDetailOf(operation, result.code));
  }
}

/** True for the response to a write that has spared a hidden value. It stays among the nodes of a region. */
export function isHiddenAnswer(answer: Answer): boolean {
  return 'isHidden' in answer;
}

function txnAnswer({ succeeded, results: all, short }: Extract<WriteOutcome, { kind: 'txn' }>): Answer {
  const results = all.map(({ key, value, stamp, expiresAtMs, view }) => ({
    key,
    value,
    version: versionOf(stamp),
    ...deadlineField(expiresAtMs),
    ...(view && { view }),
  }));
  return { kind: 'txn', timeout: false, outcome: 'applied', succeeded, results, ...(short && { short }) };
}

function compactAnswer({ verdict, revision }: Extract<WriteOutcome, { kind: 'compact' }>): Answer {
  if (verdict === 'applied') return { kind: 'compact', timeout: false, outcome: 'applied', revision };
  return verdict === 'compacted'
    ? errorAnswer('HISTORY_TRIMMED', 'the revision is compacted already')
    : errorAnswer('REVISION_UNKNOWN', `the revision does not exist yet; the latest one is ${revision}`);
}

function programAnswer({ revision, term, results, failures }: Extract<WriteOutcome, { kind: 'program' }>): Answer {
  const outcome = failures.length === 0 ? 'applied' : 'refused';
  return { kind: 'program', timeout: false, outcome, revision, term, results, failures };
}

function keyAnswer(stamp: Stamp | null, outcome: 'applied' | 'refused', value: Uint8Array | null = null): KeyAnswer {
  return { kind: 'key', valid: outcome === 'applied', timeout: false, value, version: versionOf(stamp), outcome };
}

function errorDetailOf(operation: WriteKind, code: keyof typeof errorDetails): string {
  if (operation !== 'txn' || code !== 'WRONG_TYPE') return errorDetails[code];
  return `${errorDetails[code]}; get and set need a register, so use a step of that type, such as { read: key, type: 'counter' }`;
}

const errorDetails = {
  LEASE_NOT_FOUND: 'the lease does not exist',
  LEASE_EXISTS: 'the lease ID is already in use',
  WRONG_TYPE: 'the key holds a value of another type',
  LIMIT_EXCEEDED: 'the value would exceed a limit of its type',
  TXN_TOO_LARGE:
    'the transaction reads too many bytes; raise limits.txnReadBytesMax on the nodes, or read large values with get',
  SESSION_EXPIRED: 'the session was idle for too long',
  SEQUENCE_ANSWERED: 'the response to this write was already delivered',
} as const;

function withoutEffect(operation: WriteKind, outcome: 'notApplied' | 'undecided', timeout: boolean): Answer {
  switch (operation) {
    case 'txn':
      return { kind: 'txn', timeout, outcome, succeeded: false, results: [] };
    case 'program':
      return { kind: 'program', timeout, outcome, revision: 0, term: 0, results: [], failures: [] };
    case 'compact':
      return { kind: 'compact', timeout, outcome, revision: 0 };
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseRevoke':
      return { kind: 'lease', timeout, outcome, ttlMs: 0 };
    default:
      return { kind: 'key', valid: false, timeout, value: null, version: null, outcome };
  }
}
