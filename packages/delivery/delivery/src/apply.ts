import { inCurrentRegion, type CallOptions, type Response, type TxnCompare, type TxnResponse } from '@skerry/client';
import { withBypassFallback } from './bypass-fallback.ts';
import {
  changeSetOf,
  keysPerTransaction,
  requireValidFiles,
  splitChangeSet,
  transactionOf,
  type ChangeSet,
  type Decisions,
} from './change-set.ts';
import { DeliveryError } from './errors.ts';
import type { Plan } from './plan-types.ts';
import { applyRecordKey } from './record.ts';
import { makeWay, restoredKeys, tidyUp, type TakeoverOptions } from './rollout/starting/abandoned.ts';
import { requireNoRollout } from './rollout/records/guard.ts';
import { forgetInstances } from './rollout/records/seen-marker.ts';
import { bypassFor, requireDirectWrite, type RuleDecisions } from './rules.ts';
import { readRecord } from './snapshot.ts';
import { bypassOptionOf, callOptionsOf, explainForbidden, limitsOf, type Store } from './store.ts';

/** Options for {@link apply}. A deadline applies to each transaction. */
export interface ApplyOptions extends Decisions, CallOptions, TakeoverOptions, Pick<RuleDecisions, 'bypass'> {
  /** Explains the change in the history and in the apply record. */
  readonly message?: string | undefined;
  /** The author in the apply record. The history always names the access token instead. */
  readonly author?: string | null;
  /** The time in the apply record, in milliseconds since the Unix epoch. The default is `Date.now`. */
  readonly wallClock?: () => number;
  /** If false, a change that exceeds one transaction runs as several. The default is true, which refuses such a change. */
  readonly atomic?: boolean;
  /** True of the paths that were left out of the plan. Their absence does not count as the revert of an open rollout. */
  readonly isExcluded?: (path: string) => boolean;
  /** Called after each transaction with the number of keys written so far. */
  readonly onProgress?: (written: number, total: number) => void;
}

/** The result of {@link apply}. */
export interface ApplyResult extends Pick<TxnResponse, 'timeout' | 'ticket' | 'replicatedTo'> {
  /** True if all changes were written, and have reached the regions that `regions` asks for. */
  readonly valid: boolean;
  /**
   * The outcome of the last transaction, or `unchanged` if none was needed. It is `refused` if a key or the record has changed since
   * the plan. After any failure, a new plan shows the remaining changes.
   */
  readonly outcome: TxnResponse['outcome'] | 'unchanged';
  /** The number of keys that are known to be written or deleted. */
  readonly written: number;
  /** The number of keys that the apply set out to write or delete. */
  readonly total: number;
}

/** Returns the transactions that {@link apply} would run, and throws the {@link DeliveryError} with which it would refuse. */
export function prepare(db: Pick<Store, 'limits'>, plan: Plan, options: ApplyOptions = {}): ChangeSet[] {
  requireValidFiles(plan, options);
  requireDirectWrite(plan, options);
  return partsOf(db, plan, options);
}

/** Like {@link prepare}, but it ignores protections and freezes. */
export function partsOf(db: Pick<Store, 'limits'>, plan: Plan, options: ApplyOptions): ChangeSet[] {
  const { author = null, message = null, atomic = true, wallClock = Date.now } = options;
  const whole = changeSetOf(plan, options, { author, message, timeMs: wallClock() });
  if (whole === null) return [];
  const limits = limitsOf(db);
  const parts = splitChangeSet(whole, plan.record, limits);
  if (parts.length === 1 || !atomic) return parts;
  throw new DeliveryError(
    'NOT_ATOMIC',
    `changing ${whole.changes.length} keys exceeds one transaction (${keysPerTransaction(limits)} keys, ${limits.frameBytesMax} bytes). Use --no-atomic to write them in ${parts.length} transactions`,
  );
}

/**
 * Writes the changes of a plan and the apply record in one transaction. It needs `write` on the whole prefix, or a bypass. It first aborts an open
 * rollout that has failed, is unattended and past its deadline, or was reverted by `head`. It refuses if another one is open.
 * Protected keys need `startRollout` instead, or the option `bypass`.
 */
export async function apply(client: Store, plan: Plan, options: ApplyOptions = {}): Promise<ApplyResult> {
  const db = withBypassFallback(client, options.bypass);
  const parts = prepare(db, plan, options);
  const restores = restoredKeys(plan, options);
  const { unchanged, aborted } = await makeWay(db, plan.prefix, { ...options, restores });
  const result = await writeParts(db, { plan, parts, noRollout: unchanged }, options);
  if (aborted !== null && result.valid) await tidyUp(db, plan.prefix, options);
  return result;
}

async function writeParts(
  db: Store,
  {
    plan,
    parts,
    noRollout,
  }: { readonly plan: Plan; readonly parts: readonly ChangeSet[]; readonly noRollout: TxnCompare },
  options: ApplyOptions,
): Promise<ApplyResult> {
  const { message, skipSchema, onProgress } = options;
  if (parts.length === 0) return confirmUnchanged(db, callOptionsOf(options));
  const call = {
    ...callOptionsOf(options),
    ...(message !== undefined && { message }),
    ...(skipSchema === true && { skipSchema }),
    ...bypassOptionOf({ bypass: bypassFor(plan, options) }),
  };
  const total = parts.reduce((sum, { changes }) => sum + changes.length, 0);
  let result: ApplyResult = { valid: true, timeout: false, outcome: 'applied', written: 0, total };
  let { recordVersion } = plan;
  for (const part of parts) {
    const txn = transactionOf({ ...part, recordVersion });
    const response = await db
      .txn({ ...txn, if: [noRollout, ...(txn.if ?? [])] }, { ...call, ...inCurrentRegion })
      .catch((error: unknown) => explainForbidden(error, 'write', plan.prefix));
    const { timeout, succeeded, ticket, replicatedTo } = response;
    const outcome = response.outcome === 'applied' && !succeeded ? 'refused' : response.outcome;
    const written = result.written + (outcome === 'applied' ? part.changes.length : 0);
    const valid = outcome === 'applied' && !timeout;
    result = {
      valid,
      timeout,
      outcome,
      written,
      total,
      ...(ticket !== undefined && { ticket }),
      ...(replicatedTo && { replicatedTo }),
    };
    if (!valid) break;
    onProgress?.(written, total);
    recordVersion = response.results.at(-1)?.version ?? null;
  }
  return result;
}

/**
 * Returns the result of an apply that has nothing to write. It still waits for the requested regions, because an
 * earlier apply may have written the values and then timed out while it waited for them.
 */
async function confirmUnchanged(db: Store, call: CallOptions): Promise<ApplyResult> {
  const unchanged = { valid: true, timeout: false, outcome: 'unchanged', written: 0, total: 0 } as const;
  if ((call.regions ?? 1) === 1) return unchanged;
  const { valid, timeout, replicatedTo } = await db.replicated(call);
  return { ...unchanged, valid, timeout, replicatedTo };
}

/** Drops the apply record of a prefix, and the fact that it had instances. The keys stay. Resolves to null if there is no record. */
export async function forget(db: Store, prefix: string, options: CallOptions = {}): Promise<Response | null> {
  const call = callOptionsOf(options);
  await requireNoRollout(db, prefix, call);
  if ((await readRecord(db, prefix, call)).value === null) return null;
  try {
    // The record goes last, so that running the command again completes it.
    await forgetInstances(db, prefix, call);
    return await db.delete(applyRecordKey(prefix), call);
  } catch (error) {
    return explainForbidden(error, 'write', prefix);
  }
}
