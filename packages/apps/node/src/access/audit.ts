import {
  bypassBytesMax,
  errorEntry,
  intersection,
  prefixInterval,
  programAccesses,
  type KeyInterval,
  type ProgramOperation,
  type TxnOperation,
} from '@skerry/protocol';
import type { ClientRequest, NodeAnswer } from '@skerry/replica';
import { keysNamedBy, keysWrittenBy } from '../callers/named-keys.ts';
import { isAdministration } from './decide.ts';
import { abortsIn, mayAbort } from '../delivery/checks/record-access/aborts.ts';
import { keysByLifetime, startsIn } from '../delivery/checks/record-access/bypass-details.ts';
import { forgottenIn, mayForget } from '../delivery/checks/record-access/delivery-records.ts';
import { recordReads } from '../delivery/checks/record-access/record-reads.ts';
import {
  branchesOf,
  changesIn,
  changesSchemas,
  confirmedSteps,
  placeOf,
  type RecordPlace,
} from '../delivery/checks/record-access/schema-changes.ts';
import { describeRuleWrite, ruleWriteOf, type RuleWrite } from '../delivery/checks/record-access/rule-changes.ts';
import type { Log } from '../runtime/log.ts';

type Operation = ClientRequest['operation'];

const pastTenses = {
  abort: 'aborted',
  begin: 'began',
  delete: 'deleted',
  explain: 'explained',
  make: 'made',
  restore: 'restored',
  set: 'set',
  store: 'stored',
} as const;

/**
 * The `what` of an entry: the name of an operation, or a verb and its object. A verb is in the past tense only if the request has
 * succeeded, as in `deleted a freeze`. Otherwise the entry says `tried to delete a freeze`.
 */
export type AuditAction = string | readonly [verb: keyof typeof pastTenses, object: string];

/** Only `current` is in force. The other two records belong to a rollout. */
const schemaRecordNames: Readonly<Record<RecordPlace['role'], string>> = {
  current: 'the schemas of a prefix',
  candidate: 'the candidate schemas of a rollout',
  replaced: 'the schemas for an undo',
};

/** A transaction with more audited keys takes several lines. */
const keysPerLine = 16;

/**
 * Instances and controllers read the records without values all the time, and a fleet usually shares one token. Such
 * reads get one line in this interval for each caller, operation and prefix.
 */
const repeatIntervalMs = 60_000;
/** With more distinct reads than this, the interval ends early. */
const recentReadsMax = 10_000;

/**
 * The audit log. It records all administrative requests, and requests for keys under the configured prefixes. Its
 * entries are written at every log level except `silent`.
 */
export class Audit {
  /** The number of writes whose bypass was allowed. */
  bypassCount = 0;
  #log: Log;
  #prefixes: readonly string[];
  readonly #nowMs: () => number;
  /** The reads of records without values that were logged since `#recentSinceMs`. */
  readonly #recentReads = new Set<string>();
  #recentSinceMs = 0;

  constructor(log: Log, prefixes: readonly string[], nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#log = auditLogger(log);
    this.#prefixes = prefixes;
  }

  /** Applies reloaded settings, which may include the log level. */
  configure(log: Log, prefixes: readonly string[]): void {
    this.#log = auditLogger(log);
    this.#prefixes = prefixes;
  }

  /**
   * Records an access decision. `refused` is the reason for a rejection, or null if the request was allowed. An allowed
   * administrative request is recorded later, by {@link recordResult}.
   */
  recordDecision(who: string, { operation }: Pick<ClientRequest, 'operation'>, refused: string | null): void {
    if (isAdministration(operation)) {
      const { kind, ...details } = operation;
      if (refused !== null) this.write(who, kind, { ...details, refused });
      return;
    }
    const ruleWrite = ruleWriteOf(operation);
    if (ruleWrite !== null) {
      if (refused !== null) this.#recordRule(who, ruleWrite, { refused });
      return;
    }
    if ('bypass' in operation) this.#recordBypass(who, operation, { reason: operation.bypass, refused });
    if (refused !== null && (changesSchemas(operation) || mayAbort(operation) || mayForget(operation)))
      this.#recordDelivery(who, branchesOf(operation).flat(), { refused });
    // A purge destroys evidence, so it is recorded for every key.
    if (operation.kind === 'purge') return this.write(who, operation.kind, { keys: [operation.key], refused });
    if ('skipSchema' in operation)
      return this.recordSkippedSchemas(who, operation, { keys: keysNamedBy(operation), refused });
    if (this.#prefixes.length === 0) return;
    // A revocation deletes the lease's keys without naming them. The entries for the writes that attached them name the
    // lease.
    const lease = 'lease' in operation ? { lease: operation.lease } : {};
    if (operation.kind === 'leaseRevoke')
      return this.write(who, operation.kind, { keys: [operation.key], ...lease, refused });
    if ((operation.kind === 'range' || operation.kind === 'changes') && operation.end !== undefined) {
      const { key, end } = operation;
      if (this.overlaps(operation)) this.write(who, operation.kind, { keys: [key], end, refused });
      return;
    }
    if (operation.kind === 'program') return this.#recordProgram(who, operation, refused);
    const isRange = 'prefix' in operation && operation.prefix !== false;
    const keys = keysNamedBy(operation).filter((key) => this.covers(key, isRange));
    // An expiry has no entry of its own, so the entry of the write shows that its key will disappear.
    const expiry = 'expiry' in operation ? { expiry: operation.expiry } : {};
    this.#recordKeys(who, operation.kind, { keys, ...lease, ...expiry, refused });
    this.#recordDeliveryReads(who, operation, refused);
  }

  /** Records a write of `keys` that is exempt from schemas, or the attempt at one. */
  recordSkippedSchemas(
    who: string,
    operation: Operation,
    details: { readonly keys: readonly string[]; readonly refused: string | null },
  ): void {
    this.#recordKeys(who, `${nameOf(operation)} without schemas`, details);
  }

  /** Records the beginning and the end of a controller's lease that only the action `bypass` has allowed. */
  recordControllerLease(who: string, operation: Operation): void {
    if (operation.kind === 'leaseGrant' || operation.kind === 'leaseRevoke')
      this.write(who, `${operation.kind} for a rollout`, { keys: [operation.key], lease: operation.lease });
  }

  #recordBypass(
    who: string,
    operation: Operation,
    { reason, refused }: { readonly reason: string; readonly refused: string | null },
  ): void {
    const keys = keysWrittenBy(operation);
    if (refused === null && keys.length > 0 && !isPermissionCheck(operation)) this.bypassCount++;
    const details = { bypass: reason.slice(0, bypassBytesMax), refused };
    for (const written of keysByLifetime(operation))
      this.#recordKeys(who, `${nameOf(operation)} with a bypass`, { ...written, ...details });
    if (isPermissionCheck(operation)) return;
    for (const start of startsIn(operation))
      this.#recordKeys(who, 'rollout start with a bypass', { ...start, ...details });
  }

  #recordRule(who: string, write: RuleWrite, outcome: object): void {
    const { what, details } = describeRuleWrite(write);
    this.write(who, what, { ...details, ...outcome });
  }

  /** Records a read of delivery records as a read of the prefix that they are about. */
  #recordDeliveryReads(who: string, operation: Operation, refused: string | null): void {
    for (const { prefix, record, showsValues } of recordReads(operation)) {
      if (!this.covers(prefix, true)) continue;
      if (showsValues || !this.#isRepeated(JSON.stringify([who, operation.kind, prefix, refused === null])))
        this.write(who, operation.kind, { keys: [prefix], record, refused });
    }
  }

  #isRepeated(read: string): boolean {
    const nowMs = this.#nowMs();
    if (nowMs - this.#recentSinceMs >= repeatIntervalMs || this.#recentReads.size >= recentReadsMax) {
      this.#recentReads.clear();
      this.#recentSinceMs = nowMs;
    }
    const isRepeated = this.#recentReads.has(read);
    this.#recentReads.add(read);
    return isRepeated;
  }

  #recordKeys(
    who: string,
    what: string,
    details: { readonly keys: readonly string[] } & Record<string, unknown>,
  ): void {
    const { keys } = details;
    for (let at = 0; at < keys.length; at += keysPerLine)
      this.write(who, what, { ...details, keys: keys.slice(at, at + keysPerLine) });
  }

  /**
   * Records the keys that any branch of a program (a multi-step etcd or Consul transaction) may write or read, because
   * the branch that runs is not known yet.
   */
  #recordProgram(who: string, { kind, steps }: ProgramOperation, refused: string | null): void {
    const audited = programAccesses(steps).filter(({ interval }) => this.overlaps(interval));
    for (const action of ['write', 'read']) {
      const intervals = audited.filter((access) => access.action === action).map(({ interval }) => interval);
      const keys = [...new Set(intervals.filter(({ end }) => end === undefined).map(({ key }) => key))];
      this.#recordKeys(who, kind, { action, keys, refused });
      for (const { key, end } of intervals)
        if (end !== undefined) this.write(who, kind, { action, keys: [key], end, refused });
    }
  }

  /**
   * Records the result of an administrative request, or of one that can change schemas or rules, abort a rollout, or delete an apply
   * record. `answer` is null if the caller disconnected before the response.
   */
  recordResult(who: string, operation: Operation, answer: NodeAnswer | null): void {
    const { kind, ...details } = operation;
    if (isAdministration(operation)) return this.write(who, kind, { ...details, ...failureOf(answer) });
    const ruleWrite = ruleWriteOf(operation);
    if (ruleWrite !== null) return this.#recordRule(who, ruleWrite, failureOf(answer) ?? outcomeOf(answer));
    const confirmed = answer && confirmedSteps(operation, answer);
    if (confirmed !== null) return this.#recordDelivery(who, confirmed, {});
    if (!isPermissionCheck(operation))
      this.#recordDelivery(who, branchesOf(operation).flat(), failureOf(answer) ?? { unknown: timedOut });
  }

  /** Records the aborts, the deleted apply records and the changes of schemas among these steps. */
  #recordDelivery(who: string, steps: readonly TxnOperation[], outcome: object): void {
    for (const abort of abortsIn(steps)) this.write(who, ['abort', 'a rollout'], { ...abort, ...outcome });
    for (const prefix of forgottenIn(steps))
      this.write(who, ['delete', 'the apply record of a prefix'], { prefix, ...outcome });
    const changes = changesIn(steps).flatMap(({ key, value }) => {
      const place = placeOf(key);
      return place === null ? [] : { ...place, isDelete: value === null };
    });
    const changed = new Set(changes.flatMap(({ prefix, role }) => (role === 'current' ? prefix : [])));
    for (const { prefix, role, isDelete } of changes) {
      // A promotion and a removal drop a rollout's copies, and the entry for the schemas in force describes them.
      if (isDelete && role !== 'current' && changed.has(prefix)) continue;
      const verb = isDelete ? 'delete' : role === 'current' ? 'set' : 'store';
      this.write(who, [verb, schemaRecordNames[role]], { prefix, record: role, ...outcome });
    }
  }

  /**
   * Writes one audit entry. The detail `refused` is the reason for a rejection, and `unknown` the reason why the
   * outcome is unknown.
   */
  write(
    who: string,
    action: AuditAction,
    { refused = null, ...details }: Readonly<Record<string, unknown>> = {},
  ): void {
    const isName = typeof action === 'string';
    const outcome = refused !== null ? `${isName ? '' : ','} refused` : 'unknown' in details ? ', outcome unknown' : '';
    const what = isName ? action : `${outcome === '' ? pastTenses[action[0]] : `tried to ${action[0]}`} ${action[1]}`;
    this.#log.info({ who, what, ...details, ...(refused === null ? {} : { refused }) }, `${who}: ${what}${outcome}`);
  }

  /** Whether the interval includes an audited key. */
  overlaps(interval: KeyInterval): boolean {
    return this.#prefixes.some((prefix) => intersection(interval, prefixInterval(prefix)) !== null);
  }

  /** Whether calls on this key are recorded. A read of a shorter prefix also returns audited keys. */
  covers(key: string, isRange: boolean): boolean {
    return this.#prefixes.some((prefix) => key.startsWith(prefix) || (isRange && prefix.startsWith(key)));
  }
}

/** `apply` tests its rights with the `else` branch of a transaction without conditions, which never runs. */
function isPermissionCheck(operation: Operation): boolean {
  return operation.kind === 'txn' && operation.compares.length + operation.then.length === 0;
}

function nameOf(operation: Operation): string {
  return isPermissionCheck(operation) ? 'permission check' : operation.kind;
}

const timedOut = 'the write timed out';

/** The details of an audit entry for a request that has no result. */
function failureOf(answer: NodeAnswer | null): object | null {
  if (answer === null) return { unknown: 'the caller stopped waiting' };
  if (answer.kind !== 'error') return null;
  const isRefused = errorEntry(answer.code).definite;
  return { [isRefused ? 'refused' : 'unknown']: `${answer.code}: ${answer.detail}` };
}

/** A write that timed out while it waited for other regions is applied. */
function outcomeOf(answer: NodeAnswer | null): object {
  const outcome = answer?.kind === 'key' ? answer.outcome : undefined;
  if (outcome === 'applied') return {};
  return { [outcome === 'notApplied' ? 'refused' : 'unknown']: timedOut };
}

function auditLogger(log: Log): Log {
  // The level `silent` disables the audit log too.
  return log.child({ audit: true }, log.level === 'silent' ? {} : { level: 'info' });
}
