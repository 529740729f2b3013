import { arrivalWaitMsMax } from '@skerry/protocol';
import { checkKinds, wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import { itself, type CallRunner } from './call-runner.ts';
import { listKeys } from './pages.ts';
import { stepOf, type Limited } from './timeouts.ts';
import { runTxn } from './txn.ts';
import type { CallOptions, DeleteOptions, DeletePrefixOptions, DeletePrefixResponse, Entry, Page } from '../types.ts';
import { checkPrefix } from '../values.ts';
import { inCurrentRegion } from './scopes.ts';

/** The number of keys that are listed in one page and then deleted concurrently. */
const stepKeys = 500;

/**
 * Implements `Client.deletePrefix`. With `regions`, it works like the removal of one key (I19). The first pass deletes
 * the keys that this region has. The second pass reads with `regions`, and removes only the writes that arrive from
 * other regions. Without `regions`, it follows a brief wait for the regions that are up. Expired values are deleted too,
 * because an extension from another region could bring them back, but they are not counted.
 */
export async function deletePrefix(
  calls: CallRunner,
  prefix: string,
  { all = false, onProgress, ...given }: DeletePrefixOptions,
): Promise<DeletePrefixResponse> {
  checkPrefix(prefix);
  checkKinds({ ...given, all });
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw wrongKind('onProgress', 'a function', onProgress);
  if (prefix === '' && !all)
    throw new TypeError('prefix: an empty prefix deletes every key; pass { all: true } to confirm');
  const limited = given.blocking === false ? calls.timeouts.share(given) : given;
  const steps = { key: prefix, isPrefix: true, isBulk: true, errorOf: null };
  return calls.writeInSteps(steps, limited, (options) => deleteAll(calls, prefix, { ...options, onProgress }));
}

async function deleteAll(
  calls: CallRunner,
  prefix: string,
  { onProgress, ...options }: DeleteOptions & Limited & { readonly onProgress: DeletePrefixOptions['onProgress'] },
): Promise<DeletePrefixResponse> {
  const waitsForRegions = calls.regionsOf(options) !== 1;
  const local: DeleteOptions = waitsForRegions ? { ...options, regions: 1 } : options;
  let deleted = 0;
  /** False once a delete may have taken effect without being counted. */
  let isExact = true;
  let region: string | null = null;
  /** Returns false if the deadline has passed. */
  const pass = async (
    { w: _, ...reading }: DeleteOptions,
    remove: (entry: Entry) => Promise<End>,
  ): Promise<boolean> => {
    const list = (after: string): Promise<Page> => {
      const page = listKeys<'text'>(calls, prefix, {
        ...reading,
        after,
        limit: stepKeys,
        keysOnly: true,
        withExpired: true,
        toDelete: options.bypass == null,
      });
      // The page is requested ahead, and is dropped if the step before it fails.
      page.catch(() => {});
      return page;
    };
    for (let asked: Promise<Page> | null = list(''); asked !== null;) {
      const page: Page = await asked;
      asked = page.next === null ? null : list(page.next);
      region = page.region ?? region;
      if (page.timeout) return false;
      const ends = await Promise.allSettled(page.entries.map((entry) => remove(entry)));
      deleted += ends.filter((end) => end.status === 'fulfilled' && end.value === 'deleted').length;
      isExact &&= ends.every(isDefinite);
      onProgress?.(deleted);
      const failed = ends.find((end) => end.status === 'rejected');
      if (failed !== undefined) throw failed.reason;
      if (ends.some((end) => end.status === 'fulfilled' && end.value === 'timeout')) return false;
    }
    return true;
  };
  // After a failover or a recovery, a node would take the client's later writes for those of another region.
  // All their versions are kept, because responses can be handled in another order than that of the writes.
  const later = new Set<string>();
  const noteLater = (key: string, version: string | null): unknown =>
    key.startsWith(prefix) && later.add(`${version} ${key}`);
  const removeRemote = async (entry: Entry): Promise<End> => {
    if (later.has(`${entry.version} ${entry.key}`)) return 'kept';
    return deleteRemoteWrites(calls, entry, local).catch((error: unknown) => {
      // Even a definite error may come from the check that follows the delete.
      isExact = false;
      throw error;
    });
  };
  let isDone = false;
  try {
    const isDoneHere = await pass(local, (entry) => deleteOne(calls, entry, local));
    // The client's later calls never wait for other regions, and the second pass spares their writes.
    calls.onSet.add(noteLater);
    options[stepOf]?.turn?.end();
    const awaitsArrivals = isDoneHere && calls.awaitsArrivals(options);
    if (awaitsArrivals) await awaitArrivals(calls, prefix, options);
    const hasSecondPass = waitsForRegions || awaitsArrivals;
    isDone = isDoneHere && (!hasSecondPass || (await pass(options, removeRemote)));
    const timeout = !isDone || (await calls.confirm(options))?.timeout === true;
    return { deleted, timeout, region };
  } catch (error) {
    throw error instanceof SkerryError ? afterSome(error, { deleted, isExact, isDone }) : error;
  } finally {
    calls.onSet.delete(noteLater);
  }
}

/** Waits until this region has the writes of the regions that are up. A region that does not respond is no error. */
async function awaitArrivals(calls: CallRunner, prefix: string, options: DeleteOptions): Promise<void> {
  const { signal, failover } = options;
  const timeoutMs = Math.min(arrivalWaitMsMax, (calls.timeouts.remainingMs(options) ?? Infinity) / 2);
  const brief = {
    blocking: false,
    timeoutMs,
    catchUpMs: 0,
    ...(signal && { signal }),
    ...(failover != null && { failover }),
  };
  await listKeys(
    calls,
    prefix,
    calls.timeouts.inherit({ ...brief, regions: 'reachable', limit: 1, keysOnly: true } as const, options),
  ).catch((error: unknown) => {
    if (!(error instanceof SkerryError)) throw error;
  });
}

type End = 'deleted' | 'gone' | 'kept' | 'timeout';

function isDefinite(end: PromiseSettledResult<End>): boolean {
  if (end.status === 'fulfilled') return end.value !== 'timeout';
  return end.reason instanceof SkerryError && end.reason.definite;
}

/**
 * Deletes one key. A consistent delete checks and deletes in one transaction, so only one of two concurrent callers
 * counts the key.
 */
async function deleteOne(
  calls: CallRunner,
  { key, expired }: Entry,
  { consistent = true, w, ...options }: DeleteOptions,
): Promise<End> {
  if (!consistent) {
    const operation = { kind: 'delete', key, consistent, ...(w === undefined ? {} : { w }) } as const;
    if (!(await calls.call(operation, options, itself)).valid) return 'timeout';
    return expired ? 'gone' : 'deleted';
  }
  // An expired value meets the condition, so both branches delete.
  const txn = { if: [{ key, version: null }], then: [{ delete: key }], else: [{ delete: key }] };
  const { valid, succeeded } = await runTxn(calls, txn, { ...(options satisfies CallOptions), ...inCurrentRegion });
  if (!valid) return 'timeout';
  return succeeded ? 'gone' : 'deleted';
}

/** Deletes the writes of other regions to a key. The key counts as deleted unless a write of this region keeps it. */
async function deleteRemoteWrites(calls: CallRunner, { key, expired }: Entry, options: DeleteOptions): Promise<End> {
  const operation = { kind: 'delete', key, consistent: true, remoteOnly: true } as const;
  if (!(await calls.call(operation, options, itself)).valid) return 'timeout';
  if (expired) return 'gone';
  const { valid, succeeded } = await runTxn(calls, { if: [{ key, version: null }] }, options);
  if (!valid) return 'timeout';
  return succeeded ? 'deleted' : 'kept';
}

/** How far a call has come. `isDone` means that only the wait for other regions was left. */
interface Progress {
  readonly deleted: number;
  readonly isExact: boolean;
  readonly isDone: boolean;
}

/** Adds the number of deleted keys to the error. The caller can repeat the call to delete the remaining keys. */
function afterSome(error: SkerryError, { deleted, isExact, isDone }: Progress): SkerryError {
  const { code, details, ticket, region, replicatedTo } = error;
  const counted = `${deleted} keys were deleted before the error`;
  const done = isExact ? counted : `at least ${counted}, and deletes in flight may have taken effect too`;
  const definite = error.definite && deleted === 0 && isExact;
  // The request that timed out may be a listing, but the caller has made a write.
  const detail = error.detail.replace(/^the read of /, 'the delete of ');
  // The outcome of a timeout describes one request, and not the whole call.
  const outcome = isDone ? 'applied' : definite ? 'notApplied' : 'undecided';
  return new SkerryError({
    code,
    detail: detail === '' ? done : `${detail}; ${done}`,
    details,
    ...(ticket === null ? {} : { ticket }),
    definite,
    region,
    ...(code === 'TIMEOUT' && { outcome, replicatedTo }),
  });
}
