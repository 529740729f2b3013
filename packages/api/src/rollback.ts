import { equalBytes, utf8Length } from '@skerry/base';
import type { Answer, Outcome } from './answers.ts';
import type { ErrorCode } from './errors.ts';
import { messageBytesMax, type RangeEntry } from './history.ts';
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

/** Without `revision` and `timeMs`, a single key returns to its previous value. */
export interface RollbackRequest extends PastState {
  readonly dryRun?: boolean | undefined;
  /** If false, a rollback that exceeds one transaction runs as several. The default is true. */
  readonly atomic?: boolean | undefined;
  /** The version that a single key must have; null: it must not exist. */
  readonly ifVersion?: string | null | undefined;
  readonly message?: string | undefined;
  readonly limits: { readonly txnOperationsMax: number; readonly frameBytesMax: number; readonly listLimitMax: number };
}

export interface RollbackChange {
  readonly key: string;
  /** The current value and its version; null: the key does not exist. */
  readonly from: Uint8Array | null;
  readonly version: string | null;
  /** The value to restore; null: the key is deleted. */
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
  /** How many of the changes, from the first, are known to be written. */
  readonly applied: number;
  readonly changes: readonly RollbackChange[];
  readonly skipped: readonly SkippedKey[];
  /** A key that caused the outcome `refused`, if it could be determined. */
  readonly refusedKey?: string;
  readonly timeout: boolean;
  readonly ticket?: string;
}

/** A prefix rollback leaves locks, elections and leased keys to their holders: an old fencing token would break mutual exclusion. */
const recipeKey = /^skerry\/(?:lock|election)\//;
/** The caller holds all differences in memory, and HTTP returns them in one response. */
const differenceBytesMax = 256 * 1_024 * 1_024;
/** Upper bounds for the encoding of one change without its key and value, and of the rest of a request. */
const changeOverheadBytes = 256;
const requestOverheadBytes = 1_024 + messageBytesMax;

/** Reads all registers whose value in the past differs from the current one, in key order. */
export async function readDifferences(
  ask: AskOperation,
  { key, prefix, revision, timeMs, recordedOnly }: PastState,
  limit: number,
): Promise<readonly RangeEntry[] | ErrorAnswer> {
  const at = {
    ...(revision !== undefined && { revision }),
    ...(timeMs !== undefined && { timeMs }),
    ...(recordedOnly === true && { recordedOnly }),
  };
  const entries: RangeEntry[] = [];
  let bytes = 0;
  for (let after: string | null = ''; after !== null;) {
    const page = await ask({ kind: 'range', key, prefix, after, limit, consistent: true, changedOnly: true, ...at });
    if (page.kind !== 'range' || page.timeout) return readFailure(page);
    for (const entry of page.entries) {
      entries.push(entry);
      bytes +=
        changeOverheadBytes + entry.key.length + (entry.value?.length ?? 0) + (entry.current?.value?.length ?? 0);
    }
    if (bytes > differenceBytesMax)
      return failure('LIMIT_EXCEEDED', `the differences exceed ${differenceBytesMax} bytes; use a longer prefix`);
    after = page.next;
  }
  return entries;
}

export async function rollback(ask: AskOperation, request: RollbackRequest): Promise<RollbackResult | ErrorAnswer> {
  const plan = await planOf(ask, request);
  if ('kind' in plan) return plan;
  const { changes, skipped, isExpected } = plan;
  const { txnOperationsMax, frameBytesMax } = request.limits;
  const batches = batchesOf(changes, request.limits);
  const result = {
    kind: 'rollback',
    atomic: batches.length <= 1,
    applied: 0,
    changes,
    skipped,
    timeout: false,
  } as const;
  if (!isExpected) return { ...result, outcome: 'refused', refusedKey: request.key };
  if (request.dryRun === true) return { ...result, outcome: 'planned' };
  if (!result.atomic && request.atomic !== false)
    return failure(
      'TXN_TOO_LARGE',
      `rolling back ${changes.length} keys is not atomic, because one transaction takes at most ${Math.floor(txnOperationsMax / 2)} keys ` +
        `and ${frameBytesMax} bytes. Nothing was changed. Use a longer prefix, or allow a rollback that is not atomic`,
    );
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
      const refusedKey = await changedKeyOf(ask, request, batch);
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
  batch: readonly RollbackChange[],
): Promise<string | undefined> {
  if (batch.length === 1) return batch[0]?.key;
  const entries = await readDifferences(ask, request, request.limits.listLimitMax).catch(() => null);
  if (entries === null || 'kind' in entries) return undefined;
  const versions = new Map(
    entries.filter(({ otherType }) => otherType !== true).map(({ key, current }) => [key, current?.version]),
  );
  return batch.find(({ key, version }) => versions.get(key) !== version)?.key;
}

interface Plan {
  readonly skipped: readonly SkippedKey[];
  readonly changes: readonly RollbackChange[];
  /** False if the key does not have the version that the caller expects. */
  readonly isExpected: boolean;
}

async function planOf(ask: AskOperation, request: RollbackRequest): Promise<Plan | ErrorAnswer> {
  const { prefix, revision, timeMs, ifVersion } = request;
  if (prefix && ifVersion !== undefined) return failure('BAD_REQUEST', 'ifVersion applies only to a single key');
  if (revision === undefined && timeMs === undefined)
    return prefix
      ? failure('BAD_REQUEST', 'rolling back a prefix requires a time or a revision')
      : undoPlan(ask, request);
  // A mistaken time, such as one in seconds, would otherwise delete every key.
  const differences = await readDifferences(ask, { ...request, recordedOnly: true }, request.limits.listLimitMax);
  if ('kind' in differences) return differences;
  if (!prefix && differences[0]?.otherType === true) return otherTypeFailure(request.key);
  const entries: RangeEntry[] = [];
  const skipped: SkippedKey[] = [];
  for (const entry of differences) {
    const reason = prefix ? reasonToSkip(entry) : null;
    if (reason === null) entries.push(entry);
    else skipped.push({ key: entry.key, reason });
  }
  const late = entries.find((entry) => entry.arrivedLate);
  if (late !== undefined)
    return failure(
      'HISTORY_TRIMMED',
      `${JSON.stringify(late.key)} reached this region only after that time, and may have existed before; roll back in the region that wrote it`,
    );
  const purged = entries.find((entry) => entry.purged);
  if (purged !== undefined) return purgedFailure(purged.key, purged.modRevision);
  const changes = entries.map(({ key, value, current, flags }) => ({
    key,
    from: current?.value ?? null,
    to: value,
    ...(flags !== undefined && { flags }),
    version: current?.version ?? null,
  }));
  return {
    changes,
    skipped,
    isExpected: ifVersion === undefined || changes.every(({ version }) => version === ifVersion),
  };
}

function reasonToSkip({ key, leased, otherType }: RangeEntry): SkippedKey['reason'] | null {
  if (recipeKey.test(key)) return 'lock';
  if (otherType === true) return 'otherType';
  return leased === true ? 'leased' : null;
}

/** Undoes the key's latest change. One read returns both values, so no write can come between them. */
async function undoPlan(ask: AskOperation, { key, ifVersion }: RollbackRequest): Promise<Plan | ErrorAnswer> {
  const page = await ask({ kind: 'history', key, prefix: false, limit: 2, consistent: true });
  if (page.kind !== 'history' || page.timeout) return readFailure(page);
  const [latest, previous] = page.entries;
  if (latest === undefined || previous === undefined)
    return failure('NOT_FOUND', `the history of ${JSON.stringify(key)} has no previous value`);
  if (previous.purged) return purgedFailure(key, previous.revision);
  if (latest.deleted) {
    // The history does not show that another type has taken the place of the register.
    const differences = await readDifferences(ask, { key, prefix: false, revision: previous.revision }, 1);
    if ('kind' in differences) return differences;
    if (differences[0]?.otherType === true) return otherTypeFailure(key);
  }
  const [from, to] = [latest.value, previous.value];
  const { flags } = previous;
  const version = latest.deleted ? null : latest.version;
  const isSame = from !== null && to !== null && equalBytes(from, to) && latest.flags === flags;
  const isExpected = ifVersion === undefined || ifVersion === version;
  return {
    changes: isSame ? [] : [{ key, from, to, version, ...(flags !== undefined && { flags }) }],
    skipped: [],
    isExpected,
  };
}

function batchesOf(changes: readonly RollbackChange[], limits: RollbackRequest['limits']): RollbackChange[][] {
  const batches: RollbackChange[][] = [];
  let bytes = 0;
  for (const change of changes) {
    // The client reserves three bytes per character, and the key appears in the condition and in the write.
    const size = changeOverheadBytes + 6 * utf8Length(change.key) + (change.to?.length ?? 0);
    const last = batches.at(-1);
    if (
      last !== undefined &&
      2 * (last.length + 1) <= limits.txnOperationsMax &&
      bytes + size <= limits.frameBytesMax
    ) {
      last.push(change);
      bytes += size;
    } else {
      batches.push([change]);
      bytes = requestOverheadBytes + size;
    }
  }
  return batches;
}

function transactionOf(changes: readonly RollbackChange[], message: string | undefined): Operation {
  return {
    kind: 'txn',
    compares: changes.map(({ key, version }): Compare => ({ kind: 'version', key, relation: '=', version })),
    then: changes.map(({ key, to, flags }): TxnOperation =>
      to === null ? { kind: 'delete', key } : { kind: 'set', key, value: to, ...(flags !== undefined && { flags }) },
    ),
    otherwise: [],
    ...(message !== undefined && { message }),
  };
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
