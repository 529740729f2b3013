import { restoredDeadline } from '@skerry/protocol';
import type { WriteOptions } from '../cluster/call-options.ts';
import { readClusterClock } from '../cluster/cluster-clock.ts';
import { deleteKey } from '../cluster/conditional-writes.ts';
import type { ClientSession } from '../cluster/client-session.ts';
import { removeIfExpired, withExpiresAt } from '../cluster/deadline-writes.ts';
import type { ConflictRecord, ViewResult } from '../cluster/results.ts';
import { shownType } from '../output/shown.ts';
import type { Change } from '../types/change.ts';
import { cliType } from '../types/registry.ts';

/** The new writes that reinstate a discarded write, or the reason why that is impossible. */
export type Restoration =
  | { readonly kind: 'set'; readonly value: Uint8Array }
  | { readonly kind: 'delete' }
  | { readonly kind: 'changes'; readonly changes: readonly Change[] }
  | { readonly kind: 'impossible'; readonly why: string };

export async function restorationOf({ loser }: ConflictRecord): Promise<Restoration> {
  if (loser === null) return { kind: 'delete' };
  const type = shownType(loser);
  if (loser.type === 'register' || type === 'register')
    return loser.type === 'register' ? { kind: 'set', value: loser.value } : { kind: 'delete' };
  const changes = (await cliType(type)).restore(loser);
  return typeof changes === 'string' ? { kind: 'impossible', why: changes } : { kind: 'changes', changes };
}

interface Target {
  readonly key: string;
  /** The deadline of the discarded value. */
  readonly expiresAtMs: number | undefined;
}

/**
 * Applies the restoration to `key`. Returns the result of the last write, or of the first one that fails, or `expired`
 * if the deadline has passed.
 */
export async function restore(
  session: ClientSession,
  { restoration, ...target }: Target & { readonly restoration: Exclude<Restoration, { kind: 'impossible' }> },
  options: WriteOptions,
): Promise<ViewResult | 'expired'> {
  const { key, expiresAtMs } = target;
  if (expiresAtMs !== undefined && (await readClusterClock(session.db, options)).hasPassed(expiresAtMs))
    return 'expired';
  if (restoration.kind === 'changes') return restoreChanges(session, { ...target, ...restoration }, options);
  const { value: _, ...result } =
    restoration.kind === 'set'
      ? session.checkOrigin(await session.db.set(key, restoration.value, withExpiresAt(options, expiresAtMs)))
      : await deleteKey(session, key, options);
  return { ...result, view: null };
}

async function restoreChanges(
  session: ClientSession,
  { key, expiresAtMs, changes: [first, ...rest] }: Target & { readonly changes: readonly Change[] },
  call: WriteOptions,
): Promise<ViewResult | 'expired'> {
  const { db, checkOrigin } = session;
  if (first === undefined) throw new Error('a restoration without a change');
  const type = await cliType(first.type);
  if (expiresAtMs === undefined && rest.length === 0)
    return checkOrigin(await type.update(db, { key, change: first }, call));
  const current = checkOrigin(await type.read(db, key, call));
  if (!current.valid) return current;
  const deadlineMs = restoredDeadline(expiresAtMs, current.view === null ? null : current);
  let result = current;
  for (const change of [first, ...rest]) {
    result = checkOrigin(await type.update(db, { key, change }, withExpiresAt(call, deadlineMs)));
    if (!result.valid) return result;
  }
  const end = deadlineMs === undefined ? 'written' : await removeIfExpired(session, key, call);
  if (end === 'timeout') return { ...result, valid: false, timeout: true };
  return end === 'expired' ? end : result;
}
