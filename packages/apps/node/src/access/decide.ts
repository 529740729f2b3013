import { compareText } from '@skerry/base';
import { parseRecordKey } from '@skerry/delivery-records';
import { bypassProblem, filterList, hasTypedSteps, isTypedStep, withoutRuleFields } from '@skerry/protocol';
import type { Answer, ClientRequest, Narrowed, NodeAnswer } from '@skerry/replica';
import { namesRecord, rightsOver } from '../delivery/checks/record-access/delivery-records.ts';
import { allowedPartOf, type IntervalOperation } from './intervals.ts';
import { keysNamedBy, keysOf, keysWrittenBy } from '../callers/named-keys.ts';
import { filterOutcome, filterTxn, usesReservedId } from './outcomes.ts';
import { programRefusal } from './programs.ts';
import {
  filterRuleLog,
  listsRuleLog,
  withSafeguardConflicts,
} from '../delivery/checks/record-access/safeguard-reads.ts';
import { reportRefusal } from '../delivery/checks/record-access/reports.ts';
import {
  allRights,
  isSystemKey,
  systemPrefix,
  type AccessAction,
  type KeyAction,
  type Rights,
} from '../callers/rights.ts';
import {
  filterRules,
  listsRules,
  ruleWriteOf,
  ruleWriteProblem,
} from '../delivery/checks/record-access/rule-changes.ts';

type Operation = ClientRequest['operation'];
type RestoreOperation = Extract<Operation, { kind: 'restore' }>;
type ListOperation = Extract<Operation, { kind: 'list' }>;

export const needsOperate = 'this operation requires a role that allows "operate"';
export const skipNeedsOperate = 'skipping schemas requires a role that allows "operate"';
const rulesNeedOperate = 'changing protections and freezes requires a role that allows "operate"';
const needsWrite = 'a lease requires a role that allows "write" on some prefix';

/** Removes from a response everything that its caller may not see. Returns null if nothing is left to send. */
export type ResponseFilter = (answer: NodeAnswer, rights: Rights) => NodeAnswer | null;

export type Decision =
  /** Pass `request` to the core. If `responseFilter` is null, the response is returned unfiltered. */
  | { readonly kind: 'pass'; readonly request: ClientRequest; readonly responseFilter: ResponseFilter | null }
  /** Respond directly, without the core. */
  | { readonly kind: 'answer'; readonly answer: Answer }
  /** Reject the request. `why` is shown to the caller, and `action` is the right that it lacks. */
  | { readonly kind: 'refuse'; readonly why: string; readonly action?: AccessAction };

/**
 * Authorizes a request. All APIs go through this function. A request that names a key needs the right to that key,
 * whether or not the key exists. Lists, watches and the conflict ledger omit the keys that the caller may not see.
 */
export function decide(request: ClientRequest, rights: Rights): Decision {
  const { operation } = request;
  if (usesReservedId(request))
    return { kind: 'refuse', why: 'the client ID is reserved for nodes; choose a random one' };
  if ('skipSchema' in operation) {
    const { skipSchema: _, ...plain } = operation;
    if (rights.mayOperate) return decide({ ...request, operation: plain }, rights);
    return { kind: 'refuse', why: skipNeedsOperate, action: 'operate' };
  }
  if ('bypass' in operation || 'toDelete' in operation) return decideRuleFields(request, rights);
  if (listsRules(operation)) return pass(request, filterRules);
  if (listsRuleLog(operation)) return pass(request, filterRuleLog);
  const ruleWrite = ruleWriteOf(operation);
  if (ruleWrite !== null) {
    if (!rights.mayOperate) return { kind: 'refuse', why: rulesNeedOperate, action: 'operate' };
    return badRequestIf(ruleWriteProblem(ruleWrite)) ?? pass(request);
  }
  // Delivery records are the only other system keys that clients may use. A call that names one has extended rights.
  if (!namesRecord(operation)) return decideByRules(request, rights);
  const decision = decideByRules(request, rights.withRecords);
  if (decision.kind !== 'pass') return decision;
  const why = reportRefusal(operation, rights);
  if (why !== null) return { kind: 'refuse', why, action: 'read' };
  const { responseFilter } = decision;
  if (responseFilter === null) return decision;
  return { ...decision, responseFilter: (answer, current) => responseFilter(answer, current.withRecords) };
}

/** Checks a bypass, and removes the fields that the core does not know. */
function decideRuleFields(request: ClientRequest, rights: Rights): Decision {
  const { operation } = request;
  const decision = decide({ ...request, operation: withoutRuleFields(operation) }, rights);
  if (decision.kind !== 'pass' || !('bypass' in operation)) return decision;
  const key = keysWrittenBy(operation).find((one) => !rights.mayOperate && !rights.withRecords.may('bypass', one));
  if (key === undefined) return badRequestIf(bypassProblem(operation.bypass)) ?? decision;
  const where = JSON.stringify(parseRecordKey(key)?.prefix ?? key);
  return { kind: 'refuse', why: `a bypass requires a role that allows "bypass" on ${where}`, action: 'bypass' };
}

function badRequestIf(detail: string | null): Decision | null {
  return detail === null ? null : { kind: 'answer', answer: { kind: 'error', code: 'BAD_REQUEST', detail } };
}

function decideByRules(request: ClientRequest, rights: Rights): Decision {
  const { operation } = request;
  switch (operation.kind) {
    case 'get':
    case 'read':
      return rights.may('read', operation.key) ? pass(request) : refuse('read', operation.key);
    case 'set':
    case 'delete':
    case 'update':
    case 'expire':
      // A condition reveals the key's version, like the comparison of a transaction.
      if (request.precondition !== undefined && !rights.may('read', operation.key))
        return refuse('read', operation.key);
      if (!rights.may('write', operation.key)) return refuse('write', operation.key);
      // A caller that may write but not read must not learn the resulting value.
      return pass(request, rights.may('read', operation.key) ? null : withoutValue);
    case 'restore':
      return decideRestore(request, operation, rights);
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'renewLeases':
    case 'leaseRevoke':
      // Access to the lease itself is checked in `leases.ts`.
      if (operation.key !== '') return requireKeys(request, rights, [['write', operation.key]]);
      return rights.allowedPrefixes('write', '').length > 0 ? pass(request) : { kind: 'refuse', why: needsWrite };
    // The core omits the leases and keys that the caller may not read (see `withViewer`).
    case 'leases':
      return pass(request);
    // A failed swap returns the current value, so it needs read access too.
    case 'swap':
      return requireKeys(request, rights, [
        ['read', operation.key],
        ['write', operation.key],
      ]);
    case 'txn':
      return decideTxn(request, operation, rights);
    case 'program': {
      const why = programRefusal(operation, rights);
      return why === null ? pass(request, rights === allRights ? null : filterOutcome) : { kind: 'refuse', why };
    }
    case 'list':
      return decideList(request, operation, rights);
    case 'watch':
      if (!operation.prefix && !rights.may('watch', operation.key))
        return requireKeys(request, rights, [['watch', operation.key]]);
      // Rights can change while the watch is open, so filter its events unless no rules apply.
      return pass(
        narrowToPrefixes(request, operation.key, allowedUnder(rights, 'watch', operation.key)),
        rights === allRights && excludesSystemKeys(operation.key) ? null : filterWatch,
      );
    case 'conflicts': {
      const readable = allowedUnder(rights, 'read', operation.prefix);
      const extended = withSafeguardConflicts(request, readable, rights);
      if (extended !== null) return { kind: 'pass', ...extended };
      return pass(narrowToPrefixes(request, operation.prefix, readable), filterReadable);
    }
    // The point to which a prefix was trimmed would reveal the names of busy keys.
    case 'historyStatus': {
      const { prefix } = operation;
      if (prefix === undefined) return pass(request);
      return pass(narrowToPrefixes(request, prefix, allowedUnder(rights, 'read', prefix)));
    }
    case 'history':
      if (!operation.prefix) return requireKeys(request, rights, [['read', operation.key]]);
      return pass(
        narrowToPrefixes(request, operation.key, allowedUnder(rights, 'read', operation.key)),
        filterReadable,
      );
    // Rules for a prefix cover all keys under it. A diff or rollback that silently left out some keys would mislead.
    case 'range':
      if (operation.select !== undefined) return decideInterval(request, operation, rights);
      return requireKeys(request, rights, [['read', operation.key]]);
    case 'changes':
      return decideInterval(request, operation, rights);
    case 'purge':
    case 'compact':
      return requireKeys(request, rights, [['write', operation.key]]);
    case 'validate':
      return requireKeys(
        request,
        rights,
        operation.entries.map(({ key }) => ['read', key]),
      );
    case 'lockRegions':
      return pass(request, filterLockRegions);
    case 'receipt':
      return pass(request, filterOutcome);
    case 'resolve': {
      // Anyone can make up a global ticket, and resolving it stores an outcome in every region.
      const key = keysNamedBy(operation).find((one) => !rightsOver(one, rights).may('write', one));
      return key === undefined ? pass(request, filterOutcome) : refuse('write', key);
    }
    case 'status':
    case 'regions':
    case 'voters':
    case 'replicated':
      return { kind: 'pass', request, responseFilter: null };
    case 'transferLeadership':
    case 'changeMembers':
    case 'addNonVoter':
    case 'setVoting':
    case 'addRegion':
    case 'evictRegion':
    case 'removeRegion':
    case 'forceVoters':
    case 'finalizeUpgrade':
    case 'splitPartitions':
    case 'setHistory':
    case 'setLockRegion':
      if (rights.mayOperate) return { kind: 'pass', request, responseFilter: null };
      return { kind: 'refuse', why: needsOperate, action: 'operate' };
  }
}

function requireKeys(
  request: ClientRequest,
  rights: Rights,
  required: readonly (readonly [KeyAction, string])[],
): Decision {
  const missing = required.find(([action, key]) => !rights.may(action, key));
  return missing === undefined ? pass(request) : refuse(...missing);
}

function decideTxn(request: ClientRequest, txn: Extract<Operation, { kind: 'txn' }>, rights: Rights): Decision {
  const decision = requireKeys(request, rights, keysOf(txn));
  if (decision.kind !== 'pass' || !hasTypedSteps(txn)) return decision;
  // A value of another type in a delivery record would evade the checks of records, and stop their readers.
  const onRecord = [...txn.then, ...txn.otherwise].find((step) => isTypedStep(step) && isSystemKey(step.key));
  if (onRecord === undefined) return pass(request, filterTxn);
  const why = `the system key ${JSON.stringify(onRecord.key)} is a register, so its steps must be get, set or delete`;
  return { kind: 'refuse', why };
}

/** Only a caller that may operate can exceed the limits of a value and of a frame. */
function decideRestore(request: ClientRequest, operation: RestoreOperation, rights: Rights): Decision {
  if (!rights.may('write', operation.key)) return refuse('write', operation.key);
  if (isSystemKey(operation.key)) return { kind: 'refuse', why: 'a system key cannot be restored as a merging type' };
  if (rights.mayOperate) return pass(request);
  const { upload, changes } = operation;
  const isCompaction = changes.length > 0 && changes.every((one) => 'action' in one && one.action === 'compact');
  if (upload === undefined || isCompaction) return pass({ ...request, operation: { ...operation, limited: true } });
  const detail = `the value exceeds a frame; restore ${JSON.stringify(operation.key)} with a role that allows "operate"`;
  return { kind: 'answer', answer: { kind: 'error', code: 'LIMIT_EXCEEDED', detail } };
}

function decideInterval(request: ClientRequest, operation: IntervalOperation, rights: Rights): Decision {
  const allowed = allowedPartOf(operation, rights);
  if (typeof allowed === 'string') return { kind: 'refuse', why: allowed };
  return pass(allowed === operation ? request : { ...request, operation: allowed });
}

/**
 * Narrows a query of `prefix` to the parts `within` it. The responses are filtered as well, because the rules can change meanwhile, and a
 * prefix can include system keys.
 */
function narrowToPrefixes(request: ClientRequest, prefix: string, within: readonly string[]): ClientRequest {
  // A watch that is restarted was narrowed by the earlier rules.
  const { within: _, ...operation } = request.operation as Operation & Narrowed;
  return { ...request, operation: (within[0] === prefix ? operation : { ...operation, within }) as Operation };
}

function allowedUnder(rights: Rights, action: KeyAction, prefix: string): readonly string[] {
  return rights.hides(prefix) ? [] : rights.allowedPrefixes(action, prefix);
}

function pass(request: ClientRequest, responseFilter: ResponseFilter | null = null): Decision {
  return { kind: 'pass', request, responseFilter };
}

function refuse(action: KeyAction, key: string): Decision {
  const record = parseRecordKey(key);
  if (record?.kind === 'schema' && action === 'write') {
    const why = `changing the schemas of ${JSON.stringify(record.prefix)} requires a role that allows "schema" on that prefix`;
    return { kind: 'refuse', why, action: 'schema' };
  }
  if (record !== null) {
    const isReport = record.kind === 'report' && action === 'write';
    const why = `no access rule allows this caller to ${isReport ? 'report on' : action} all keys under ${JSON.stringify(record.prefix)}`;
    return { kind: 'refuse', why, action: isReport ? 'report' : action };
  }
  if (isSystemKey(key)) return { kind: 'refuse', why: 'system keys can be changed only with `skerry access`' };
  return { kind: 'refuse', why: `no access rule allows this caller to ${action} ${JSON.stringify(key)}`, action };
}

function withoutValue(answer: NodeAnswer): NodeAnswer {
  if (answer.kind !== 'key') return answer;
  const { view: _, ...rest } = answer;
  return { ...rest, value: null };
}

const adminKinds: ReadonlySet<Operation['kind']> = new Set([
  'transferLeadership',
  'changeMembers',
  'addNonVoter',
  'setVoting',
  'addRegion',
  'evictRegion',
  'removeRegion',
  'forceVoters',
  'finalizeUpgrade',
  'splitPartitions',
  'setHistory',
  'setLockRegion',
]);

export function isAdministration({ kind }: Operation): boolean {
  return adminKinds.has(kind);
}

/** True if no system key can start with `prefix`. */
function excludesSystemKeys(prefix: string): boolean {
  return !systemPrefix.startsWith(prefix) && !isSystemKey(prefix);
}

const filterWatch: ResponseFilter = (answer, rights) => {
  if (answer.kind !== 'watch') return answer;
  const events = filterList(answer.events, ({ key }) => rights.may('watch', key));
  if (events === answer.events) return answer;
  if (answer.whole !== undefined) {
    let at = 0;
    const spans = answer.whole.spans.map((span) => {
      const visible = answer.events.slice(at, (at += span.count)).filter(({ key }) => rights.may('watch', key));
      return { ...span, count: visible.length };
    });
    const whole = { ...answer.whole, spans: spans.filter(({ count, txns }) => count > 0 || txns.length > 0) };
    if (
      whole.spans.length + whole.synced.length + whole.final.length > 0 ||
      answer.reset !== undefined ||
      answer.more === true
    )
      return { ...answer, events, whole };
  }
  // Send even an empty page if the next page of a state or backlog waits for it, or if it reports `behind`.
  const isNeeded = events.length > 0 || answer.reset !== undefined || answer.more === true || answer.behind === true;
  if (!isNeeded) return null;
  return { ...answer, events, ...(answer.whole && { whole: { ...answer.whole, spans: [] } }) };
};

const filterReadable: ResponseFilter = (answer, rights) => {
  const isReadable = ({ key }: { readonly key: string }): boolean => rights.may('read', key);
  if (answer.kind === 'history') return { ...answer, entries: answer.entries.filter(isReadable) };
  return answer.kind === 'conflicts' ? { ...answer, entries: answer.entries.filter(isReadable) } : answer;
};

/** A prefix is part of key names, so a caller sees only the rules that concern keys which it may use. */
const filterLockRegions: ResponseFilter = (answer, rights) => {
  if (answer.kind !== 'lockRegions' || rights.mayOperate) return answer;
  const isVisible = (prefix: string): boolean =>
    [...rights.allowedPrefixes('read', prefix), ...rights.allowedPrefixes('write', prefix)].length > 0;
  return { ...answer, rules: answer.rules.filter(({ prefix }) => isVisible(prefix)) };
};

/**
 * A marker in a page's `next` that sorts after all system keys. The next page starts at the prefix that follows the
 * marker. No real key has this form.
 */
const jumpMarker = `${systemPrefix}~`;

/**
 * Lists the readable prefixes (*parts*) one after another, so that neither an entry nor `next` reveals the keys between
 * them. A page never extends past its part, and may be empty.
 */
function decideList(request: ClientRequest, operation: ListOperation, rights: Rights): Decision {
  const { prefix, after } = operation;
  const parts = allowedUnder(rights, 'read', prefix);
  const at = parts.findIndex((part) => !isBeforeCursor(part, after));
  const part = parts[at];
  if (part === undefined) return { kind: 'answer', answer: { kind: 'list', entries: [], next: null, timeout: false } };
  const nextPart = parts[at + 1] ?? null;
  if (part === prefix && excludesSystemKeys(prefix)) return { kind: 'pass', request, responseFilter: null };
  // A `jumpMarker` to this part starts at the part's beginning, unless the part contains the system keys, which the marker
  // then skips.
  const isWithin = after.startsWith(part) && (systemPrefix.startsWith(part) || !after.startsWith(jumpMarker));
  // A page that began among the system's keys would reveal whether one follows.
  const partOperation = {
    ...operation,
    prefix: part,
    after: !isWithin ? '' : rights.hides(after) ? jumpMarker : after,
  };
  return {
    kind: 'pass',
    request: { ...request, operation: partOperation },
    responseFilter: (answer) => filterListPage(answer, nextPart, rights),
  };
}

/** True if all keys under `part` sort before `after`. */
function isBeforeCursor(part: string, after: string): boolean {
  const cursor = after.startsWith(jumpMarker) ? after.slice(jumpMarker.length) : after;
  return !cursor.startsWith(part) && compareText(part, cursor) < 0;
}

function filterListPage(answer: NodeAnswer, nextPart: string | null, rights: Rights): NodeAnswer {
  if (answer.kind !== 'list' || answer.timeout) return answer;
  const entries = filterList(answer.entries, ({ key }) => !rights.hides(key));
  const next =
    answer.next === null ? nextPart && jumpMarker + nextPart : rights.hides(answer.next) ? jumpMarker : answer.next;
  return { ...answer, entries, next };
}
