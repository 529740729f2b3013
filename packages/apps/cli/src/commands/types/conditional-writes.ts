/* Writes that also find out whether their keys existed. */
import { inCurrentRegion, type Client, type Response } from '@skerry/client';
import { arrivalWaitMsMax } from '@skerry/protocol';
import type { CallOptions, Regions, WriteOptions } from '../../shared/cluster/call-options.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import { withExpiresAt } from './deadline-writes.ts';
import type { DeleteResult, KeyResult } from '../../shared/cluster/results.ts';

/** Creates keys of one partition atomically. If any of them exists, it creates none, and `valid` is false. */
export async function createTogether(
  { db, checkOrigin }: ClientInvocation,
  values: readonly {
    readonly key: string;
    readonly value: Uint8Array;
    readonly flags?: string | undefined;
    readonly expiresAtMs?: number | undefined;
  }[],
  options: CallOptions,
): Promise<{ readonly valid: boolean; readonly timeout: boolean }> {
  const { timeout, outcome, succeeded, region } = await db.txn(
    {
      if: values.map(({ key }) => ({ key, version: null })),
      then: values.map(({ key, value, flags, expiresAtMs }) =>
        withExpiresAt({ set: key, value, ...(flags !== undefined && { flags }) }, expiresAtMs),
      ),
    },
    { ...options, ...inCurrentRegion },
  );
  checkOrigin({ region });
  return { valid: outcome === 'applied' && succeeded, timeout };
}

/**
 * A consistent delete tests and deletes in one transaction, so that `existed` is exact. Both branches delete, because an
 * expired value counts as absent, and a late extension could still bring it back. Such a transaction cannot be quorum-less or global.
 */
export async function deleteKey(
  { db, checkOrigin }: ClientInvocation,
  key: string,
  given: WriteOptions<Regions>,
): Promise<DeleteResult> {
  const { regions, ...rest } = given;
  if (!given.consistent || regions === 'global') return checkOrigin(keyResult(await db.delete(key, given)));
  const options = regions === undefined ? rest : { ...rest, regions };
  if ((regions ?? 1) !== 1) return checkOrigin(await deleteInRegions(db, key, options));
  const { valid, timeout, outcome, succeeded, ticket, region, replicatedTo } = await db.txn(
    { if: [{ key, version: null }], then: [{ delete: key }], else: [{ delete: key }] },
    { ...options, ...inCurrentRegion },
  );
  checkOrigin({ region });
  // The transaction tests the key, so it does not cover a write that is on its way from another region.
  if (valid && succeeded && regions === undefined && db.knownRegions.length > 1)
    return checkOrigin(await deleteArriving(db, key, options));
  return {
    valid,
    timeout,
    value: null,
    version: null,
    outcome,
    region,
    ...(ticket === undefined ? {} : { ticket }),
    ...(replicatedTo && { replicatedTo }),
    ...(outcome === 'applied' ? { existed: !succeeded } : {}),
  };
}

/**
 * Uses a plain delete, because a transaction would wait for other regions before it deletes. The existence checks are
 * sent before the delete's two steps, and only set `existed`.
 */
async function deleteInRegions(db: Client, key: string, options: WriteOptions): Promise<DeleteResult> {
  const isHere = await exists(db, key, { ...options, regions: 1 });
  return withExisted(isHere || exists(db, key, options), db.delete(key, options));
}

/** Deletes a key that this region lacks. The check waits for the same regions as the delete, and no longer. */
function deleteArriving(db: Client, key: string, options: WriteOptions): Promise<DeleteResult> {
  const timeoutMs = Math.min(arrivalWaitMsMax, (options.timeoutMs ?? (options.blocking ? Infinity : 1_000)) / 2);
  const check = exists(db, key, { ...options, regions: 'reachable', blocking: false, timeoutMs });
  return withExisted(check, db.delete(key, options));
}

async function exists(db: Client, key: string, { bypass: _, ...call }: WriteOptions): Promise<boolean> {
  const { valid, succeeded } = await db.txn({ if: [{ key, version: null }] }, call);
  return valid && !succeeded;
}

async function withExisted(check: true | Promise<boolean>, deletion: Promise<Response>): Promise<DeleteResult> {
  const [existed, response] = await Promise.all([check, deletion]);
  return { ...keyResult(response), ...((existed || response.valid) && response.outcome === 'applied' && { existed }) };
}

function keyResult(response: Response): KeyResult {
  const { value, ...rest } = response;
  return { ...rest, value: typeof value === 'string' ? Buffer.from(value) : value };
}
