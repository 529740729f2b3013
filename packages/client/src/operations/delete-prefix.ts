import { checkKinds, wrongKind } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import type { Txn, TxnResponse } from './txn.ts';
import type {
  CallOptions,
  DeleteOptions,
  DeletePrefixOptions,
  DeletePrefixResponse,
  ListOptions,
  Page,
  Response,
} from '../types.ts';
import { checkPrefix } from '../values.ts';

/** Keys that are listed and then deleted at once. */
const stepKeys = 500;
const timeoutMsDefault = 1_000;

/** What is asked of the client. */
interface Store {
  list(prefix: string, options: ListOptions<'text'>): Promise<Page>;
  txn(txn: Txn, options: CallOptions): Promise<TxnResponse>;
  delete(key: string, options: DeleteOptions): Promise<Response>;
}

interface Parts {
  readonly db: Store;
  readonly confirm: (options: DeleteOptions) => Promise<{ readonly timeout: boolean } | null>;
  readonly nowMs: () => number;
}

/** See {@link Client.deletePrefix}. */
export async function deletePrefix(
  { db, confirm, nowMs }: Parts,
  prefix: string,
  { all = false, onProgress, ...options }: DeletePrefixOptions,
): Promise<DeletePrefixResponse> {
  checkPrefix(prefix);
  checkKinds({ ...options, all });
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw wrongKind('onProgress', 'a function', onProgress);
  if (prefix === '' && !all)
    throw new TypeError('prefix: an empty prefix deletes every key; pass { all: true } to confirm');
  const untilMs = nowMs() + (options.timeoutMs ?? timeoutMsDefault);
  /** For the call that comes next: what is left of the deadline, which is that of all together. */
  const call = (): DeleteOptions =>
    options.blocking === false ? { ...options, timeoutMs: Math.max(0, untilMs - nowMs()) } : options;
  const list = (after: string): Promise<Page> => {
    const { w: _, ...reading } = call();
    const page = db.list(prefix, { ...reading, after, limit: stepKeys, keysOnly: true });
    // It is asked for ahead, and forgotten where the step before it fails.
    page.catch(() => {});
    return page;
  };
  let deleted = 0;
  let region: string | null = null;
  try {
    for (let asked: Promise<Page> | null = list(''); asked !== null;) {
      const page: Page = await asked;
      asked = page.next === null ? null : list(page.next);
      region = page.region ?? region;
      if (page.timeout) return { deleted, timeout: true, region };
      const ends = await Promise.allSettled(page.entries.map(({ key }) => deleteOne(db, key, call())));
      deleted += ends.filter((end) => end.status === 'fulfilled' && end.value === 'deleted').length;
      onProgress?.(deleted);
      const failed = ends.find((end) => end.status === 'rejected');
      if (failed !== undefined) throw failed.reason;
      if (ends.some((end) => end.status === 'fulfilled' && end.value === 'timeout'))
        return { deleted, timeout: true, region };
    }
    return { deleted, timeout: (await confirm(call()))?.timeout ?? false, region };
  } catch (error) {
    throw error instanceof SkerryError ? afterSome(error, deleted) : error;
  }
}

type End = 'deleted' | 'gone' | 'timeout';

/** A consistent one looks and deletes in one step: of two who delete the same key at once, one counts it. */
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

/** Who repeats the call deletes the rest. */
function afterSome(error: SkerryError, deleted: number): SkerryError {
  const { code, detail, ticket, region } = error;
  const done = `${deleted} keys were deleted before the error`;
  return new SkerryError({
    code,
    detail: detail === '' ? done : `${detail}; ${done}`,
    ...(ticket === null ? {} : { ticket }),
    definite: error.definite && deleted === 0,
    region,
  });
}
