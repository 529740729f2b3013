import { compareText, equalBytes, utf8Length } from '@skerry/base';
import type { Answer, Outcome } from './answers.ts';
import type { ErrorCode } from './errors.ts';
import { messageBytesMax, type HistoryEntry, type RangeEntry } from './history.ts';
import type { Compare, Operation, TxnOperation } from './operations.ts';

/* A rollback is a read of the history followed by conditional writes. The client and the HTTP API share this implementation. */

/** Sends one operation to a fixed region, and adds the write ID to a transaction. */
export type AskOperation = (operation: Operation) => Promise<Answer>;

type ErrorAnswer = Extract<Answer, { readonly kind: 'error' }>;

/** A key or prefix, and a point in its history. */
export interface PastState {
  readonly key: string;
  readonly prefix: boolean;
  readonly revision?: number | undefined;
  readonly timeMs?: number | undefined;
  /** If true, a time before the history began is an error. */
  readonly recordedOnly?: boolean;
}

/** Without `revision` and `timeMs`, a single key returns to its last different value. */
export interface RollbackRequest extends PastState {
  readonly dryRun?: boolean | undefined;
  /** If false, a rollback that exceeds one transaction runs as several. The default is true. */
  readonly atomic?: boolean | undefined;
  /** The version that a single key must have, or null if the key must not exist. */
  readonly ifVersion?: string | null | undefined;
  readonly message?: string | undefined;
  readonly limits: { readonly txnOperationsMax: number; readonly frameBytesMax: number; readonly listLimitMax: number };
  /**
   * Reserves memory for a difference before it is kept. Returning an error aborts the rollback before its first write.
   */
  readonly reserve?: ((difference: RangeEntry) => ErrorAnswer | null) | undefined;
}

/** The deadlines of the two sides of a difference, in milliseconds since the Unix epoch. */
export interface DeadlineChange {
  /** The deadline of `from`. Absent if it has none. */
  readonly fromExpiresAtMs?: number;
  /** The deadline of `to`. Absent if it has none. */
  readonly toExpiresAtMs?: number;
}

export function deadlineChange(fromMs: number | undefined, toMs: number | undefined): DeadlineChange {
  return {
    ...(fromMs !== undefined && { fromExpiresAtMs: fromMs }),
    ...(toMs !== undefined && { toExpiresAtMs: toMs }),
  };
}

export interface RollbackChange extends DeadlineChange {
  readonly key: string;
  /** The current value. It and `version` are null if the key does not exist. */
  readonly from: Uint8Array | null;
  readonly version: string | null;
  /** The value to restore, or null to delete the key. If `from` is null too, the change removes a hidden value. */
  readonly to: Uint8Array | null;
  /** The flags to restore, unless they are 0. */
  readonly flags?: string;
}

/** A key that differs from its past value, but that a prefix rollback leaves unchanged. */
export interface SkippedKey {
  /** The key that was skipped. */
  readonly key: string;
  /** `lock`: it belongs to a lock or election. `leased`: its past or current value has a lease. `otherType`: it is no register now. */
  readonly reason: 'lock' | 'leased' | 'otherType';
}

export interface RollbackResult {
  readonly kind: 'rollback';
  /** `refused`: a key changed after it was read. `planned`: a dry run. */
  readonly outcome: Outcome | 'planned';
  /** The changes fit into one transaction. */
  readonly atomic: boolean;
  /** The number of leading entries of `changes` that are known to have been written. */
  readonly applied: number;
  readonly changes: readonly RollbackChange[];
  readonly skipped: readonly SkippedKey[];
  /** The keys that stay unchanged because the deadline of their past value has passed. Absent if there are none. */
  readonly expired?: readonly string[];
  /** A key that caused the outcome `refused`, if it could be determined. */
  readonly refusedKey?: string;
  readonly timeout: boolean;
  readonly ticket?: string;
}

/** A prefix rollback leaves locks, elections and leased keys to their holders: an old fencing token would break mutual exclusion. */
const recipeKey = /^skerry\/(?:lock|election)\//;

/** True for the keys of locks and elections, which only their holders may write. */
export function isRecipeKey(key: string): boolean {
  return recipeKey.test(key);
}

/** Limits the total size of the differences, because the caller holds all of them in memory. */
export const differenceBytesMax: number = 256 * 1_024 * 1_024;
/** Upper bounds for the encoding of one change without its key and value, and of the rest of a request. */
const changeOverheadBytes = 256;
const requestOverheadBytes = 1_024 + messageBytesMax;

/** Reads all registers whose value or deadline in the past differs from the current one, in key order. */
export async function readDifferences(
  ask: AskOperation,
  past: PastState,
  limit: number,
): Promise<readonly RangeEntry[] | ErrorAnswer> {
  const entries: RangeEntry[] = [];
  for await (const page of differencePages(ask, past, { limit })) {
    if ('kind' in page) return page;
    // A hidden value does not differ from a missing one.
    for (const entry of page) if (entry.version !== null || entry.current?.version !== null) entries.push(entry);
  }
  return entries;
}

/** Yields the differences above the key `after`, page by page. An error is the last item. */
async function* differencePages(
  ask: AskOperation,
  { key, prefix, revision, timeMs, recordedOnly }: PastState,
  { limit, after: start = '' }: { readonly limit: number; readonly after?: string },
): AsyncGenerator<readonly RangeEntry[] | ErrorAnswer, void, undefined> {
  const at = {
    ...(revision !== undefined && { revision }),
    ...(timeMs !== undefined && { timeMs }),
    ...(recordedOnly === true && { recordedOnly }),
  };
  let bytes = 0;
  for (let after: string | null = start; after !== null;) {
    const page = await ask({ kind: 'range', key, prefix, after, limit, consistent: true, changedOnly: true, ...at });
    if (page.kind !== 'range' || page.timeout) return yield readFailure(page);
    for (const { key: changed, value, current } of page.entries)
      bytes += changeOverheadBytes + changed.length + (value?.length ?? 0) + (current?.value?.length ?? 0);
    if (bytes > differenceBytesMax)
      return yield failure('LIMIT_EXCEEDED', `the differences exceed ${differenceBytesMax} bytes; use a longer prefix`);
    yield page.entries;
    after = page.next;
  }
}

export async function rollback(ask: AskOperation, request: RollbackRequest): Promise<RollbackResult | ErrorAnswer> {
  const plan = await planOf(ask, request);
  if ('kind' in plan) return plan;
  const { batches, skipped, expired, isExpected } = plan;
  const changes = batches.flat();
  const result = {
    kind: 'rollback',
    atomic: batches.length <= 1,
    applied: 0,
    changes,
    skipped,
    ...(expired.length > 0 && { expired }),
    timeout: false,
  } as const;
  if (!isExpected) return { ...result, outcome: 'refused', refusedKey: request.key };
  if (request.dryRun === true) return { ...result, outcome: 'planned' };
  let applied = 0;
  for (const batch of batches) {
    const answer = await ask(transactionOf(batch, request.message));
    if (answer.kind === 'error')
      return applied === 0
        ? answer
        : { ...answer, detail: `${answer.detail}; ${applied} keys were already rolled back` };
    if (answer.kind !== 'txn') return readFailure(answer);
    const { outcome, timeout, ticket } = answer;
    if (outcome !== 'applied') return { ...result, applied, outcome, timeout, ...(ticket !== undefined && { ticket }) };
    if (!answer.succeeded) {
      const refusedKey = await changedKeyOf(ask, request, { batch, after: changes[applied - 1]?.key ?? '' });
      return { ...result, applied, outcome: 'refused', ...(refusedKey !== undefined && { refusedKey }) };
    }
    applied += batch.length;
    // Other regions did not confirm the write in time.
    if (timeout) return { ...result, applied, timeout, outcome: applied < changes.length ? 'notApplied' : 'applied' };
  }
  return { ...result, applied, outcome: 'applied' };
}

/** A transaction does not say which condition failed, so this reads the keys again. A failed read must not hide the refusal. */
async function changedKeyOf(
  ask: AskOperation,
  request: RollbackRequest,
  { batch, after }: { readonly batch: readonly RollbackChange[]; readonly after: string },
): Promise<string | undefined> {
  if (batch.length === 1) return batch[0]?.key;
  const lastKey = batch.at(-1)?.key ?? '';
  const unconfirmed = new Map(batch.map(({ key, version }) => [key, version]));
  try {
    for await (const page of differencePages(ask, request, { limit: request.limits.listLimitMax, after })) {
      if ('kind' in page) return undefined;
      for (const { key, current, otherType } of page)
        if (otherType !== true && unconfirmed.get(key) === current?.version) unconfirmed.delete(key);
      if (compareText(page.at(-1)?.key ?? '', lastKey) >= 0) break;
    }
  } catch {
    return undefined;
  }
  return [...unconfirmed.keys()][0];
}

interface Plan {
  readonly skipped: readonly SkippedKey[];
  readonly expired: readonly string[];
  /** The changes in key order, one list per transaction. */
  readonly batches: readonly (readonly RollbackChange[])[];
  /** False if the key does not have the version that the caller expects. */
  readonly isExpected: boolean;
}

/** Stops reading at the first difference that rules the rollback out. */
async function planOf(ask: AskOperation, request: RollbackRequest): Promise<Plan | ErrorAnswer> {
  const { prefix, revision, timeMs, ifVersion, limits } = request;
  if (prefix && ifVersion !== undefined) return failure('BAD_REQUEST', 'ifVersion applies only to a single key');
  if (revision === undefined && timeMs === undefined)
    return prefix
      ? failure('BAD_REQUEST', 'rolling back a prefix requires a time or a revision')
      : undoPlan(ask, request);
  const mustBeAtomic = request.dryRun !== true && request.atomic !== false;
  const batches = new Batches(limits);
  const skipped: SkippedKey[] = [];
  const expired: string[] = [];
  // A mistaken time, such as one in seconds, would otherwise delete every key.
  for await (const page of differencePages(ask, { ...request, recordedOnly: true }, { limit: limits.listLimitMax })) {
    if ('kind' in page) return page;
    for (const entry of page) {
      const reason = entry.expired === true ? 'expired' : prefix ? reasonToSkip(entry) : null;
      const problem = (reason === null ? problemOf(entry) : null) ?? request.reserve?.(entry) ?? null;
      if (problem !== null) return problem;
      if (reason === null) batches.add(changeOf(entry));
      else if (reason === 'expired') expired.push(entry.key);
      else skipped.push({ key: entry.key, reason });
      if (mustBeAtomic && batches.all.length > 1) return notAtomicFailure(limits);
    }
  }
  const isExpected = ifVersion === undefined || batches.all.flat().every(({ version }) => version === ifVersion);
  return { batches: batches.all, skipped, expired, isExpected };
}

/** Why the key cannot return to its past value; null if it can. */
function problemOf({ key, otherType, arrivedLate, purged, modRevision }: RangeEntry): ErrorAnswer | null {
  if (otherType === true) return otherTypeFailure(key);
  if (arrivedLate === true)
    return failure(
      'HISTORY_TRIMMED',
      `${JSON.stringify(key)} reached this region only after that time, and may have existed before; roll back in the region that wrote it`,
    );
  return purged ? purgedFailure(key, modRevision) : null;
}

function changeOf({ key, value, current, flags, expiresAtMs }: RangeEntry): RollbackChange {
  const [from, version] = [current?.value ?? null, current?.version ?? null];
  return {
    key,
    from,
    to: value,
    ...(flags !== undefined && { flags }),
    version,
    ...deadlineChange(current?.expiresAtMs, expiresAtMs),
  };
}

function reasonToSkip({ key, leased, otherType }: RangeEntry): SkippedKey['reason'] | null {
  if (recipeKey.test(key)) return 'lock';
  if (otherType === true) return 'otherType';
  return leased === true ? 'leased' : null;
}

/**
 * Plans undoing the latest change of the key's value. The write is conditional on the latest version, so a concurrent
 * write makes the rollback fail.
 */
async function undoPlan(ask: AskOperation, { key, ifVersion, limits }: RollbackRequest): Promise<Plan | ErrorAnswer> {
  const found = await lastDifference(ask, key, limits.listLimitMax);
  if ('kind' in found) return found;
  const { latest, previous } = found;
  if (previous.purged) return purgedFailure(key, previous.revision);
  const version = latest.deleted ? null : latest.version;
  const plan = { batches: [], skipped: [], expired: [], isExpected: ifVersion === undefined || ifVersion === version };
  if (latest.deleted || previous.expiresAtMs !== undefined) {
    // The history shows neither that another type has taken the place of the register, nor the region's time.
    const differences = await readDifferences(ask, { key, prefix: false, revision: previous.revision }, 1);
    if ('kind' in differences) return differences;
    if (differences[0]?.expired === true) return { ...plan, expired: [key] };
    if (differences[0]?.otherType === true) return otherTypeFailure(key);
  }
  const { value: to, flags } = previous;
  const deadlines = deadlineChange(
    latest.deleted ? undefined : latest.expiresAtMs,
    previous.deleted ? undefined : previous.expiresAtMs,
  );
  const change = { key, from: latest.value, to, version, ...(flags !== undefined && { flags }), ...deadlines };
  return { ...plan, batches: [[change]] };
}

/** The key's latest change, and the last earlier one with another value or deadline. A deployment often writes the same value again. */
async function lastDifference(
  ask: AskOperation,
  key: string,
  limitMax: number,
): Promise<{ readonly latest: HistoryEntry; readonly previous: HistoryEntry } | ErrorAnswer> {
  let latest: HistoryEntry | undefined;
  let before: string | null = null;
  do {
    const range = before === null ? { limit: Math.min(2, limitMax) } : { limit: limitMax, before };
    const page: Answer = await ask({ kind: 'history', key, prefix: false, consistent: true, ...range });
    if (page.kind !== 'history' || page.timeout) return readFailure(page);
    for (const entry of page.entries) {
      if (latest === undefined) latest = entry;
      else if (!isSameValue(latest, entry)) return { latest, previous: entry };
    }
    before = page.next;
  } while (before !== null);
  return failure(
    'NOT_FOUND',
    `the history of ${JSON.stringify(key)} has no previous value that differs from the current one`,
  );
}

/** True if two changes wrote the same bytes, flags and deadline. */
export function isSameValue(a: HistoryEntry, b: HistoryEntry): boolean {
  if (a.value === null || b.value === null) return false;
  return a.flags === b.flags && a.expiresAtMs === b.expiresAtMs && equalBytes(a.value, b.value);
}

/** Divides changes into transactions that fit the limits. */
class Batches {
  readonly all: RollbackChange[][] = [];
  readonly #limits: RollbackRequest['limits'];
  /** The size of the last transaction. */
  #bytes = 0;

  constructor(limits: RollbackRequest['limits']) {
    this.#limits = limits;
  }

  add(change: RollbackChange): void {
    const { txnOperationsMax, frameBytesMax } = this.#limits;
    // The client reserves three bytes per character, and the key appears in the condition and in the write.
    const size = changeOverheadBytes + 6 * utf8Length(change.key) + (change.to?.length ?? 0);
    const last = this.all.at(-1);
    if (last !== undefined && 2 * (last.length + 1) <= txnOperationsMax && this.#bytes + size <= frameBytesMax) {
      last.push(change);
      this.#bytes += size;
    } else {
      this.all.push([change]);
      this.#bytes = requestOverheadBytes + size;
    }
  }
}

function transactionOf(changes: readonly RollbackChange[], message: string | undefined): Operation {
  return {
    kind: 'txn',
    compares: changes.map(({ key, version }): Compare => ({ kind: 'version', key, relation: '=', version })),
    then: changes.map(stepOf),
    otherwise: [],
    ...(message !== undefined && { message }),
  };
}

function stepOf({ key, to, flags, toExpiresAtMs }: RollbackChange): TxnOperation {
  if (to === null) return { kind: 'delete', key };
  const expiry = toExpiresAtMs !== undefined && { expiry: { kind: 'at', ms: toExpiresAtMs } as const };
  return { kind: 'set', key, value: to, ...(flags !== undefined && { flags }), ...expiry };
}

function notAtomicFailure({ txnOperationsMax, frameBytesMax }: RollbackRequest['limits']): ErrorAnswer {
  return failure(
    'TXN_TOO_LARGE',
    `the rollback is not atomic, because one transaction takes at most ${Math.floor(txnOperationsMax / 2)} keys and ` +
      `${frameBytesMax} bytes. Nothing was changed. Use a longer prefix, or allow a rollback that is not atomic`,
  );
}

function otherTypeFailure(key: string): ErrorAnswer {
  return failure('WRONG_TYPE', `${JSON.stringify(key)} is no longer a register; delete it before you roll it back`);
}

function purgedFailure(key: string, revision: number): ErrorAnswer {
  return failure('HISTORY_TRIMMED', `the value of ${JSON.stringify(key)} at revision ${revision} was purged`);
}

function readFailure(answer: Answer): ErrorAnswer {
  if (answer.kind === 'error') return answer;
  return 'timeout' in answer && answer.timeout
    ? failure('TIMEOUT', 'reading the history timed out; nothing was changed')
    : failure('MALFORMED_FRAME', `unexpected response of kind ${answer.kind}`);
}

function failure(code: ErrorCode, detail: string): ErrorAnswer {
  return { kind: 'error', code, detail };
}
