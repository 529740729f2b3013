/* The calls on the history of registers. Revisions belong to one region, so these calls never fail over. */
import { assertPresent, utf8Decode } from '@skerry/base';
import {
  deadlineChange,
  historyStatusOf,
  readDifferences,
  rollback,
  type Answer,
  type AskOperation,
  type HistoryStatus,
  type PastState,
} from '@skerry/protocol';
import { answerOf, expect } from '../answers.ts';
import { checkKinds, wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import type { CallOptions, Form, GetOptions, MessageOptions, Response, ValueOf, WithGlobal } from '../types.ts';
import { checkKey, checkPrefix, responseIn, responseOf, toChange, toEntry } from '../values.ts';
import { checkOptions } from '../unknown-options.ts';
import type { CallRunner } from './call-runner.ts';
import type {
  Change,
  DiffOptions,
  DiffResponse,
  HistoryOptions,
  HistoryPage,
  PurgeResponse,
  RollbackOptions,
  RollbackResponse,
} from './history-types.ts';
import { timeoutError, type Subject } from './timeouts.ts';
import { inCurrentRegion } from './scopes.ts';

const pageLimitDefault = 256;
const callNames = ['blocking', 'timeoutMs', 'signal', 'failover', 'regions'];
const historyNames = ['prefix', 'since', 'limit', 'before', 'afterRevisions', 'consistent', 'as', ...callNames];
const diffNames = ['prefix', 'revision', 'time', 'as', ...callNames];
const rollbackNames = ['dryRun', 'atomic', 'all', 'ifVersion', 'message', 'skipSchema', 'bypass', ...diffNames];

/** Implements `Client.history`. */
export async function readHistory<F extends Form>(
  calls: CallRunner,
  key: string,
  options: HistoryOptions<F>,
): Promise<HistoryPage<ValueOf<F>>> {
  check('history()', options, historyNames);
  const { prefix = false, consistent = true, since, afterRevisions, limit = pageLimitDefault } = options;
  const form = options.as ?? ('text' as F);
  const query = {
    key: checkName(key, prefix),
    prefix,
    consistent,
    ...(since != null && { sinceMs: timeOf(since, 'since') }),
    ...(afterRevisions !== undefined && { afterRevisions }),
  };
  const wanted = Math.min(limit, calls.limits?.listLimitMax ?? limit);
  const call = calls.timeouts.start(options);
  // Access rules can empty a page, so the call continues until it has something to return.
  for (let before = options.before ?? null; ;) {
    const result = await calls.ask(
      { kind: 'history', ...query, limit: wanted, ...(before !== null && { before }) },
      call,
    );
    const { entries, next, conflicts, timeout } = answerOf(result, 'history');
    if (timeout) throw new SkerryError({ code: 'TIMEOUT' });
    before = next;
    if (entries.length === 0 && next !== null) continue;
    const changes = entries.map((entry): Change<ValueOf<F>> => ({
      ...(entry.purged === true ? toEntry(entry, form) : toChange(entry, form)),
      time: new Date(entry.timeMs),
    }));
    const region = assertPresent(result.region, 'the region of a response');
    return { entries: changes, next, conflicts, region, ...(result.behind && { behind: true }) };
  }
}

/** Implements `Client.diff`. */
export async function readDiff<F extends Form>(
  calls: CallRunner,
  key: string,
  options: DiffOptions<F>,
): Promise<DiffResponse<ValueOf<F>>> {
  check('diff()', options, diffNames);
  const past = pastOf(key, options);
  const form = options.as ?? ('text' as F);
  const entries = await readDifferences(
    requester(calls, calls.timeouts.startBulk(options)),
    past,
    calls.limits?.listLimitMax ?? pageLimitDefault,
  );
  if ('kind' in entries) throw new SkerryError(entries);
  const changes = entries.map(({ key: changed, value, current, purged, otherType, expiresAtMs }) => ({
    key: changed,
    from: textOrBytes(value, form),
    to: textOrBytes(current?.value ?? null, form),
    version: current?.version ?? null,
    ...deadlineChange(expiresAtMs, current?.expiresAtMs),
    ...(purged && { purged }),
    ...(otherType && { otherType }),
  }));
  return { changes, region: calls.home };
}

/** Implements `Client.rollback`. */
export async function restorePastValues<F extends Form>(
  calls: CallRunner,
  key: string,
  options: RollbackOptions<F>,
): Promise<RollbackResponse<ValueOf<F>>> {
  check('rollback()', options, rollbackNames);
  checkName(key, options.prefix ?? false);
  const run = (limited: RollbackOptions<F>): Promise<RollbackResponse<ValueOf<F>>> =>
    rollBack(calls, key, limited).catch((error: unknown) => {
      // The timeout of a write is a response, so this is the timeout of a read before the first write.
      const isEarly = error instanceof SkerryError && error.code === 'TIMEOUT' && error.ticket === null;
      throw isEarly && calls.timeouts.throws(options) ? timeoutError({ outcome: 'notApplied' }, { key }) : error;
    });
  return calls.writeInSteps({ key, isPrefix: options.prefix, isBulk: true, errorOf: rollbackTimeout }, options, run);
}

function rollbackTimeout(
  { outcome, ticket, region, applied, changes }: RollbackResponse<unknown>,
  subject: Subject,
): SkerryError {
  const error = timeoutError(
    { outcome: outcome === 'planned' ? null : outcome, ticket: ticket ?? null, region },
    subject,
  );
  if (applied === 0 || applied === changes.length) return error;
  return new SkerryError({
    code: 'TIMEOUT',
    detail: `${applied} of ${changes.length} keys were rolled back; repeat the call for the others`,
    outcome: error.outcome,
    region,
    ...(ticket !== undefined && { ticket }),
  });
}

async function rollBack<F extends Form>(
  calls: CallRunner,
  key: string,
  options: RollbackOptions<F>,
): Promise<RollbackResponse<ValueOf<F>>> {
  const past = pastOf(key, options);
  const { dryRun, atomic, all, ifVersion, message } = options;
  if (past.prefix && key === '' && all !== true && dryRun !== true)
    throw new TypeError('prefix: an empty prefix rolls back every key; pass { all: true } to confirm');
  // The first response brings the node's limits.
  if (calls.limits === null) await readStatus(calls, options);
  const limits = calls.limits ?? { txnOperationsMax: 2, frameBytesMax: 0, listLimitMax: 1 };
  const request = { ...past, dryRun, atomic, ifVersion, message: message ?? undefined, limits };
  const result = await rollback(requester(calls, options), request);
  if (result.kind === 'error') throw new SkerryError(result);
  const { kind: _, changes, ...rest } = result;
  const form = options.as ?? ('text' as F);
  return {
    ...rest,
    valid: !rest.timeout && (rest.outcome === 'applied' || rest.outcome === 'planned'),
    changes: changes.map(({ flags: __, ...change }) => ({
      ...change,
      from: textOrBytes(change.from, form),
      to: textOrBytes(change.to, form),
    })),
    region: calls.home,
  };
}

/** Implements `Client.purge`. */
export async function purgeHistory(calls: CallRunner, key: string, given: CallOptions): Promise<PurgeResponse> {
  check('purge()', given, callNames);
  const options = calls.timeouts.start(given);
  const { settlement, ticket, region } = await calls.ask({ kind: 'purge', key: checkKey(key) }, options);
  if (settlement.kind !== 'expired') {
    const response = responseOf<never>({ ...expect(settlement.answer, 'key'), region }, null);
    // The purge has happened, so a read that fails, for example without read access, must not fail the call.
    const query = { limit: 1, consistent: false, blocking: false, ...(options.signal && { signal: options.signal }) };
    const page = await readHistory(calls, key, calls.timeouts.inherit(query, options)).catch(() => null);
    return page?.conflicts === true ? { ...response, conflicts: true } : response;
  }
  const outcome = settlement.outcome ?? 'undecided';
  const expired = { valid: false, timeout: true, value: null, version: null, outcome, region };
  return responseOf<never>({ ...expired, ...(ticket !== null && { ticket }) }, null);
}

/** Implements `Client.historyStatus`. */
export async function readHistoryStatus(
  calls: CallRunner,
  options: CallOptions & { readonly under?: string },
): Promise<HistoryStatus> {
  check('historyStatus()', options, ['under', ...callNames]);
  return readStatus(calls, options, checkPrefix(options.under ?? ''));
}

/** Implements `Client.setHistory`. */
export async function switchHistory(calls: CallRunner, enabled: boolean, options: CallOptions): Promise<HistoryStatus> {
  check('setHistory()', options, callNames);
  return historyStatusOf(answerOf(await calls.ask({ kind: 'setHistory', enabled }, options), 'historyStatus'));
}

/** Implements `Client.get` with the option `revision` or `time`. */
export async function getPastValue<F extends Form>(
  calls: CallRunner,
  key: string,
  options: WithGlobal<GetOptions<F>>,
): Promise<Response<ValueOf<F>>> {
  const { revision, time, consistent = true } = options;
  const point = {
    ...(revision != null && { revision }),
    // A region that was filled from another one would otherwise claim that the key did not exist.
    ...(time != null && { timeMs: timeOf(time, 'time'), recordedOnly: true as const }),
  };
  const query = { key, prefix: false, after: '', limit: 1, consistent, changedOnly: false, ...point };
  const { settlement, region } = await calls.ask({ kind: 'range', ...query }, options);
  const page = settlement.kind === 'expired' ? null : expect(settlement.answer, 'range');
  const { value = null, version = null, purged = false, expiresAtMs } = page?.entries[0] ?? {};
  const when = revision == null ? 'that time' : `revision ${revision}`;
  if (purged) throw new SkerryError({ code: 'HISTORY_TRIMMED', detail: `the value at ${when} was purged` });
  const timeout = page?.timeout ?? true;
  return responseIn(options.as ?? ('text' as F))({
    valid: !timeout,
    timeout,
    value,
    version,
    region,
    ...(expiresAtMs !== undefined && { expiresAtMs }),
  });
}

async function readStatus(calls: CallRunner, options: CallOptions, prefix = ''): Promise<HistoryStatus> {
  const query = { kind: 'historyStatus', ...(prefix !== '' && { prefix }) } as const;
  return historyStatusOf(answerOf(await calls.ask(query, { ...options, regions: 1 }), 'historyStatus'));
}

/** Returns the function through which the diff and rollback algorithms of `@skerry/protocol` send their requests. */
function requester(calls: CallRunner, options: CallOptions & MessageOptions): AskOperation {
  return async (operation): Promise<Answer> => {
    const { settlement, ticket } = await calls.ask(operation, { ...options, ...inCurrentRegion, failover: false });
    if (settlement.kind !== 'expired') return settlement.answer;
    if (operation.kind !== 'txn') throw new SkerryError({ code: 'TIMEOUT' });
    const outcome = settlement.outcome ?? 'undecided';
    return { kind: 'txn', timeout: true, outcome, succeeded: false, results: [], ...(ticket !== null && { ticket }) };
  };
}

/** Returns a value that is not UTF-8 as bytes, so that it neither fails a whole prefix nor looks like a missing key. */
function textOrBytes<F extends Form>(bytes: Uint8Array | null, form: F): ValueOf<F> | Uint8Array | null {
  if (bytes === null) return null;
  return (form === 'bytes' ? null : (utf8Decode(bytes) as ValueOf<F> | null)) ?? bytes.slice();
}

function checkName(key: string, prefix: boolean): string {
  if (typeof prefix !== 'boolean') throw wrongKind('prefix', 'a boolean', prefix);
  return prefix ? checkPrefix(key) : checkKey(key);
}

function pastOf(key: string, options: DiffOptions): PastState {
  const { prefix = false, revision, time } = options;
  const timeMs = time == null ? undefined : timeOf(time, 'time');
  return { key: checkName(key, prefix), prefix, revision: revision ?? undefined, timeMs };
}

function timeOf(time: Date | number, what: string): number {
  const timeMs: unknown = typeof time === 'object' ? time.valueOf() : time;
  if (typeof timeMs !== 'number' || !Number.isFinite(timeMs))
    throw wrongKind(what, 'a valid Date, or milliseconds since the Unix epoch', time);
  return Math.max(0, Math.floor(timeMs));
}

function check(place: string, options: object, known: readonly string[]): void {
  checkKinds(options);
  checkOptions(place, options, new Set(known));
}
