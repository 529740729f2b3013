import { checkKinds, wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import { itself, type CallRunner } from './call-runner.ts';
import type { KeyListOptions } from './pages.ts';
import type { Txn, TxnResponse } from './txn.ts';
import type {
  CallOptions,
  DeleteOptions,
  DeletePrefixOptions,
  DeletePrefixResponse,
  Page,
  Response,
} from '../types.ts';
import { checkPrefix } from '../values.ts';

/** The number of keys that are listed in one page and then deleted concurrently. */
const stepKeys = 500;
const timeoutMsDefault = 1_000;

/** The client methods that `deletePrefix` uses. */
interface Store {
  list(prefix: string, options: KeyListOptions<'text'>): Promise<Page>;
  txn(txn: Txn, options: CallOptions): Promise<TxnResponse>;
  delete(key: string, options: DeleteOptions): Promise<Response>;
}

interface Parts {
  readonly db: Store;
  readonly calls: CallRunner;
  readonly nowMs: () => number;
}

/**
 * Implements `Client.deletePrefix`. With `regions`, it works like the removal of one key (I19). The first pass deletes
 * the keys that this region has. The second pass reads with `regions`, and removes only the writes that arrive from
 * other regions.
 */
export async function deletePrefix(
  parts: Parts,
  prefix: string,
  { all = false, onProgress, ...options }: DeletePrefixOptions,
): Promise<DeletePrefixResponse> {
  const { db, calls, nowMs } = parts;
  checkPrefix(prefix);
  checkKinds({ ...options, all });
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw wrongKind('onProgress', 'a function', onProgress);
  if (prefix === '' && !all)
    throw new TypeError('prefix: an empty prefix deletes every key; pass { all: true } to confirm');
  const untilMs = nowMs() + (options.timeoutMs ?? timeoutMsDefault);
  /** Returns the options for the next request. All requests share one deadline, so each gets the time that remains. */
  const call = (): DeleteOptions =>
    options.blocking === false ? { ...options, timeoutMs: Math.max(0, untilMs - nowMs()) } : options;
  const hasSecondPass = calls.regionsOf(options) !== 1;
  const local = (): DeleteOptions => (hasSecondPass ? { ...call(), regions: 1 } : call());
  let deleted = 0;
  let region: string | null = null;
  /** Returns false if the deadline has passed. */
  const pass = async (listing: () => DeleteOptions, remove: (key: string) => Promise<End>): Promise<boolean> => {
    const list = (after: string): Promise<Page> => {
      const { w: _, ...reading } = listing();
      const page = db.list(prefix, {
        ...reading,
        after,
        limit: stepKeys,
        keysOnly: true,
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
      const ends = await Promise.allSettled(page.entries.map(({ key }) => remove(key)));
      deleted += ends.filter((end) => end.status === 'fulfilled' && end.value === 'deleted').length;
      onProgress?.(deleted);
      const failed = ends.find((end) => end.status === 'rejected');
      if (failed !== undefined) throw failed.reason;
      if (ends.some((end) => end.status === 'fulfilled' && end.value === 'timeout')) return false;
    }
    return true;
  };
  try {
    const isDone =
      (await pass(local, (key) => deleteOne(db, key, local()))) &&
      (!hasSecondPass || (await pass(call, (key) => deleteRemoteWrites(parts, key, local))));
    const timeout = !isDone || (await calls.confirm(call()))?.timeout === true;
    return { deleted, timeout, region };
  } catch (error) {
    throw error instanceof SkerryError ? afterSome(error, deleted) : error;
  }
}

type End = 'deleted' | 'gone' | 'kept' | 'timeout';

/**
 * Deletes one key. A consistent delete checks and deletes in one transaction, so only one of two concurrent callers
 * counts the key.
 */
async function deleteOne(
  db: Parts['db'],
  key: string,
  { consistent = true, w, ...options }: DeleteOptions,
): Promise<End> {
  if (!consistent) {
    const { valid } = await db.delete(key, { ...options, consistent, ...(w === undefined ? {} : { w }) });
    return valid ? 'deleted' : 'timeout';
  }
  const ifAny = { if: [{ key, version: null }], else: [{ delete: key }] };
  const { valid, succeeded } = await db.txn(ifAny, options satisfies CallOptions);
  if (!valid) return 'timeout';
  return succeeded ? 'gone' : 'deleted';
}

/** Deletes the writes of other regions to a key. The key counts as deleted unless a write of this region keeps it. */
async function deleteRemoteWrites({ db, calls }: Parts, key: string, options: () => DeleteOptions): Promise<End> {
  const operation = { kind: 'delete', key, consistent: true, remoteOnly: true } as const;
  if (!(await calls.call(operation, options(), itself)).valid) return 'timeout';
  const { valid, succeeded } = await db.txn({ if: [{ key, version: null }] }, options());
  if (!valid) return 'timeout';
  return succeeded ? 'deleted' : 'kept';
}

/** Adds the number of deleted keys to the error. The caller can repeat the call to delete the remaining keys. */
function afterSome(error: SkerryError, deleted: number): SkerryError {
  const { code, detail, details, ticket, region } = error;
  const done = `${deleted} keys were deleted before the error`;
  return new SkerryError({
    code,
    detail: detail === '' ? done : `${detail}; ${done}`,
    details,
    ...(ticket === null ? {} : { ticket }),
    definite: error.definite && deleted === 0,
    region,
  });
}
