import { parseRecordKey } from '@skerry/delivery-records';
import { isRenewal } from '@skerry/protocol';
import { withGrantRecord, type Answer, type ClientRequest, type LocalLeaseKeys } from '@skerry/replica';
import type { Audit } from './audit.ts';
import { decide, skipNeedsOperate, type Decision, type ResponseFilter } from './decide.ts';
import { namesRecord, recordCheck, type RecordCheck } from '../delivery/checks/record-access/delivery-records.ts';
import {
  emergencyWriteOf,
  replacedSchemasQuery,
  restoresSchemas,
  type EmergencyWrite,
  type SchemaUndo,
} from '../delivery/checks/record-access/emergency-writes.ts';
import { decideLeases, leaseQueries, mayUseLeases, withViewer } from './leases.ts';
import { operationBytes, overLimitOf } from '../callers/rate-limit.ts';
import type { Rights } from '../callers/rights.ts';
import { invalidToken, leaseOwner, type Caller } from '../callers/table.ts';

/** The access-control state that is needed to authorize a client's request. */
export interface RequestAccess {
  readonly audit: Audit | null;
  /** False until the node has loaded the access rules. */
  readonly hasLoadedRules: boolean;
  /** True if access control is on. Default: false. */
  readonly isOn?: boolean;
  /** True until the node has migrated its data. Default: false. */
  readonly isMigrating?: () => boolean;
  /** The current time in milliseconds, from any origin. */
  readonly nowMs: () => number;
}

/** The result of authorization: either a request to pass to the core, or an immediate response. */
export type AccessResult =
  | { readonly request: ClientRequest; readonly responseFilter: ResponseFilter | null }
  | { readonly answer: Answer };

/**
 * An authorization that first needs the core's responses to `queries`. `conclude` receives them in the same order.
 */
export interface PendingAccessCheck {
  readonly queries: readonly ClientRequest[];
  readonly conclude: (answers: readonly Answer[]) => AccessResult;
}

export interface Sender {
  readonly caller: Caller;
  /** True if the request arrived through the native protocol. */
  readonly isNative: boolean;
  /** Looks up the leases of a renewal on the node that received it. */
  readonly localLeaseKeys?: ((request: ClientRequest) => LocalLeaseKeys | null) | undefined;
}

const bypassAwaitsMigration: Answer = {
  kind: 'error',
  code: 'NO_LEADER',
  detail:
    'a role that allows "bypass" in place of "write" or "schema" can write once the region has migrated its data; retry when the region has a quorum',
};

const schemasUnread: Answer = {
  kind: 'error',
  code: 'NO_LEADER',
  detail: 'the replaced schemas could not be read in time, so nothing was undone; retry when the region has a quorum',
};

/**
 * Authenticates, rate-limits, authorizes and audits a request. Every request except the node's own passes through here.
 */
export function checkAccess(
  request: ClientRequest,
  { caller, isNative, localLeaseKeys }: Sender,
  access: RequestAccess,
): AccessResult | PendingAccessCheck {
  const { audit, hasLoadedRules: isKnown, nowMs } = access;
  if (!isKnown) return { answer: { kind: 'error', code: 'NO_LEADER', detail: 'the node is not ready yet' } };
  const rights = caller.rights();
  if (rights === null) return refuseToken({ request, caller, audit });
  // Count the request before authorizing it, so that forbidden requests also count against the rate limit.
  const limitRefusal = chargeRateLimit(request, caller, nowMs);
  if (limitRefusal !== null) {
    audit?.recordDecision(caller.name, request, limitRefusal);
    return { answer: { kind: 'error', code: 'RATE_LIMITED', detail: `${caller.name}: ${limitRefusal}` } };
  }
  const recordsGrantKey = request.operation.kind === 'leaseGrant' && access.isOn === true;
  const attributed =
    request.id === undefined ? withViewer(request, leaseOwner(caller), rights) : withAuthor(request, caller);
  const prepared = recordsGrantKey ? withGrantRecord(attributed) : attributed;
  const ordinary = decide(prepared, rights);
  const emergency = ordinary.kind === 'refuse' ? emergencyWriteOf(request.operation, rights) : null;
  const isEmergency = emergency !== null;
  const decision = isEmergency ? decideEmergency(prepared, emergency, rights) : ordinary;
  const audited = { request, caller, audit, isEmergency };
  const usesRecords = namesRecord(request.operation);
  // Only the native protocol may use delivery records, the system keys of `skerry apply` and rollouts.
  if (usesRecords && !isNative)
    return auditDecision({ kind: 'refuse', why: 'this API has no access to system keys' }, audited);
  if (decision.kind !== 'pass') return auditDecision(decision, audited);
  // In old data, `bypass` did not stand in for other actions. Roles gain those rights only with the migration, which logs them.
  if (isEmergency && access.isMigrating?.() === true) return { answer: bypassAwaitsMigration };
  const local = isRenewal(request.operation) && !rights.may('write', '') ? localLeaseKeys?.(decision.request) : null;
  if (local != null && mayUseLeases(local.reports, { name: leaseOwner(caller), rights, isEmergency }))
    return auditDecision({ kind: 'pass', request: local.request, responseFilter: decision.responseFilter }, audited);
  const queries = leaseQueries(request, rights);
  const verdict =
    emergency?.undo != null
      ? checkSchemaUndo(decision, emergency.undo, audited)
      : queries === null
        ? auditDecision(decision, audited)
        : checkLeases(decision, queries, audited);
  return usesRecords ? withRecordCheck(recordCheck(request), verdict) : verdict;
}

/** Decides a request again, with the action `bypass` in place of `write`. */
function decideEmergency(request: ClientRequest, { keys, lacksReason }: EmergencyWrite, rights: Rights): Decision {
  const decision = decide(request, rights.withWritable(keys));
  if (decision.kind === 'refuse' || !lacksReason) return decision;
  const [key = ''] = keys;
  const prefix = parseRecordKey(key)?.prefix;
  const what = prefix === undefined ? JSON.stringify(key) : `all keys under ${JSON.stringify(prefix)}`;
  const why = `no access rule allows this caller to write ${what} without a bypass. In an emergency, use a command with --bypass REASON, or the option bypass of the client library or the HTTP API`;
  return { kind: 'refuse', why, action: 'bypass' };
}

/** An undo uses no lease, so it needs no other query. */
function checkSchemaUndo(decision: Decision, undo: SchemaUndo, audited: AuditedRequest): PendingAccessCheck {
  const conclude = ([stored]: readonly Answer[]): AccessResult => {
    if (stored?.kind !== 'key' || stored.timeout) return { answer: stored?.kind === 'error' ? stored : schemasUnread };
    if (restoresSchemas(undo, stored)) return auditDecision(decision, audited);
    const why = `these are not the schemas that the rollout replaced, so changing the schemas of ${JSON.stringify(undo.prefix)} requires a role that allows "schema" on that prefix`;
    return auditDecision({ kind: 'refuse', why, action: 'schema' }, audited);
  };
  return { queries: [replacedSchemasQuery(undo, audited.request.timeoutMs)], conclude };
}

/** Decides and audits whether the caller may store a rollout whose candidate violates the schemas of `keys`. */
export function authorizeViolations(keys: readonly string[], { request, caller, audit }: AuditedRequest): boolean {
  const isAllowed = caller.rights()?.mayOperate === true;
  audit?.recordSkippedSchemas(caller.name, request.operation, { keys, refused: isAllowed ? null : skipNeedsOperate });
  return isAllowed;
}

function withAuthor(request: ClientRequest, { author = null, login = null }: Caller): ClientRequest {
  if (author === null) return request;
  const hasOwner = login !== null && request.operation.kind === 'leaseGrant';
  return hasOwner ? { ...request, author, owner: login.identity } : { ...request, author };
}

/** The response to a caller whose token is not valid. */
export function unauthenticated(caller: Caller): Extract<Answer, { kind: 'error' }> {
  return { kind: 'error', ...(caller.problem() ?? invalidToken('the access token is no longer valid')) };
}

function refuseToken({ request, caller, audit }: AuditedRequest): AccessResult {
  const answer = unauthenticated(caller);
  audit?.recordDecision(caller.name, request, answer.detail);
  return { answer };
}

/** Adds the queries of a delivery-record check to an authorization. A refusal by that check takes precedence. */
function withRecordCheck(
  check: RecordCheck | null,
  verdict: AccessResult | PendingAccessCheck,
): AccessResult | PendingAccessCheck {
  if (check === null) return verdict;
  const { queries, conclude } = asPendingCheck(verdict);
  return {
    queries: [...queries, ...check.queries],
    conclude: (answers) => {
      const answer = check.refusal(answers.slice(queries.length));
      return answer === null ? conclude(answers.slice(0, queries.length)) : { answer };
    },
  };
}

export function asPendingCheck(verdict: AccessResult | PendingAccessCheck): PendingAccessCheck {
  return 'queries' in verdict ? verdict : { queries: [], conclude: () => verdict };
}

function checkLeases(
  decision: Extract<Decision, { kind: 'pass' }>,
  queries: readonly ClientRequest[],
  audited: AuditedRequest,
): PendingAccessCheck {
  const { caller, isEmergency = false } = audited;
  const conclude = (answers: readonly Answer[]): AccessResult => {
    const rights = caller.rights();
    if (rights === null) return refuseToken(audited);
    const final = decideLeases(decision.request, answers, { name: leaseOwner(caller), rights, isEmergency });
    const filtered =
      final.kind === 'pass' ? { ...final, responseFilter: final.responseFilter ?? decision.responseFilter } : final;
    return auditDecision(filtered, audited);
  };
  return { queries, conclude };
}

/**
 * Authorizes a watch that the node restarts. It is not rate-limited, because a client that had to retry would resume
 * from its cursor and miss the state.
 */
export function reauthorizeWatch(request: ClientRequest, caller: Caller, { audit }: RequestAccess): AccessResult {
  const rights = caller.rights();
  const audited = { request, caller, audit };
  return rights === null ? refuseToken(audited) : auditDecision(decide(request, rights), audited);
}

interface AuditedRequest {
  readonly request: ClientRequest;
  readonly caller: Caller;
  readonly audit: Audit | null;
  /** True if the action `bypass` stands in for `write`. */
  readonly isEmergency?: boolean;
}

function auditDecision(decision: Decision, { request, caller, audit, isEmergency }: AuditedRequest): AccessResult {
  const error = decision.kind === 'answer' && decision.answer.kind === 'error' ? decision.answer : null;
  const malformed = error?.code === 'BAD_REQUEST' ? error.detail : null;
  audit?.recordDecision(caller.name, request, decision.kind === 'refuse' ? decision.why : malformed);
  if (isEmergency === true && decision.kind === 'pass') audit?.recordControllerLease(caller.name, request.operation);
  if (decision.kind !== 'refuse') return decision;
  const { why, action } = decision;
  return {
    answer: {
      kind: 'error',
      code: 'FORBIDDEN',
      detail: `${caller.name}: ${why}`,
      ...(action && { details: { action } }),
    },
  };
}

/** Counts the request against its caller's rate limit. Returns the reason for a refusal, or null. */
function chargeRateLimit({ operation }: ClientRequest, caller: Caller, nowMs: () => number): string | null {
  const limiter = caller.limiter();
  if (limiter === null) return null;
  const overLimit = caller.overLimit ?? overLimitOf(operation);
  // A delayed request was already counted when `RateLimitDelays` released it.
  if (overLimit === 'delay') return null;
  const bytes = limiter.countsBytes ? operationBytes(operation) : 0;
  if (overLimit === 'refuse') return limiter.takeOrReject(bytes, nowMs());
  // Renewals leave no debt, which could grow without bound and lock their caller out.
  if (!limiter.hasDelayed) limiter.take(bytes, nowMs());
  return null;
}
